"""The command stops when another manager writes a status that one of its controllers writes."""

import asyncio
from collections import defaultdict

import pytest

from kcm_lite.mini.controller import Controller
from kcm_lite.mini.informer import Informer
from kcm_lite.mini.options import CONTROLLERS, new_config
from kcm_lite.mini.rivals import run_until_rival
from kcm_lite.notebook import workload

UPSTREAM = "kube-controller-manager"


def version(number, count, *entries, kind="Job", uid="a"):
    """Return an object with a `resourceVersion`, a count in its status, and `managedFields`."""
    obj = workload(kind, "web") | {"status": {"count": count}}
    obj["metadata"] |= {"namespace": "shop", "uid": uid, "resourceVersion": str(number)}
    if entries:
        obj["metadata"]["managedFields"] = list(entries)
    return obj


def entry(second, manager=UPSTREAM, subresource="status"):
    return {"manager": manager, "subresource": subresource, "time": f"2026-01-01T00:00:0{second}Z"}


@pytest.fixture
def stops(sandbox):
    """Return a function that caches some versions, and says whether that stops the manager."""

    def stops(*versions, config=None):
        async def run(connection, config):
            informers = defaultdict(Informer)
            for build, _ in config.controllers:
                build(None, informers)
            for obj in versions:
                informers[versions[0]["kind"]].store("shop/web", obj)
            await asyncio.sleep(1)
            finished.append(True)

        finished = []
        sandbox.call(lambda connection: run_until_rival(run, connection, config or new_config()))
        return not finished

    return stops


@pytest.mark.parametrize("kind", ["ReplicaSet", "Job", "Deployment"])
@pytest.mark.parametrize("manager", [UPSTREAM, "k3s", "kubelite", "KIND-controller"])
def test_a_rivals_write_stops_it(stops, kind, manager):
    manager = manager.replace("KIND", kind.lower())
    assert stops(*(version(n, n, entry(n, manager), kind=kind) for n in (1, 2)))


def test_the_message_has_the_remedy_and_appears_once(sandbox, stops):
    config = new_config("--controllers=job,replicaset")
    assert stops(version(1, 0), version(2, 1, entry(1)), version(3, 2, entry(2)), config=config)
    ((_, _, message),) = sandbox.log
    assert message.startswith(
        f"Stopping, because {UPSTREAM} also writes the status of Job shop/web"
    )
    assert "Put -replicaset,-job at the front" in message
    assert "look for duplicates" in message
    assert "another name" not in message


def test_an_own_controller_named_job_is_told_that_another_name_avoids_the_stop(sandbox, stops):
    known = {"job": lambda *parts: CONTROLLERS["job"](*parts)}
    assert stops(version(1, 0), version(2, 1, entry(1)), config=new_config(known=known))
    assert "named job only observes, give it another name" in sandbox.log[0][2]


HARMLESS = {
    "the first list": [version(1, 1, entry(1))],
    "a deletion": [version(1, 1, entry(1)), None],
    "a handover": [version(1, 1, entry(1)), version(2, 2, entry(1), entry(2, "my-manager"))],
    "an entry that disappears": [version(1, 1, entry(1)), version(2, 2, entry(2, "my-manager"))],
    "restored entries": [version(1, 1), version(2, 1, entry(1))],
    "a restored status": [version(1, 1), version(2, 2, entry(1, "velero-server"))],
    "a list after a restore": [version(1, 1), version(2, 2, entry(1), uid="b")],
    "a list after a restore of etcd": [version(2, 2), version(1, 1, entry(1))],
    "an autoscaler": [version(1, 1), version(2, 2, entry(1, subresource="scale"))],
}


@pytest.mark.parametrize("case", HARMLESS)
def test_it_continues_after(stops, case):
    assert not stops(*HARMLESS[case])


@pytest.mark.parametrize("name", ["ttl", "job"])
def test_only_an_enabled_controller_with_one_of_the_three_names_has_rivals(stops, name):
    known = CONTROLLERS | {name: lambda *parts: CONTROLLERS["job"](*parts)}
    config = new_config(f"--controllers=deployment,{name}", known=known)
    assert stops(version(1, 1), version(2, 2, entry(1)), config=config) == (name == "job")


@pytest.mark.parametrize("kind", ["ReplicaSet", "Job", "Deployment"])
def test_a_controller_that_only_observes_its_kind_has_no_rivals(stops, kind):
    config = new_config(known={kind.lower(): lambda *parts: Controller(*parts, kind, None)})
    assert not stops(*(version(n, n, entry(n), kind=kind) for n in (1, 2)), config=config)
