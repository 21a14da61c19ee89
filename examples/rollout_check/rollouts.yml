# A GitHub workflow: .github/workflows/rollouts.yml
# kcm-lite is not on PyPI. This workflow expects a copy or a Git submodule in third_party/kcm-lite.
name: Rollouts
on:
  pull_request: {paths: ["deploy/**"]}
permissions: {contents: read}
jobs:
  dip:
    runs-on: ubuntu-latest
    env:
      MANIFESTS: deploy
      BASE: ${{ github.event.pull_request.base.sha }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the checks also read the base commit
          submodules: true
      - uses: actions/setup-python@v6
        with: {python-version: "3.14"}
      - run: pip install ./third_party/kcm-lite pytest
      - name: The change breaks nothing
        # For the output of helm template, add --apply-with helm.
        run: |
          git worktree add --detach "$RUNNER_TEMP/base" "$BASE"
          kcm-lite simulate "$RUNNER_TEMP/base/$MANIFESTS" --apply "$MANIFESTS" \
            --fail-on regression --markdown "$GITHUB_STEP_SUMMARY"
      - name: Enough pods stay available # an example of a rule of your own
        run: pytest test_rollouts.py
