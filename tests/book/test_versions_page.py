"""The page about Kubernetes versions agrees with the tables that select the behavior."""

import re

import pytest

from kcm_lite.api.kinds.catalog import LATEST
from kcm_lite.manager.featuregates import FeatureGates
from kcm_lite.manager.start import BEHAVIOURS
from kcm_lite.sim.scenario.parse import RELEASES
from tests.support.tools import ROOT

pytestmark = pytest.mark.slow

PAGE = (ROOT / "book/reference/kubernetes_versions.md").read_text("utf-8")
SECTIONS = dict(part.split("\n", 1) for part in PAGE.split("\n## ")[1:])
CHANGES = [
    (part.split()[0].lower(), *item)
    for part in SECTIONS["What changed for controllers"].split("\n### ")[1:]
    for item in re.findall(r"^- \*\*(.+?):\*\* (.+?)(?: \((`[\w`, ]+`)\))?$", part, re.MULTILINE)
]
GATES = {gate: row[0] for row in CHANGES for gate in re.findall(r"\w+", row[3])}
SOURCE = "".join(path.read_text("utf-8") for path in ROOT.glob("kcm_lite/**/*.py"))


def enabled_since(gate):
    return next((r for r in RELEASES if FeatureGates.for_release(r).enabled(gate)), "alpha")


def test_the_supported_versions():
    assert f"Kubernetes {RELEASES[0]} to {RELEASES[-1]}. The default is {LATEST}," in PAGE


def test_each_gate_is_listed_under_the_version_that_enabled_it():
    assert GATES and {gate: enabled_since(gate) for gate in GATES} == GATES


def test_every_switch_and_every_gate_that_validation_reads_is_listed():
    subjects = {"autoscaler": "hpa", "nodelifecycle": "node lifecycle"}
    for switch, source in BEHAVIOURS.items():
        if source[0].isdigit():
            name = switch.partition(".")[0].replace("_", "")
            rows = [row[1].lower() for row in CHANGES if row[0] == source and not row[3]]
            assert subjects.get(name, name) in rows, switch
        else:
            assert source in GATES or enabled_since(source) == RELEASES[0], switch
    assert set(re.findall(r'\bis_enabled\("(\w+)"\)', SOURCE)) <= GATES.keys()


def test_the_ignored_gates_changed_upstream_and_are_not_read():
    ignored = re.findall(r"`(\w+)`", SECTIONS["What the version does not change"])
    assert ignored
    for gate in ignored:
        assert enabled_since(gate) in RELEASES[3:], gate
        assert not re.search(rf'"{gate}"|^{gate} \w+\.', SOURCE, re.MULTILINE), gate


def test_the_python_example_runs():
    names = {}
    exec(re.search(r"```python\n(.*?)```", PAGE, re.DOTALL)[1], names)
    assert names["cluster"].release == "1.37"
