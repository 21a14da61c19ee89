"""The shape of the second part: lessons, their supporting code, and the Overview's map."""

import ast
import json
import re
import runpy
from contextlib import ExitStack

import pytest
import yaml

from kcm_lite import Cluster
from kcm_lite.api.scheme import unregister
from kcm_lite.controllers.context import CONTROLLERS
from kcm_lite.controllers.registry import unregister_controller
from tests.notebook import support
from tests.notebook.solutions import load_strictly
from tests.support.browser import moved_pages
from tests.support.tools import ROOT
from tests.support.workloads import pod_creations
from tools import reading_times

pytestmark = pytest.mark.slow

PAGES = {name: support.read(name) for name in support.NOTEBOOKS if name.startswith("kubernetes/")}
EXPORTING = [name for name, page in PAGES.items() if any(map(support.is_exported, page.cells))]


def bindings(cell):
    """Return what each name at the top level of a cell stands for."""
    flags = ast.PyCF_ONLY_AST | ast.PyCF_ALLOW_TOP_LEVEL_AWAIT
    module = f"kcm_lite.{cell.source.split()[2]}" if support.is_exported(cell) else "the page"
    found = {}
    for node in compile(cell.source, cell.id, "exec", flags).body:
        if isinstance(node, ast.Import | ast.ImportFrom):
            found |= {alias.asname or alias.name: "an import" for alias in node.names}
        elif isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            found[node.name] = module
        elif isinstance(node, ast.Assign):
            names = (name for target in node.targets for name in ast.walk(target))
            found |= {name.id: module for name in names if isinstance(name, ast.Name)}
    return found


@pytest.mark.parametrize("name", EXPORTING)
def test_a_page_ends_with_one_closed_section_of_exported_cells(name):
    cells = PAGES[name].cells
    heading, *rest, last = cells[len(support.lesson(PAGES[name])) :]
    # Run All ends in the last cell, and JupyterLab would open the section that contains it.
    assert last.source.startswith("## ") and last.metadata.tags == ["remove-cell"]
    assert heading.source.startswith("## Supporting code\n\n<!-- fold: ")
    assert heading.metadata["jp-MarkdownHeadingCollapsed"] is True
    assert rest and all(map(support.is_exported, rest))
    assert sum("## Supporting code" in cell.source for cell in cells) == 1
    exported = [cell.id for cell in cells if support.is_exported(cell)]
    assert sorted(PAGES[name].metadata["export_order"]) == sorted(exported)


@pytest.mark.parametrize("name", EXPORTING)
def test_supporting_code_rebinds_no_name_of_an_experiment(name):
    """After Run All, a widget would call the package's function instead of the page's."""
    cells, lesson = PAGES[name].cells, support.lesson(PAGES[name])
    bound = {}
    for cell in lesson:
        bound |= bindings(cell) if cell.cell_type == "code" else {}
    own = {name for name, origin in bound.items() if origin == "the page"}
    assert own & {name for cell in cells[len(lesson) + 1 : -1] for name in bindings(cell)} == set()


@pytest.mark.parametrize("name", EXPORTING)
def test_each_open_cell_links_to_a_go_function(name):
    from kcm_book.reference import go_names

    for cell in filter(support.is_exported, support.lesson(PAGES[name])):
        module = cell.source.split()[2]
        functions = go_names.taught_by(module, cell.source)
        functions += go_names.partly_taught_by(module, cell.source)
        assert any(row.file for row in functions), f"{cell.id} needs a row in go_names.toml"


@pytest.mark.parametrize("number", ["08", "09", "11", "13"])
def test_a_lab_uses_pandas_and_plotly_on_the_trace(number):
    (page,) = [page for name, page in PAGES.items() if f"/{number}_" in name]
    (lab,) = support.tagged(page, "lab")
    assert "pd.DataFrame" in lab.source and "px." in lab.source
    assert ".trace" in lab.source or "to_pandas(" in lab.source


def test_the_map_has_the_sidebar_s_groups_and_pages():
    def files(entries):
        for entry in entries:
            yield entry["file"].rpartition("/")[2]
            yield from files(entry.get("sections", ()))

    parts = yaml.safe_load((ROOT / "_toc.yml").read_text(encoding="utf-8"))["parts"]
    sidebar = {part["caption"]: list(files(part["chapters"])) for part in parts[2:-1]}
    text = "\n".join(cell.source for cell in PAGES["kubernetes/00_overview"].cells)
    groups = re.findall(r"^### (.*)\n((?:(?!#).*\n)*)", text, re.MULTILINE)
    in_map = {title: re.findall(r"^\|[^[|]*\[.*?\]\((\w+)\.", rows, re.M) for title, rows in groups}
    assert len(sidebar) == 3 and in_map == sidebar


def test_the_reading_times_are_current():
    assert reading_times.main(["--check"]) == 0


def test_each_released_live_cell_is_where_its_drafts_are_looked_for():
    lines = (ROOT / "tests/data/released/live_cells.txt").read_text(encoding="utf-8").splitlines()
    assert len(lines) > 20
    for page, cell_id in map(str.split, lines):
        now = moved_pages().get(f"book/{page}", page).removeprefix("book/")
        assert cell_id in [cell.id for cell in support.tagged(support.read(now), "live")], page


def test_each_example_in_the_articles_map_leads_to_a_live_cell():
    text = (ROOT / "book/reference/go_names.md").read_text(encoding="utf-8")
    table = text.partition("### Run their examples")[2].partition("\n#")[0]
    links = re.findall(r"\(\.\./(kubernetes/\w+)\.ipynb#([\w-]+)\)", table)
    assert len(links) >= 5
    for name, anchor in links:
        section = ""
        live_sections = set()
        for cell in PAGES[name].cells:
            for heading in re.findall(r"^##+ (.*)", cell.source, re.MULTILINE):
                section = heading.lower().replace(" ", "-")
            if "live" in cell.metadata.get("tags", ()) and not support.is_exported(cell):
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


def test_the_startup_experiment_fails_if_the_full_manager_waits_for_all_caches(monkeypatch):
    def waiting_for_all_caches(build):
        def builder(context):
            start = build(context)

            async def wait_and_start():
                await context.informers.wait_for_cache_sync()
                await start()

            return wait_and_start

        return builder

    cells = PAGES["kubernetes/01_startup_in_depth"].cells
    (experiment,) = (cell.source for cell in cells if cell.id == "startup-opening")
    exec(experiment, {})

    name = "replicaset-controller"
    monkeypatch.setitem(CONTROLLERS, name, waiting_for_all_caches(CONTROLLERS[name]))
    variables = {}
    with pytest.raises(AssertionError):
        exec(experiment, variables)
    assert variables["pods"] == {"small manager": 0, "full manager": 0}
