# A hook for .pre-commit-config.yaml that simulates the rollout from HEAD to your changes.
# kcm-lite is not on PyPI, so the hook uses your own environment. Install it there from a checkout:
#   pip install ./third_party/kcm-lite pytest
repos:
  - repo: local
    hooks:
      - id: rollouts
        name: no rollout leaves too few pods
        entry: pytest -q test_rollouts.py
        language: system
        files: ^deploy/
        pass_filenames: false
