"""Compare a string with its typeset form."""

import unicodedata


def letters(text):
    """Drop what typesetting changes: spaces, quotation marks, markup and ligatures."""
    return "".join(filter(str.isalnum, unicodedata.normalize("NFKC", text)))
