"""No-break spaces are named where they break a manifest, and kept where they are text."""

import json

import pytest
import yaml

from kcm_lite.api.codec.yaml import ManifestError, load_documents

POD = """\
kind: Pod
metadata:
  name: web
spec:
  containers:
    - name: app
      args:
        - serve
"""


@pytest.mark.parametrize(
    ("text", "place"),
    [
        (POD.replace("  ", "\xa0\xa0"), "document 1, line 3"),
        (POD.replace("  ", "\xa0 "), "document 1, line 3"),
        (POD.replace("  ", " \xa0"), "document 1, line 3"),
        (POD.replace(" ", "\xa0"), "document 1, line 3"),
        (POD.replace("  name: web", "\xa0\xa0name: web"), "document 1, line 3"),
        (POD.replace("spec:", "\xa0\nspec:"), "document 1, line 4"),
        (POD.replace("kind: ", "kind:\xa0"), "document 1, line 1"),
        (POD + "---\n" + POD.replace("  ", "\xa0\xa0"), "document 2, line 12"),
        ("text: |\n  a\n  \xa0b\nmetadata:\n\xa0\xa0name: web\n", "document 1, line 5"),
        (json.dumps({"kind": "Pod"}, indent="\xa0"), "document 1, line 2"),
    ],
)
def test_no_break_spaces_are_named_with_their_line(text, place):
    with pytest.raises(ManifestError, match=rf"^file: {place}: .* no-break spaces \(U\+00A0\)"):
        load_documents(text)


def test_another_kind_of_space_has_its_own_name():
    with pytest.raises(ManifestError, match=r"line 3: .* ideographic spaces \(U\+3000\)"):
        load_documents(POD.replace("  ", "\u3000\u3000"))


@pytest.mark.parametrize(
    "text",
    [
        "page: |\n  \xa0\xa0name: web\n  more\n",
        "args:\n- Note:\xa0hello\n",
        'text: "one\n  \xa0two"\n',
        '"\xa0key": 1\npage: |\n  \xa0a\n',
        "a: 1 # one\xa0comment\n",
    ],
)
def test_no_break_spaces_in_text_are_kept(text):
    assert load_documents(text)[0].raw == yaml.safe_load(text)


def test_another_error_is_not_blamed_on_them():
    with pytest.raises(ManifestError, match="did not find expected"):
        load_documents("title: one\xa0two\nlist: [\n")
