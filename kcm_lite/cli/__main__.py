"""The entry point for ``python -m kcm_lite.cli``, which runs the ``kcm-lite`` command."""

import sys

from kcm_lite.cli import main

if __name__ == "__main__":
    sys.exit(main())
