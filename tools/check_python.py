"""Exit with an explanation if this Python is too old for the book.

The Makefile runs this before it creates the virtual environment, and before it installs into one,
so the file must use only syntax that old versions understand. ``install.py`` handles a Python that
is newer than the pins.
"""

import argparse
import platform
import sys

OLDEST = (3, 14)
GET_PYTHON = """\
Get one from https://www.python.org/downloads/, or with `uv python install 3.14`.
If make does not find it, select it, as in: make book PYTHON=/path/to/python3.14"""

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("environment", nargs="?", help="the virtual environment that has this Python")
environment = parser.parse_args().environment

if sys.version_info[:2] < OLDEST:
    found = sys.executable + " is Python " + platform.python_version()
    remedy = GET_PYTHON
    if environment:
        remedy = "Delete that environment, and run make again:\n  rm -rf " + environment
    sys.exit("The book and the tests require Python 3.14 or later, but " + found + ".\n" + remedy)
