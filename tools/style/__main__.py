"""Run all static checks of the book.

python -m tools.style  # part of make style
"""

import sys

from kcm_lite._workbook.cells import CellError
from tools.pages import ROOT

sys.path.append(str(ROOT / "_ext"))

from tools.style import contents, first_part, house, images, names, second_part
from tools.style.book import read_book


def main() -> None:
    """Exit with all problems, if there are any."""
    try:
        book = read_book(ROOT)
    except CellError as error:
        sys.exit(str(error))
    groups = contents, first_part, house, second_part, names, images
    if problems := [problem for group in groups for problem in group.check(book)]:
        sys.exit("\n".join(problems))


if __name__ == "__main__":
    main()
