# Shows whether the project still works with today's releases. It commits nothing.
name: Fresh pins
on:
  schedule: [{cron: "17 4 * * 1"}]
  workflow_dispatch:
permissions: {contents: read}
jobs:
  check:
    runs-on: ubuntu-latest
    container: python:3.14-bookworm
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix: {stage: [lint, test, newest, installs, slow, browser]} # browser includes book
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: {node-version: 26}
      - uses: mamba-org/setup-micromamba@v3
        with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none}
      - run: make pins
      - run: git -c safe.directory="$PWD" diff
      - run: .ci/run ${{ matrix.stage }}
