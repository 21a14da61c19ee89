name: CI
on:
  push: {branches: [main]}
  pull_request:
  # These two run all trials. weekly.yml calls the first; start the second before a release.
  workflow_call:
  workflow_dispatch:
permissions: {contents: read}
jobs:
  # Needs only Python, Node.js and make. A test that runs another program, such as kubectl, is
  # skipped here if that is missing. The job `check` installs the programs, and requires them.
  quick:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    strategy:
      fail-fast: false
      matrix: {python: ["3.14", "3.15"]}
    env:
      PYTHON: python${{ matrix.python }} # otherwise, make prefers Ubuntu's own python3.14
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: {node-version: 26}
      - uses: actions/setup-python@v7
        with:
          python-version: ${{ matrix.python }}
          cache: pip
          cache-dependency-path: requirements*.txt
      - run: make lint
      - run: make test
        if: ${{ !cancelled() }}
  check:
    runs-on: ubuntu-latest
    container: python:3.14-bookworm
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix: {stage: [lint, test, newest, installs, slow, browser]} # browser includes book
    env:
      # In a called workflow, the event is the caller's.
      KCM_LITE_ALL_TRIALS: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '1' || '0' }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: {node-version: 26}
      - uses: mamba-org/setup-micromamba@v3
        with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none}
      - run: .ci/run ${{ matrix.stage }}
