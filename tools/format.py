"""Format the code, also in the notebooks. An author's ordinary pages stay as they are."""

import argparse
import sys

from kcm_book.style.code import reformat

if __name__ == "__main__":
    argparse.ArgumentParser(description=__doc__).parse_args()
    sys.exit(reformat(check=False))
