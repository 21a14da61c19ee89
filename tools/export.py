"""Write kcm_lite/ from the notebooks, and refresh the saved outputs that can differ."""

import argparse
import subprocess
import sys

from kcm_book import generated
from kcm_book.export import (
    chapters,
    collapse,
    reading_times,
    stamp,
    strip,
    tangle,
    verdicts,
    workshop,
)
from kcm_book.page_lists import MAINTAINED, ROOT
from kcm_lite.workbook.cells import CellError


def refresh_outputs() -> int:
    """Run the notebooks whose outputs can have changed, and return the exit status."""
    generated.require_intact()  # a kernel would not name the file
    # This imports generated modules, which the earlier steps may have had to repair.
    from kcm_book.export import fresh_outputs

    fresh = fresh_outputs.read_record()
    paths = [path for path in fresh_outputs.PATHS if path not in fresh]
    status = 0
    if paths:
        from kcm_book.export import outputs  # this takes seconds

        status = outputs.refresh(paths, fresh, redraw=False)
    for path in fresh_outputs.PATHS:
        for warning in verdicts.failures(path):
            print(warning, file=sys.stderr)
    return status


def main() -> int:
    """Run the steps until one fails, and return the exit status."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--adopt",
        action="store_true",
        help="count the cells that were added to a released chapter as the book's",
    )
    adopt = parser.parse_args().adopt
    try:
        if chapters.run(check=False):
            # The package reads the list of chapters when it is imported.
            return subprocess.call([sys.executable, *sys.argv])
        return (
            strip.run(MAINTAINED, check=False)
            or stamp.run(check=False, adopt=adopt)
            or tangle.run(ROOT, check=False)
            or collapse.run(MAINTAINED, check=False)
            or reading_times.run(check=False)
            or workshop.run(check=False)
            or refresh_outputs()
        )
    except CellError as error:
        sys.exit(str(error))


if __name__ == "__main__":
    sys.exit(main())
