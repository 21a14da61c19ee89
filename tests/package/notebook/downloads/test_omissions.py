"""Saving names the reader's files in the book's folders, but never the book's own."""

import subprocess

import pytest

from kcm_lite.notebook.downloads import omissions
from kcm_lite.workbook import images

BOOKS = "guides/upgrade.md", "data/numbers.json", "reference/api/index.md"


def create(path):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.touch()
    return path


@pytest.fixture
def book(tmp_path, monkeypatch):
    monkeypatch.setattr(omissions, "FOLDER", folder := tmp_path / "book")
    for name in BOOKS:
        create(folder / name)
    return folder


def commit(root, *paths):
    git = ["git", "-C", root, "-c", "user.name=Test", "-c", "user.email=test@example.com"]
    for words in ["init"], ["add", *paths], ["commit", "--no-gpg-sign", "-m", "Add the book"]:
        subprocess.run([*git, *words], check=True, capture_output=True)


def omitted(folder, saved=()):
    paths = omissions.other_files(folder, dict.fromkeys(saved, b""), folder / "dist/my-work.zip")
    return [path.relative_to(folder).as_posix() for path in paths]


def test_in_a_clone_the_readers_files_in_the_books_folders_are_named(book):
    commit(book.parent, "book")
    assert omitted(book) == []
    for name in "data/mine.csv", "data/runs/1.csv", "data/shown.png", "guides/dist/a.whl":
        create(book / name)
    assert omitted(book, saved=["data/shown.png"]) == ["data/mine.csv", "data/runs"]


@pytest.mark.parametrize("git", ["no repository", "another repository", "not installed"])
def test_without_git_the_books_files_are_not_named(book, monkeypatch, git):
    if git == "another repository":
        commit(book.parent, create(book.with_name("app.py")))
    elif git == "not installed":
        monkeypatch.setenv("PATH", "")
    create(book / "mine.csv")
    assert omitted(book) == ["mine.csv"]


def test_beside_loaded_chapters_only_the_readers_images_are_named(tmp_path):
    for name in *images.LIST.read_text().split(), "images/mine.png", "data/mine.csv":
        create(tmp_path / name)
    assert omitted(tmp_path) == ["data", "images/mine.png"]
