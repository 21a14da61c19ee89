"""Exit with an explanation if this Python is not supported.

The Makefile runs this before it creates the virtual environment, so the file must use only syntax
that old versions understand.
"""

import platform
import sys

if not (3, 11) <= sys.version_info[:2] <= (3, 14):
    found = sys.executable + " is Python " + platform.python_version()
    hint = "Select another interpreter, for example: make book PYTHON=python3.11"
    sys.exit("kcm-lite requires Python 3.11 to 3.14, but " + found + ".\n" + hint)
