"""The series of a saved image differ in more than their color."""

from kcm_book.export.grayscale import with_patterns


def test_each_color_gets_its_own_pattern_in_a_copy():
    bars = [{"type": "bar", "marker": {"color": color}} for color in ("red", "blue", "red")]
    red, blue, red_again = (b["marker"]["pattern"] for b in with_patterns({"data": bars})["data"])
    assert red == red_again != blue
    assert bars[1]["marker"] == {"color": "blue"}


def test_lines_get_dashes_unless_they_have_some():
    lines = [{"type": "scatter", "line": line} for line in ({}, {"dash": "dot"}, {})]
    first, own, last = (line["line"]["dash"] for line in with_patterns({"data": lines})["data"])
    assert (first, own) == ("solid", "dot") and last not in (first, own)
