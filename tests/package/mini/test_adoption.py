"""A Job counts the pods that it adopts. This is no rule, because managers of 0.7.0 would fail."""

from contextlib import closing

import pytest

from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.notebook import workload
from kcm_lite.sim import Sandbox
from tests.support.edited_managers import manager_of
from tests.support.solved_features import FEATURES, solved

LABELS = {"app": "batch"}


def job(command="sleep 1000", **spec):
    selector = {"matchLabels": LABELS}
    return workload("Job", "batch", command=command, manualSelector=True, selector=selector, **spec)


def orphan(command="sleep 3"):
    header = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "orphan", "labels": LABELS}}
    return job(command)["spec"]["template"] | header


def rejected(verb, resource):
    return {"fault": "callError", "error": "internal", "verb": verb, "resource": resource, "for": 8}


def counted(sandbox, name="succeeded"):
    sandbox.run_for(30)
    return sandbox.read("job/batch")["status"].get(name, 0)


@pytest.fixture(scope="module", params=["shipped", "with the solutions of page 7"])
def manager(request):
    if request.param == "shipped":
        yield run, new_config
    else:
        with manager_of(solved(*FEATURES)) as manager:
            yield manager


@pytest.fixture
def sandbox(manager):
    run, new_config = manager
    with closing(Sandbox()) as sandbox:
        yield sandbox.start(run, new_config("--leader-elect=false"))


def test_during_a_backoff(sandbox):
    sandbox.apply(job("exit 1", parallelism=2, completions=2))
    sandbox.run_for(3)
    sandbox.apply(orphan())
    assert counted(sandbox) == 1


@pytest.mark.slow
@pytest.mark.parametrize(("code", "name"), [(0, "succeeded"), (1, "failed")])
@pytest.mark.parametrize(
    "fault",
    [
        rejected("create", "pods"),
        {"fault": "latency", "verb": "create", "call": 8},
        {"fault": "stallWatch", "resource": "pods", "for": 8},
        rejected("update", "jobs") | {"afterWrite": 2},
        *({"fault": "crashManager", "afterWrite": n, "restartAfter": 8} for n in (1, 2, 3)),
    ],
    ids=lambda fault: "-".join(map(str, fault.values())),
)
def test_while_a_pod_is_missing_and_something_fails(sandbox, fault, code, name):
    sandbox.apply(orphan(f"sleep 3; exit {code}"))
    sandbox.run_for(1.5)
    sandbox.inject(fault)
    sandbox.apply(job(parallelism=2, completions=2))
    assert counted(sandbox, name) == 1


def test_while_another_pod_is_surplus(sandbox):
    sandbox.apply(orphan("sleep 6"))
    sandbox.run_for(3)
    sandbox.inject(rejected("delete", "pods"))
    newer = orphan("sleep 1000") | {"metadata": {"name": "newer", "labels": LABELS}}
    sandbox.apply([newer, job()])
    assert counted(sandbox) == 1
    assert counted(sandbox, "failed") == 0


def test_while_the_job_is_failing(sandbox):
    sandbox.apply(job(activeDeadlineSeconds=5))
    sandbox.run_for(5.5)
    sandbox.apply(orphan("sleep 1000"))
    assert counted(sandbox, "failed") == 2


def test_a_surplus_pod_counts_if_it_is_needed_again(sandbox):
    sandbox.inject(rejected("delete", "pods"))
    sandbox.apply([orphan(), job(parallelism=0, completions=1)])
    sandbox.run_for(2)
    assert not sandbox.read("pod/orphan")["metadata"].get("finalizers")
    sandbox.patch("job/batch", {"spec": {"parallelism": 1}})
    assert counted(sandbox) == 1


def test_a_pod_without_an_index_completes_none(sandbox):
    sandbox.apply([orphan(), job(completionMode="Indexed", completions=1)])
    assert counted(sandbox) == 0
