"""The guide to the sandbox works as written, and lists everything that the first part uses."""

import doctest
import re
from contextlib import closing
from functools import reduce

import pytest

from kcm_lite.mini import log
from kcm_lite.sim import Sandbox
from tests.support import guides, notebooks

pytestmark = pytest.mark.slow

PAGE = "guides/use_the_sandbox.md"
GUIDE = (guides.BOOK / PAGE).read_text(encoding="utf-8")
TEMPLATE = notebooks.ROOT / "kcm_lite/notebook/template"
CHAPTERS = [notebooks.read(name) for name in notebooks.NOTEBOOKS if name[0].isdigit()]
USED = "\n".join(
    [cell.source for chapter in CHAPTERS for cell in chapter.cells]
    + [path.read_text(encoding="utf-8") for path in sorted(TEMPLATE.rglob("*.txt"))]
)
PARTS = r"(?:(?:clock|manager|rollout|trace)\.)?"
"""The guide lists the members of these attributes one by one."""


def listed(*headers):
    """Return the names in the first column of the tables with these headers."""
    tables = re.findall(rf"^\| (?:{'|'.join(headers)}) \|.*\n((?:\|.*\n)+)", GUIDE, re.MULTILINE)
    column = [row.split("|")[1] for table in tables for row in table.splitlines()]
    return set(re.findall(r"`([\w.]+)[^`]*`", " ".join(column)))


MEMBERS = listed("Method", "Method or attribute") | set(re.findall(r"to `(inject)\(", GUIDE))


def test_the_examples_work():
    source = "\n".join(block for _, block in guides.blocks(PAGE))
    result = doctest.DocTestRunner().run(
        doctest.DocTestParser().get_doctest(source, {}, PAGE, None, 0)
    )
    assert result.attempted and not result.failed


def test_every_member_that_the_first_part_uses_is_listed():
    used = set(re.findall(rf"(?<![\w/])\w*sandbox\.({PARTS}\w+)", USED))
    for chain in re.findall(r"\bSandbox\(.*", USED):
        used |= set(re.findall(r"\)\.(\w+)\(", chain))
    assert {"start", "call", "manager.kill"} <= used
    assert used - MEMBERS == set()


def test_every_listed_member_exists():
    with closing(Sandbox()) as sandbox:
        for name in sorted(MEMBERS):
            reduce(getattr, name.split("."), sandbox)


def test_every_fault_that_the_first_part_uses_is_listed_with_its_keys():
    faults = re.findall(r'\{\s*"fault": "(\w+)"([^{}]*)\}', USED)
    assert faults and {name for name, _ in faults} - listed("Fault") == set()
    keys = {key for _, rest in faults for key in re.findall(r'"(\w+)":', rest)}
    assert [key for key in sorted(keys) if f"`{key}`" not in GUIDE] == []


def test_a_logged_traceback_is_raised():
    async def main(connection):
        try:
            raise KeyError("spec")
        except KeyError:
            log.exception("A sync failed")

    with closing(Sandbox().start(main)) as sandbox, pytest.raises(KeyError, match="spec"):
        sandbox.run_for(1)


def test_an_unknown_parameter_is_rejected():
    with closing(Sandbox()) as sandbox:
        response = sandbox.call(lambda c: c.request("GET", "/api/v1/pods?limt=1"))
    assert response["reason"] == "BadRequest"
