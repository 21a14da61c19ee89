"""Refresh only the outputs that notebooks keep. By default, skip those that cannot differ."""

import argparse
import sys

from kcm_book.export.fresh_outputs import PATHS, read_record
from kcm_book.export.outputs import refresh


def main() -> int:
    """Run the command, and return the exit status."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--all", action="store_true", help="run the unchanged notebooks too")
    parser.add_argument("--redraw", action="store_true", help="run all, and draw all images again")
    options = parser.parse_args()
    runs_all = options.all or options.redraw
    fresh = read_record()
    paths = [path for path in PATHS if runs_all or path not in fresh]
    return refresh(paths, fresh, options.redraw) if paths else 0


if __name__ == "__main__":
    sys.exit(main())
