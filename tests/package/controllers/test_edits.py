"""A reader's edit takes effect at any size, although the controllers have shortcuts."""

import json
import os
import shutil
import subprocess
import sys
import zipfile

import nbformat
import pytest

from kcm_lite.api.core import Event, Pod, PodSpec
from kcm_lite.controllers.daemonset import placement
from kcm_lite.notebook import export_package
from kcm_lite.notebook.live import SESSION
from kcm_lite.reconcile.refmanager import classify
from kcm_lite.reconcile.trackers import mirrors, should_track
from kcm_lite.sim.cluster import Cluster
from tests.support.notebooks import copy_repository, exported_cell, read
from tests.support.tools import ROOT
from tools.trackers import MIRRORED, digests_of, mirrored_files

EDITS = [
    (
        "21_statefulset_daemonset",
        "controllers.daemonset.rolling",
        "    ds, nodes = ",
        "    return\n    ds, nodes = ",
    ),
    (
        "21_statefulset_daemonset",
        "controllers.statefulset.replicas",
        "creating = 1 if is_ordered(sts) else burst",
        "creating = 0",
    ),
    (
        "25_endpoints",
        "controllers.endpointslice.packing",
        "    unchanged, changed = [], []",
        "    return\n    unchanged, changed = [], []",
    ),
]
TRACKERS = ["daemonset", "endpoints", "statefulset"]


def workload(kind, name, **spec):
    labels = {"app": name}
    pod = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "c", "image": "v1"}]}}
    spec |= {"selector": {"matchLabels": labels}, "template": pod}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}


SERVICE = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "agent"}}
SERVICE["spec"] = {"selector": {"app": "agent"}, "ports": [{"port": 80}]}
OBJECTS = [workload("DaemonSet", "agent"), workload("StatefulSet", "db", replicas=20), SERVICE]
PROGRAM = f"""
import json
from kcm_lite import Cluster
from kcm_lite.api.services import EndpointSlice
from kcm_lite.reconcile.trackers.mirrors import MIRRORED, is_as_tested

cluster = Cluster(nodes=20)
cluster.apply({OBJECTS[:2]})
cluster.run_for(30)
cluster.apply({SERVICE})
cluster.set_image("daemonset/agent", {{"c": "v2"}})
cluster.run_for(300)
print(json.dumps([
    cluster.object("daemonset/agent").status.updated_number_scheduled,
    cluster.object("statefulset/db").status.replicas,
    sum(len(found.endpoints) for found in cluster.objects(EndpointSlice)),
    [tracker for tracker in MIRRORED if not is_as_tested(tracker)],
]))
"""


def python(directory, *arguments):
    env = os.environ | {"PYTHONPATH": os.pathsep.join([str(directory), str(ROOT / "tools")])}
    return subprocess.check_output([sys.executable, *arguments], cwd=directory, env=env)


def outcome(directory):
    """Return the updated daemon pods, StatefulSet pods, endpoints and disabled trackers."""
    return json.loads(python(directory, "-c", PROGRAM))


def without_sources(checkout, target):
    """Unpack and compile the package as the site does for the browser."""
    target.mkdir()
    zipfile.ZipFile(target / "empty.zip", "w").close()
    pack = (
        "import sys; from kcm_book.assets.runtime import Path, pack; pack(*map(Path, sys.argv[1:]))"
    )
    python(checkout, "-c", pack, target / "empty.zip", target / "packages.zip")
    shutil.unpack_archive(target / "packages.zip", target)
    python(target, "-m", "compileall", "-qb", "kcm_lite")
    for source in target.glob("kcm_lite/**/*.py"):
        source.unlink()
    return target


@pytest.fixture
def edited(tmp_path):
    """A checkout whose notebooks have been edited, but not exported yet."""
    (clone := tmp_path / "clone").mkdir()
    copy_repository(clone)
    for chapter, module, old, new in EDITS:
        path = clone / f"book/kubernetes/{chapter}.ipynb"
        notebook = nbformat.read(path, 4)
        cell = exported_cell(notebook, module, old)
        cell.source = cell.source.replace(old, new)
        nbformat.write(notebook, path)
    return clone


def test_the_trackers_were_tested_against_the_current_code():
    recorded = {tracker: [*modules] for tracker, modules in mirrors.MIRRORED.items()}
    current = {tracker: [*mirrored_files(tracker)] for tracker in MIRRORED}
    assert (recorded, mirrors.changed_modules()) == (current, set()), (
        "A tracker is disabled because code that it mirrors has changed. Make the same change to"
        " the tracker, if it needs one, and run: python tools/trackers.py"
    )


@pytest.fixture
def module_file(tmp_path, monkeypatch):
    """The file of a module named ``controller``, in the folder where `mirrors` searches."""
    monkeypatch.setattr(mirrors, "RECORD", tmp_path / "a/b/c/mirrors.json")
    (path := tmp_path / "controller.py").write_text("def sync():\n    return 1\n")
    return path


def test_only_an_edit_to_the_code_of_a_file_disables_a_tracker(module_file):
    tested = digests_of(module_file)
    module_file.write_text('def sync():\n    """Sync."""\n\n    return 1  # one\n')
    assert not mirrors.has_changed("controller", tested)
    module_file.write_text("def sync():\n    return 2\n")
    assert mirrors.has_changed("controller", tested)
    module_file.unlink()
    assert mirrors.has_changed("controller", tested)


def test_an_unchanged_file_is_not_parsed(module_file, monkeypatch):
    tested = digests_of(module_file)
    monkeypatch.setattr(mirrors, "code_digest", lambda source: pytest.fail("parsed"))
    assert not mirrors.has_changed("controller", tested)


@pytest.mark.slow
@pytest.mark.full
def test_an_exported_edit_applies_to_a_large_cluster_and_in_the_browser(edited, tmp_path):
    assert outcome(without_sources(edited, tmp_path / "before")) == [20, 20, 20, []]
    python(edited, "tools/tangle.py")
    assert outcome(edited) == [0, 0, 0, TRACKERS]
    assert outcome(without_sources(edited, tmp_path / "after")) == [0, 0, 0, TRACKERS]


@pytest.mark.slow
def test_an_exported_edit_applies_to_a_large_cluster_in_a_wheel(edited, tmp_path, monkeypatch):
    monkeypatch.chdir(edited)
    export_package(tmp_path)
    shutil.unpack_archive(next(tmp_path.glob("*.whl")), tmp_path / "installed", "zip")
    assert outcome(tmp_path / "installed") == [0, 0, 0, TRACKERS]


@pytest.fixture
def edit_live():
    def edit(chapter, module, old, new):
        cell = exported_cell(read(f"kubernetes/{chapter}"), module, old)
        SESSION.run_cell(cell.source.replace(old, new), "<cell>", {})

    yield edit
    SESSION.restore()


def test_a_docstring_in_a_live_cell_disables_no_tracker(edit_live):
    def edit(old, new):
        edit_live("18_owner_references", "reconcile.refmanager", old, new)
        return should_track("replicaset", 100), mirrors.is_as_tested("replicaset")

    docstring = classify.__doc__.partition("\n")[0]
    assert edit("return Claim.MINE", "return Claim.NOT_MINE") == (False, False)
    assert edit(docstring, "Reworded.") == (True, True)
    assert classify.__doc__.startswith("Reworded.")
    assert edit("return Claim.MINE", "return Claim.NOT_MINE") == (False, False)
    SESSION.restore()
    assert should_track("replicaset", 100)


def test_the_pod_tally_does_not_hide_an_edit_to_claim_pods(edit_live):
    old, new = "return Found(states, active)", "return Found(states + states, active)"
    edit_live("09_replicaset_in_depth", "controllers.replicaset.sync", old, new)
    cluster = Cluster()
    cluster.apply(workload("ReplicaSet", "web", replicas=2))
    cluster.run_for(1)
    cluster.close()
    assert any(event.reason == "SuccessfulDelete" for event in cluster.objects(Event))


@pytest.mark.parametrize("kind", ["ReplicaSet", "Job"])
def test_an_edit_to_the_claiming_rules_applies_when_ownership_does_not_change(edit_live, kind):
    edit_live(
        "18_owner_references", "reconcile.refmanager", "return Claim.MINE", "return Claim.NOT_MINE"
    )
    owner, cluster = workload(kind, "web"), Cluster()
    if kind == "Job":
        owner["apiVersion"], owner["spec"]["manualSelector"] = "batch/v1", True
        owner["spec"]["template"]["spec"]["restartPolicy"] = "Never"
    cluster.apply(owner)
    cluster.run_for(3)
    cluster.close()
    assert len(cluster.objects(Pod)) > 1


@pytest.mark.slow
def test_a_memoized_result_does_not_outlive_an_edit(edit_live):
    def count():
        return len(placement.with_tolerations(spec).tolerations)

    spec = PodSpec()
    assert count() == 6
    old = '    _toleration("not-ready", "NoExecute"),\n'
    edit_live("21_statefulset_daemonset", "controllers.daemonset.placement", old, "")
    assert count() == 5
    SESSION.restore()
    assert count() == 6
