# pre-commit install; the tools come from the project's environment (make test sets it up).
repos:
  - repo: local
    hooks:
      - id: nbstripout
        name: notebooks carry no output
        entry: nbstripout --keep-id --extra-keys metadata.language_info
        language: system
        types: [jupyter]
        exclude: '^book/([1-9]|kubernetes/00a_|guides/use_the_python_library)' # make export saves their outputs
      - id: collapse
        name: collapsed cells match their tags
        entry: python tools/collapse.py
        language: system
        files: '^book/.*\.ipynb$'
      - id: ruff-check
        name: ruff check
        entry: ruff check --force-exclude
        language: system
        types_or: [python, jupyter]
      - id: ruff-format
        name: ruff format
        entry: ruff format --force-exclude
        language: system
        types_or: [python, jupyter]
      - id: tangle
        name: kcm_lite is what the notebooks say
        entry: python tools/tangle.py --check
        language: system
        pass_filenames: false
        files: '^(book/.*\.ipynb|kcm_lite/.*\.py|_toc\.yml|tools/tangle\.py)$'
