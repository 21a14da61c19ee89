"""Write only the generated modules. Unlike the whole export, this also works on Binder."""

import argparse
import sys
from pathlib import Path

from kcm_book.export import tangle
from kcm_book.page_lists import ROOT


def main(argv: list[str] | None = None) -> int:
    """Run the command, and return the exit status."""
    parser = argparse.ArgumentParser(
        description=tangle.__doc__, formatter_class=argparse.RawTextHelpFormatter
    )
    parser.add_argument("--check", action="store_true", help="change nothing, fail on drift")
    parser.add_argument("--root", type=Path, default=ROOT, help="the project's folder")
    options = parser.parse_args(argv)
    return tangle.run(options.root, options.check)


if __name__ == "__main__":
    sys.exit(main())
