"""Exit with an explanation if this Python cannot install the pinned requirements.

The Makefile runs this before it creates the virtual environment, so the file must use only syntax
that old versions understand. The package also runs on Python 3.15, but the pinned releases of NumPy
and google-re2 have no wheels for it.
"""

import platform
import sys

if not (3, 11) <= sys.version_info[:2] <= (3, 14):
    found = sys.executable + " is Python " + platform.python_version()
    hint = "Select another interpreter, for example: make book PYTHON=python3.11"
    if sys.version_info[:2] > (3, 14):
        hint += "\nTo use only the package, which supports this version, run: pip install ."
    sys.exit("The book and the tests require Python 3.11 to 3.14, but " + found + ".\n" + hint)
