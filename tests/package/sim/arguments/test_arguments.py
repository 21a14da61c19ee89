"""What Cluster and Sandbox say about an argument that is wrong."""

import inspect
import multiprocessing
from datetime import date, timedelta

import numpy as np
import pytest

from kcm_lite import Cluster, Sandbox, workload
from kcm_lite.apiserver.transport import Latency
from kcm_lite.cli import main
from kcm_lite.controllers.context import Gates
from kcm_lite.sim.input.check import BadInput
from tests.support.simulate import save

WRONG = [
    ("nodes", "3"),
    ("nodes", 2.5),
    ("nodes", -1),
    ("qps", -1),
    ("latency", Latency(watch=-1)),
    ("heartbeat", "soon"),
    ("job_duration", np.array([1, 2])),
    ("qps", "20"),
    ("controllers", 5),
    ("controllers", [Cluster]),
    ("release", 1.34),
    ("release", "latest"),
    ("gates", {"PodLevelResources": True}),
    ("api", "1.34"),
    ("start", date(2026, 3, 29)),
    ("detail", np.array([1, 2])),
    ("latency", 0.1),
    ("latency", Latency(call="1s")),
    ("namespace", 7),
    ("namespace", "Team A"),
    ("faults", None),
    ("faults", {"fault": "crashManager"}),
    ("load", None),
    ("load", {"metric": "cpu"}),
    ("heartbeat", -1),
    ("heartbeat", "0s"),
    ("heartbeat", "3651d"),
    ("heartbeat", float("inf")),
    ("settings", ["node-monitor-period"]),
    ("settings", {"node-monitor-period": timedelta(seconds=1)}),
    ("settings", None),
    ("root_ca", "PEM"),
]
PARSED = {"profile": 5, "node": 5, "job_duration": -1}


@pytest.mark.parametrize("cls", [Cluster, Sandbox])
@pytest.mark.parametrize(("name", "value"), WRONG, ids=[row[0] for row in WRONG])
def test_an_error_names_the_argument_and_its_value(cls, name, value):
    with pytest.raises(BadInput) as caught:
        cls(**{"controllers": "*", name: value})
    assert str(caught.value).startswith(f"{name}: got {value!r}, want ")


@pytest.mark.parametrize(("name", "value"), PARSED.items())
def test_a_parser_keeps_its_own_message(name, value):
    with pytest.raises(BadInput, match=f"^{name}: got .*, want a (mapping|number of seconds or)"):
        Sandbox(**{name: value}, controllers="*")


@pytest.mark.parametrize("lag", [-1, timedelta(seconds=-1), "soon", "3651d"])
def test_a_wrong_lag_is_named_as_the_caller_did(lag):
    with pytest.raises(BadInput, match=r"^lag: got .*, want seconds, or a duration"):
        Sandbox(lag=lag)


@pytest.mark.parametrize("cls", [Cluster, Sandbox])
@pytest.mark.parametrize("burst", [2.5, 0, -1, "a", None, float("inf")])
def test_a_burst_is_a_whole_number_of_requests(cls, burst):
    with pytest.raises(BadInput, match=r"^burst: got \S+, want a whole number >= 1$"):
        cls(controllers="*", burst=burst)


def test_every_argument_is_tested():
    names = {*inspect.signature(Cluster).parameters, *inspect.signature(Sandbox).parameters}
    untested = names - {row[0] for row in WRONG} - set(PARSED)
    assert untested == {"seed", "lag", "burst", "options", "_token_signer"}  # a seed is anything


def test_all_wrong_arguments_are_named_even_by_position():
    with pytest.raises(BadInput, match=r"^nodes: got 2\.5, .*\nrelease: got 1\.3, [^\n]*$"):
        Cluster(np.float64(2.5), release=1.30, qps=np.int32(5), namespace="team-a")


def test_an_error_from_a_process_pool_still_names_the_argument():
    options = {"faults": {"fault": "crashManager"}}
    with pytest.raises(BadInput, match=r"^faults: got ") as local:
        Cluster(**options)
    with multiprocessing.get_context("spawn").Pool(1) as pool, pytest.raises(BadInput) as remote:
        pool.apply_async(Cluster, kwds=options).get(120)  # a pool hangs if unpickling fails
    assert str(remote.value) == str(local.value)


def test_another_error_is_left_alone():
    with pytest.raises(ValueError, match=r"^release sets both gates and api"):
        Cluster(release="1.34", gates=Gates(), heartbeat="5s", settings={"node-monitor-period": 1})


@pytest.mark.parametrize(
    "options",
    [
        {"nodes": np.int64(2), "burst": np.float64(30), "seed": -1},
        {"qps": 0, "burst": 0},
        {"qps": 0, "burst": -1},
        {"nodes": np.int32(0), "qps": 0, "controllers": iter(["deployment"]), "faults": {}},
    ],
)
def test_unusual_but_valid_arguments_work(options, caplog):
    Cluster(**options).close()
    assert not caplog.messages


@pytest.mark.usefixtures("in_tmp_path")
def test_the_flag_for_no_rate_limit_is_accepted():
    path = save("in.yaml", [workload("ReplicaSet", "web")])
    assert main(["controller-manager", f"--cluster={path}", "--kube-api-qps=-1"]) == 0
