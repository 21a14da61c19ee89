"""The stored notebooks of the second part, of each release since 0.15.3."""

import zipfile

from kcm_book.releases import archive

STORED = sorted(archive.FOLDER.glob("*/second_part.zip"))
BEFORE_THE_MOVES = archive.second_part_of("3ea6caea")


def names_in(stored):
    with zipfile.ZipFile(stored) as notebooks:
        return notebooks.namelist()


def unpack(stored, book, *names):
    """Write some notebooks, or else all, into a folder that stands for ``book/``."""
    with zipfile.ZipFile(stored) as notebooks:
        notebooks.extractall(book, names or None)
    return book
