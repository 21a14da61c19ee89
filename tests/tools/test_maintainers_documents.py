"""The documents outside the book lead to files and sections that exist."""

import re

import pytest

from tests.support.tools import ROOT

PATTERNS = [
    "README.md",
    "ARCHITECTURE.md",
    "AUTHORING.md",
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "RELEASING.md",
    ".ci/README.md",
    "kcm_lite/**/README.md",
    "releases/README.md",
    "tests/**/README.md",
    "tools/README.md",
    "tools/kcm_book/web/README.md",
]
NAMES = [path.relative_to(ROOT).as_posix() for each in PATTERNS for path in sorted(ROOT.glob(each))]


def sections_of(path):
    headings = re.findall(r"^#+ (.+)", path.read_text(encoding="utf-8"), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


@pytest.mark.parametrize("name", NAMES)
def test_links_point_to_existing_files_and_sections(name):
    document = ROOT / name
    prose = re.sub("(?s:```.*?```)|`.*?`", "", document.read_text(encoding="utf-8"))
    links = re.findall(r'(?:\]\(|src=")(?!https?:)([^)"]+)', prose)
    assert links
    for link in links:
        path, _, section = link.partition("#")
        target = document.parent / (path or document.name)
        assert target.exists(), link
        if section and target.suffix == ".md":
            assert section in sections_of(target), link


def test_the_tests_and_tools_that_the_documents_name_exist():
    # The changelog describes earlier versions, and the tests of a reader's project.
    texts = [(ROOT / name).read_text(encoding="utf-8") for name in NAMES if name != "CHANGELOG.md"]
    text = "\n".join(texts)
    paths = re.findall(r"(?<![\w/])(?:tests|tools)/(?!NAME)[\w/.-]*\w", text)
    modules = re.findall(r"-m (tests[\w.]*\w)", text)
    paths += [module.replace(".", "/") for module in modules]
    assert paths and modules
    missing = [p for p in paths if not (ROOT / p).exists() and not (ROOT / f"{p}.py").exists()]
    assert missing == []
