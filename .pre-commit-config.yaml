# pre-commit install; the tools come from the project's environment (make test sets it up).
repos:
  - repo: local
    hooks:
      - id: style
        name: make style
        entry: make -s style
        language: system
        pass_filenames: false
