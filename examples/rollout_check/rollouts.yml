# A GitHub workflow: .github/workflows/rollouts.yml
# kcm-lite is not on PyPI. This workflow expects a copy or a Git submodule in third_party/kcm-lite.
name: Rollouts
on:
  pull_request: {paths: ["deploy/**"]}
permissions: {contents: read}
jobs:
  dip:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the test also reads the base commit
          submodules: true
      - uses: actions/setup-python@v6
        with: {python-version: "3.14"}
      - run: pip install ./third_party/kcm-lite pytest
      - run: pytest test_rollouts.py
        env:
          MANIFESTS: deploy
          BASE: ${{ github.event.pull_request.base.sha }}
