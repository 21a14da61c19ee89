"""Exit with an explanation if this Python is too old for the book.

The Makefile runs this before it creates the virtual environment, so the file must use only syntax
that old versions understand. ``install.py`` handles a Python that is newer than the pins.
"""

import argparse
import platform
import sys

OLDEST = (3, 11)

if __name__ == "__main__":
    argparse.ArgumentParser(description=__doc__).parse_args()

if sys.version_info[:2] < OLDEST:
    found = sys.executable + " is Python " + platform.python_version()
    hint = "Get one from https://www.python.org/downloads/, and select it, for example:\n"
    hint += "  make book PYTHON=python3.14"
    sys.exit("The book and the tests require Python 3.11 or later, but " + found + ".\n" + hint)
