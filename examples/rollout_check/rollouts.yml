# A GitHub workflow: .github/workflows/rollouts.yml
# kcm-lite is not on PyPI. This workflow expects a copy or a Git submodule in third_party/kcm-lite.
name: Rollouts
on:
  pull_request: {paths: ["deploy/**", ".kcm-lite-accept.yaml"]}
permissions: {contents: read}
jobs:
  dip:
    runs-on: ubuntu-latest
    env:
      MANIFESTS: deploy
      BASE: HEAD^1 # HEAD merges the pull request into its first parent, the target branch
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 2 # the checks also read the base commit
          submodules: true
      - uses: actions/setup-python@v7
        with: {python-version: "3.14"}
      - run: pip install ./third_party/kcm-lite pytest
      - name: The change breaks nothing
        # For a chart, render it with helm template.
        run: |
          git worktree add --detach "$RUNNER_TEMP/base" "$BASE"
          old="$RUNNER_TEMP/base/$MANIFESTS" new="$MANIFESTS"
          mkdir -p "$old" # the first pull request has no old version
          is_kustomization() { ls "$1" | grep -qxE 'kustomization\.ya?ml|Kustomization'; }
          if is_kustomization "$old"; then
            kubectl kustomize "$old" > "$RUNNER_TEMP/old.yaml"
            old="$RUNNER_TEMP/old.yaml"
          fi
          if is_kustomization "$new"; then
            kubectl kustomize "$new" > "$RUNNER_TEMP/new.yaml"
            new="$RUNNER_TEMP/new.yaml"
          fi
          kcm-lite simulate "$old" --apply "$new" --markdown "$GITHUB_STEP_SUMMARY"
      - name: Enough pods stay available # an example of a rule of your own
        run: pytest test_rollouts.py
