"""Jupyter Book's other builders, and the home page's links to the PDF and the EPUB."""

import pytest

from tests.support.tools import INDEX, build_book, lay_book, text

pytestmark = pytest.mark.slow


@pytest.fixture
def root(tmp_path):
    return lay_book(tmp_path, [text("title", "# A page")], f"{INDEX}\n<!-- documents -->\n")


@pytest.mark.parametrize(
    ("builder", "status", "message"),
    [
        ("singlehtml -W", 0, "lacks the styles, the plots"),
        pytest.param("custom --custom-builder epub", 0, "lacks the plots", marks=pytest.mark.full),
        pytest.param(
            "custom --custom-builder json", 1, "cannot build this book", marks=pytest.mark.full
        ),
        pytest.param("pdfhtml", 1, "cannot start Playwright's own browser", marks=pytest.mark.full),
        pytest.param("pdflatex", 1, "TeX is not installed", marks=pytest.mark.full),
    ],
)
def test_a_builder_says_what_is_missing_and_what_works(root, builder, status, message):
    without_programs = {"PLAYWRIGHT_BROWSERS_PATH": str(root), "MAKE": "false"}
    done = build_book(root, "--builder", *builder.split(), **without_programs)
    output = done.stdout + done.stderr
    assert done.returncode == status, output
    assert message in output and "make pdf" in output and "Traceback" not in output


def test_the_next_build_offers_the_documents_that_exist(root):
    def home_page():
        assert build_book(root).returncode == 0
        return (root / "_build/html/book/index.html").read_text(encoding="utf-8")

    built = root / "_build/documents/kcm-lite.epub"
    published = root / "_build/html/kcm-lite.epub"
    built.parent.mkdir(parents=True)
    built.write_bytes(b"book")
    assert 'download the <a href="../kcm-lite.epub">EPUB</a>.' in home_page()
    assert published.read_bytes() == b"book"
    built.unlink()
    assert "offline" not in home_page() and not published.exists()
