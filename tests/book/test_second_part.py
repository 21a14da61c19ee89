"""The second part's labs, examples and solutions do what its text says."""

import json
import re
import runpy
from contextlib import ExitStack

import pytest

from kcm_lite import Cluster
from kcm_lite.api.scheme import unregister
from kcm_lite.controllers.registry import unregister_controller
from tests.support import notebooks
from tests.support.exercise_solutions import load_strictly
from tests.support.tools import ROOT
from tests.support.workloads import pod_creations

pytestmark = pytest.mark.slow

PAGES = {
    name: notebooks.read(name) for name in notebooks.NOTEBOOKS if name.startswith("kubernetes/")
}


@pytest.mark.parametrize("number", ["08", "09", "11", "13"])
def test_a_lab_uses_pandas_and_plotly_on_the_trace(number):
    (page,) = [page for name, page in PAGES.items() if f"/{number}_" in name]
    (lab,) = notebooks.tagged(page, "lab")
    assert "pd.DataFrame" in lab.source and "px." in lab.source
    assert ".trace" in lab.source or "to_pandas(" in lab.source


def test_each_example_in_the_articles_map_leads_to_a_live_cell():
    text = (ROOT / "book/reference/go_names.md").read_text(encoding="utf-8")
    table = text.partition("### Run their examples")[2].partition("\n#")[0]
    links = re.findall(r"\(\.\./(kubernetes/\w+)\.ipynb#([\w-]+)\)", table)
    assert len(links) >= 5
    for name, anchor in links:
        runnable = {cell.id for cell in notebooks.runnable_examples(name)}
        section = ""
        live_sections = set()
        for cell in PAGES[name].cells:
            for heading in re.findall(r"^##+ (.*)", cell.source, re.MULTILINE):
                section = heading.lower().replace(" ", "-")
            if cell.id in runnable:
                live_sections.add(section)
        assert anchor in live_sections, name


def test_the_solution_for_strict_options_accepts_the_keys_of_kubernetes():
    file = {
        "Generic": {"ClientConnection": {"qps": 50}, "LeaderElection": {"leaderElect": False}},
        "AttachDetachController": {"disableForceDetachOnTimeout": True},
    }
    options = load_strictly(file, [])
    assert options.generic.client_connection.qps == 50
    assert not options.generic.leader_election.leader_elect
    assert options.attach_detach_controller.disable_force_detach_on_timeout


@pytest.mark.parametrize(("lag", "identical"), [(0, True), (1, False)])
def test_both_versions_of_the_fleet_controller_behave_identically_without_lag(lag, identical):
    example = ROOT / "examples/fleet"
    page = runpy.run_path(str(example / "controller.py")) | {"Cluster": Cluster}
    for name in ("crd", "web"):
        page[name.upper()] = (example / f"{name}.yaml").read_text(encoding="utf-8")
    notebook = json.loads((ROOT / "book/kubernetes/30_your_own_controller.ipynb").read_bytes())
    for cell in notebook["cells"]:
        source = "".join(cell["source"])
        if "def scale_up_and_down" in source or "def naive_scale" in source:
            exec(source.partition("\nmost =")[0], page)
    with ExitStack() as cleanup:
        page["register_fleet_kind"]()
        cleanup.callback(unregister, page["Fleet"])
        histories = []
        for name in ("naive_scale", "scale"):
            cleanup.callback(unregister_controller, name.replace("_", "-"))
            histories.append([(c.t, c.pods) for c in page["scale_up_and_down"](page[name], lag)])
    assert (histories[0] == histories[1]) == identical


@pytest.mark.parametrize(("lag", "duplicates"), [(0.03, False), (0.5, True)])
def test_without_expectations_one_worker_hides_only_a_short_lag(lag, duplicates):
    notebook = json.loads((ROOT / "book/kubernetes/17_expectations_in_depth.ipynb").read_bytes())
    page = {}
    for cell in notebook["cells"]:
        source = "".join(cell["source"])
        if "class Rig" in source or "class NoExpectations" in source:
            exec(source, page)
    rig = page["Rig"](lag, expectations=page["NoExpectations"], workers=1)
    for i in range(8):
        rig.server.create(page["web"](3, f"web-{i}"))
    rig.clock.run_for(2)
    assert (len(pod_creations(rig)) > 24) == duplicates
