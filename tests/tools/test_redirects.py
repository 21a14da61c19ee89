"""The book's redirects, and those that an owner adds. test_book.py builds their pages."""

from kcm_book.redirects import read_redirects


def test_an_owner_adds_and_replaces_redirects(tmp_path):
    (tmp_path / "_redirects.yml").write_text("book/a: book/b\nbook/c: book/d\n")
    own = {"book/c": "book/mine", "book/e": "book/f"}
    assert read_redirects(tmp_path, own) == {"book/a": "book/b", **own}


def test_an_owner_can_remove_or_empty_the_file(tmp_path):
    assert read_redirects(tmp_path, {"book/a": "book/b"}) == {"book/a": "book/b"}
    (tmp_path / "_redirects.yml").write_text("# None yet\n")
    assert read_redirects(tmp_path) == {}
