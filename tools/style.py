"""Check the pages, the Python code's style, and that the generated files are up to date."""

import argparse
import sys

from kcm_book import generated
from kcm_book.export import chapters, collapse, reading_times, stamp, strip, tangle, workshop
from kcm_book.page_lists import MAINTAINED, ROOT
from kcm_book.style import code
from kcm_book.style.book import read_book
from kcm_lite.workbook.cells import CellError


def check_pages() -> int:
    """Print all problems, and return the exit status."""
    # These import generated modules, so the earlier checks must report a damaged one first.
    from kcm_book.style import contents, first_part, house, images, names, second_part

    book = read_book(ROOT)
    groups = contents, first_part, house, second_part, names, images
    problems = [problem for group in groups for problem in group.check(book)]
    for problem in problems:
        print(problem, file=sys.stderr)
    return int(bool(problems))


def main() -> int:
    """Run the checks until one fails, and return the exit status."""
    argparse.ArgumentParser(description=__doc__).parse_args()
    generated.require_intact()
    try:
        chapters.run(check=True)
        return (
            tangle.run(ROOT, check=True)
            or stamp.run(check=True)
            or collapse.run(MAINTAINED, check=True)
            or reading_times.run(check=True)
            or workshop.run(check=True)
            or check_pages()
            or strip.run(MAINTAINED, check=True)
            or code.lint()
            or code.reformat(check=True)
        )
    except CellError as error:
        sys.exit(str(error))


if __name__ == "__main__":
    sys.exit(main())
