"""The blanks, and the book's version of each as an answer."""

import ast
import textwrap

from kcm_lite.workbook.cells import read_cells

BOOK = read_cells()
BLANKS = {cell.chapter if cell.chapter <= 6 else cell.target: cell for cell in BOOK if cell.target}


def book_answer(chapter, book=BOOK):
    blank = BLANKS[chapter]
    position = [cell.id for cell in book].index(blank.id)
    source, name = book[position + 1].source, blank.target.rpartition(".")[2]
    (node,) = (n for n in ast.walk(ast.parse(source)) if getattr(n, "name", "") == name)
    return textwrap.dedent(ast.get_source_segment(source, node, padded=True))


CREATIONS_SATISFIED = """def creations_satisfied(self, key):
    my_wait = self.deadlines.get(key, 0) - asyncio.get_running_loop().time()
    if my_wait <= 0 or self.creations.get(key, 0) <= 0:
        return True
    self.queue.add_after(key, my_wait)
    return False"""
