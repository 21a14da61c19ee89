"""The first part as one document: an EPUB, and a PDF that is printed from the same pages.

This package turns the notebooks, with their saved outputs, into Markdown. Sphinx builds the EPUB
from that, and Chromium prints the same pages as the PDF.

Two files elsewhere in ``kcm_book`` also decide how they look. ``static/kcm_print.css`` sets the
line and page breaks of both, and of the printed site. ``export/grayscale.py`` adds dashes and
patterns to the saved images, so that they can be read without color.
"""
