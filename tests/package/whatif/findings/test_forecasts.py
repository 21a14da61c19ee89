"""An unsettled workload fails a check only if the dump shows that, or the user causes it."""

from pathlib import Path

import pytest

from kcm_lite import Cluster
from tests.support.dumps import dump_after, dump_of
from tests.support.manifests import daemon_set, deployment, job
from tests.support.simulate import container, pod_spec, simulate, upgrade

pytestmark = pytest.mark.usefixtures("in_tmp_path")

STUCK = "--fail-on", "stuck"
CANNOT_TELL = 3


@pytest.fixture(scope="module")
def long_job():
    """A dump with a Job that needs more than the hour for which a simulation lasts."""
    batch = container(job(completions=9, backoffLimit=0), command=["sleep", "1000"])
    return dump_after([batch, deployment(1)], 30)


@pytest.fixture(scope="module")
def dead_node():
    with Cluster(nodes=2, seed=5) as source:
        source.apply(daemon_set())
        source.inject({"fault": "nodeDeath", "node": 1, "at": 20})
        source.run_for(100)
        items = dump_of(source)
    items[-1]["metadata"]["generation"] = items[-1]["status"]["observedGeneration"] = 7
    return items


@pytest.mark.parametrize(
    ("options", "code"),
    [
        ([], CANNOT_TELL),
        (["--nodes", "2"], CANNOT_TELL),
        (["--target", "deployment/web", "--scale", "2", "--ready", "20"], 0),
        (["--target", "job/batch", "--exit-code", "1"], 1),
        (["--do", "deletePod, pick: all"], 1),
    ],
)
def test_a_long_job_fails_only_if_the_user_makes_it(long_job, options, code):
    report = simulate(long_job, *STUCK, *options, "--until", "1100")
    assert (report.code, bool(report.data["failures"])) == (code, code == 1)
    assert ("forecasts that the dump does not confirm" in report.out) == (code != 1)


@pytest.mark.parametrize("version", [1, 2])
def test_a_scenario_counts_only_if_it_describes_the_pods(long_job, version):
    scenario = {"id": "default", "version": version, "until": 20}
    assert simulate([*long_job, scenario], *STUCK).code == CANNOT_TELL
    fails = {"kubelet": {"overrides": [{"match": {"owner": "Job"}, "neverPull": True}]}}
    assert simulate([*long_job, scenario | fails], *STUCK).code == 1


def test_a_lack_of_nodes_counts_only_if_the_user_has_described_them():
    term = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {}}
    apart = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    items = dump_after([pod_spec(deployment(4), affinity=apart)], 1, controllers=["job"])
    assert simulate(items, *STUCK).code == CANNOT_TELL
    assert simulate(items, *STUCK, "--nodes", "2").code == 1


@pytest.mark.parametrize("checks", ["regression", "stuck"])
def test_an_edit_of_a_workload_that_is_stuck_either_way_is_undecided(dead_node, checks):
    crashes = container(daemon_set(), command=["false"])
    report = upgrade(dead_node, [crashes], "--fail-on", checks)
    assert report.code == CANNOT_TELL
    assert report.err.startswith(f"kcm-lite: --fail-on {checks}: cannot tell: DaemonSet/agent")


def test_a_change_beside_a_stuck_workload_passes(dead_node):
    assert upgrade(dead_node, [daemon_set(), deployment(1)]).code == 0
    assert simulate(dead_node, "--do", "cordonNode, node: 2", *STUCK).code == 0


def test_an_acceptance_resolves_the_doubt(dead_node):
    entry = "- {finding: stuck, object: DaemonSet/agent, namespace: default, reason: dead node}"
    Path(".kcm-lite-accept.yaml").write_text(entry)
    report = upgrade(dead_node, [container(daemon_set(), image="app:2")])
    assert (report.code, len(report.data["accepted"])) == (0, 1)
    assert not report.data["unusedAcceptances"]


@pytest.mark.parametrize(("action", "code"), [("drain", CANNOT_TELL), ("cordonNode", 0)])
def test_taking_pods_from_a_workload_that_is_stuck_either_way_is_undecided(action, code):
    term = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {}}
    apart = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    with Cluster(nodes=2, seed=5) as source:
        source.apply(pod_spec(deployment(2), affinity=apart))
        source.inject({"fault": "nodeDeath", "node": 1, "at": 20})
        source.run_for(100)
        items = [*source.read_all("nodes"), *dump_of(source)]
    assert simulate(items, "--do", f"{action}, node: node-2", *STUCK).code == code
