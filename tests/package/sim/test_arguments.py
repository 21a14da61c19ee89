"""What Cluster and Sandbox say about an argument that is wrong or negative."""

import inspect
import multiprocessing
from datetime import date, timedelta
from decimal import Decimal

import numpy as np
import pytest

from kcm_lite import Cluster, Sandbox, workload
from kcm_lite.api.errors import Invalid
from kcm_lite.apiserver.transport import Latency
from kcm_lite.cli import main
from kcm_lite.controllers.context import Gates
from kcm_lite.sim.input.check import BadInput
from tests.support.simulate import save

# The types are those of 0.14, because programs may catch them.
WRONG = [
    ("nodes", "3", TypeError),
    ("nodes", 2.5, TypeError),
    ("job_duration", np.array([1, 2]), TypeError),
    ("qps", "20", TypeError),
    ("burst", None, TypeError),
    ("controllers", 5, TypeError),
    ("controllers", [Cluster], AttributeError),
    ("release", 1.34, TypeError),
    ("release", "latest", ValueError),
    ("gates", {"PodLevelResources": True}, AttributeError),
    ("api", "1.34", AttributeError),
    ("start", date(2026, 3, 29), AttributeError),
    ("detail", np.array([1, 2]), ValueError),
    ("latency", 0.1, AttributeError),
    ("latency", Latency(call="1s"), TypeError),
    ("namespace", 7, TypeError),
    ("namespace", "Team A", Invalid),
    ("faults", None, TypeError),
    ("faults", {"fault": "crashManager"}, BadInput),
    ("load", None, TypeError),
    ("load", {"metric": "cpu"}, BadInput),
    ("heartbeat", -1, Invalid),
    ("heartbeat", "0s", Invalid),
    ("heartbeat", float("inf"), OverflowError),
    ("settings", ["node-monitor-period"], AttributeError),
    ("settings", {"node-monitor-period": timedelta(seconds=1)}, TypeError),
    ("root_ca", "PEM", AttributeError),
]
PARSED = {"profile": 5, "node": 5, "job_duration": -1, "heartbeat": "soon", "lag": "soon"}


@pytest.mark.parametrize("cls", [Cluster, Sandbox])
@pytest.mark.parametrize(("name", "value", "kind"), WRONG, ids=[row[0] for row in WRONG])
def test_an_error_names_the_argument_and_keeps_its_type(cls, name, value, kind):
    with pytest.raises(kind) as caught:
        cls(**{"controllers": "*", name: value})
    assert caught.type is kind
    assert str(caught.value).startswith(f"{name}: got {value!r}, want ")


@pytest.mark.parametrize(("name", "value"), PARSED.items())
def test_a_parser_keeps_its_own_message(name, value):
    with pytest.raises(BadInput, match=f"^{name}: got .*, want a (mapping|number of seconds or)"):
        Sandbox(**{name: value}, qps=Decimal(20), controllers="*")


def test_every_argument_is_tested():
    names = {*inspect.signature(Cluster).parameters, *inspect.signature(Sandbox).parameters}
    untested = names - {row[0] for row in WRONG} - set(PARSED)
    assert untested == {"seed", "options", "_token_signer"}  # any value can be a seed


def test_all_wrong_arguments_are_named_even_by_position():
    with pytest.raises(TypeError, match=r"^nodes: got 2\.5, .*\nrelease: got 1\.3, [^\n]*$"):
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
        {"nodes": np.array(2), "qps": Decimal(2), "burst": 2.5, "detail": "yes", "seed": -1},
        {"nodes": np.int32(0), "qps": 0, "controllers": iter(["deployment"]), "faults": {}},
    ],
)
def test_a_look_alike_works_without_a_note(options, caplog):
    Cluster(**options).close()
    assert not caplog.messages


@pytest.mark.parametrize(
    ("cls", "options", "name"),
    [
        (Cluster, {"nodes": -1}, "nodes"),
        (Cluster, {"qps": np.int32(-1)}, "qps"),
        (Cluster, {"qps": 0, "burst": -1}, "burst"),
        (Cluster, {"nodes": 0, "heartbeat": -1}, "heartbeat"),
        (Cluster, {"latency": Latency(call=-1)}, "latency.call"),
        (Sandbox, {"latency": Latency(watch=-1)}, "latency.watch"),
        (Sandbox, {"nodes": -1}, "nodes"),
        (Sandbox, {"lag": -1}, "lag"),
        (Sandbox, {"lag": timedelta(seconds=-1)}, "lag"),
    ],
)
def test_a_negative_number_runs_with_one_note(cls, options, name, caplog):
    with cls(**options) as cluster:
        cluster.run_for(1)
    (note,) = caplog.messages
    assert note.startswith(f"{name}: got -1")


@pytest.mark.usefixtures("in_tmp_path")
def test_the_flag_for_no_rate_limit_gets_no_note(caplog):
    path = save("in.yaml", [workload("ReplicaSet", "web")])
    assert main(["controller-manager", f"--cluster={path}", "--kube-api-qps=-1"]) == 0
    assert "negative" not in caplog.text
