"""Edits to two versions of the recorded book's informer, of which the last has helpers."""

import re

from tests.support.recorded_book import TEXTS

INFORMER_EDITS = [
    ("await list_all(", None, False),
    ("await list_all(", "await list_all(", True),
    ("await list_all(", "await refill(", True),
    ("await list_all(", 'obj = event["object"]', False),
    ("log_failure(", "log_failure(", True),
    ("log_failure(", "await list_all(", False),
]
"""Arguments for `informer_drafts`, and whether the download then has the edit."""


def informer_drafts(first, last):
    """Add a print below a line of the first `run_informer`, and one in the last one's cell."""

    def with_print(cell_id, start, line):
        position = TEXTS[cell_id].index(start)
        pattern = rf"(?m)^( +).*{re.escape(line)}.*"
        rest, count = re.subn(pattern, r"\g<0>\n\1print(len(objects))", TEXTS[cell_id][position:])
        assert count == 1
        return {cell_id: TEXTS[cell_id][:position] + rest}

    drafts = with_print("informer", "def run_informer", first)
    return drafts | with_print("selective-informer", "def ", last) if last else drafts
