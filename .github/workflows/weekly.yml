# GitHub disables a workflow that has a schedule after 60 days without activity in the repository.
# The schedule is therefore not in ci.yml, which must keep running on every push.
name: Weekly full run
on:
  schedule: [{cron: "17 4 * * 0"}]
permissions: {contents: read}
jobs:
  ci:
    uses: ./.github/workflows/ci.yml
