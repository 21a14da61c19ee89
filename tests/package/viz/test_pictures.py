"""The pictures of a run are made where neither pandas nor plotly is installed."""

import json
import subprocess
import sys
from dataclasses import replace

import pytest

from kcm_lite.sim.scenario.run import run_scenario
from kcm_lite.viz.pictures import pictures
from tests.support.manifests import deployment, job, pod, replica_set
from tests.support.sim import run

pytestmark = pytest.mark.slow

BARE = """
import sys
sys.modules.update(dict.fromkeys(["IPython", "ipywidgets", "numpy", "pandas", "plotly"]))
from kcm_lite.viz.pictures import pictures
from tests.support.manifests import replica_set
from tests.support.sim import run
print(*(picture.key for picture in pictures(run(objects=[replica_set(2)]))))
"""


def test_they_need_nothing_but_the_package() -> None:
    command = [sys.executable, "-c", BARE]
    done = subprocess.run(command, capture_output=True, text=True, check=True)
    assert done.stdout.split() == ["pods", "replicas", "writes", "queues"]


def test_a_run_with_everything_has_them_all_as_plain_data() -> None:
    image = {"at": 6, "do": "setImage", "kind": "deploy", "name": "shop", "image": "app:2"}
    objects = [deployment(3, "shop"), deployment(9, "site"), replica_set(2), pod(), job()]
    made = {p.key: p.figure for p in pictures(run(objects=objects, actions=[image]))}
    assert list(made) == ["availability", "sizes", "jobs", "pods", "replicas", "writes", "queues"]
    json.dumps(made, allow_nan=False)
    above, below = (made["availability"]["layout"][axis] for axis in ("yaxis", "yaxis2"))
    assert above["domain"][0] > below["domain"][1] and above["domain"][1] == 1
    sizes = [trace for trace in made["sizes"]["data"] if trace["stackgroup"] == "Deployment/shop"]
    assert [trace["y"][-1] for trace in sizes] == [0, 3]


def figures_of_a_rollout(at, *others, settle=True):
    image = {"at": at, "do": "setImage", "kind": "deploy", "name": "shop", "image": "app:2"}
    scenario = run(
        objects=[deployment(3, "shop"), *others], actions=[image], until=at + 60
    ).scenario
    return {p.key: p.figure for p in pictures(run_scenario(replace(scenario, settle=settle)))}


@pytest.mark.parametrize("at", [30, 1500])
def test_the_axes_of_a_what_if_run_start_just_before_the_change(at):
    made = figures_of_a_rollout(at, deployment(1, "site"))
    axes = [a for f in made.values() for name, a in f["layout"].items() if name.startswith("xaxis")]
    ((start, end),) = {tuple(axis["range"]) for axis in axes}
    assert 0 < (at - start) / (end - start) < 0.15
    assert not any("tickvals" in axis for axis in axes)  # the span is short, so ticks are seconds
    assert made["writes"]["data"][0]["xbins"]["size"] == (end - start) / 60


def test_scenarios_and_runs_with_jobs_are_shown_in_full():
    for made in (figures_of_a_rollout(30, settle=False), figures_of_a_rollout(30, job())):
        assert made["pods"]["layout"]["xaxis"]["range"][0] == 0
