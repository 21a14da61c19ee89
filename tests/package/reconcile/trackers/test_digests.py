"""The digest of a module follows its code, and nothing else."""

import pytest

from kcm_lite.reconcile.trackers.digests import code_digest, file_digest

SOURCE = '''"""A module."""
from . import pods

LIMIT = 0  # none


class Conflict(Exception):
    """The object has changed."""


async def sync(key, *, width=None):
    # A comment.
    if key:
        log("a # b", f"{key!r:>{width}} #{key=} {{x}}" "\\U0001fae9")
        log("""
        # not a comment
        """)
    match [p async for p in pods]:
        case None:
            return {**key, 1: b"x"}
'''


def digest_after(old, new):
    assert old in SOURCE
    return code_digest(SOURCE.replace(old, new).encode())


def test_the_digest_is_the_same_on_every_python_version():
    assert code_digest(SOURCE.encode()) == "5ffbe62ba5846f1d"


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("# A comment.", "# Another one,\n\n\n# with 'quotes\"."),
        ("  # none", ""),
        ("A module.", "A module.\n\nWith more text.\n"),
        ('"""A module."""\n', ""),
        ("# A comment.", '"""A new docstring."""'),
        ("# none", '\n"""The docstring of a constant."""'),
        ('"""The object has changed."""', "pass"),
        ('"""The object has changed."""', "..."),
        ("(key, *, width=None)", "(\n    key,  # wrapped\n    *,\n    width=None,\n)"),
        ("\n", "\r\n"),
    ],
)
def test_a_comment_a_docstring_or_formatting_keeps_the_digest(old, new):
    assert digest_after(old, new) == code_digest(SOURCE.encode())


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("a # b", "a # c"),
        ("# not a comment", "# still not a comment"),
        ("# not a comment", "# not a comment\n"),
        ("#{key=}", "#{width=}"),
        ("{key=}", "{key}"),
        ("!r", "!s"),
        (":>", ":<"),
        ("{{x}}", "{x}"),
        ('        log("""', '    log("""'),
        ("LIMIT = 0", "LIMIT = 0.0"),
        ("LIMIT = 0", "LIMIT = False"),
        ("LIMIT = 0", "LIMIT = '0'"),
        ("case None", "case False"),
        ("=None", ""),
        ("*, ", ""),
        ("from . ", "from .. "),
        ("p async for", "p for"),
        ("**key, 1: b", "None: key, 1: b"),
        ('b"x"', '"x"'),
        ("# A comment.", 'f"{log()}"'),
    ],
)
def test_any_change_to_code_changes_the_digest(old, new):
    assert digest_after(old, new) != code_digest(SOURCE.encode())


def test_invalid_sources_have_different_digests():
    sources = [b"def", b"def f", b"x = 1\0", b"x = '\xff'"]
    assert len({*map(code_digest, sources)}) == len(sources)


def test_the_digest_of_a_file_ignores_only_line_endings():
    assert file_digest(b"x\r\n") == file_digest(b"x\n") != file_digest(b"x  # y\n")
