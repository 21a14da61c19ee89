"""A served cluster provides what charts expect: load balancers, endpoints and test pods."""

import argparse

import pytest

from kcm_lite import workload
from kcm_lite.cli.arguments import add_serve_options
from kcm_lite.cli.serve import scenario_of
from kcm_lite.serve.cluster.notices import SkippedChecks
from kcm_lite.serve.command import begin
from kcm_lite.serve.http import protobuf
from tests.support.library import cron_job
from tests.support.manifests import CONTAINER, job, manifest, pod, pod_with


def serve(*flags, skipped=None):
    parser = argparse.ArgumentParser()
    add_serve_options(parser)
    args = parser.parse_args(flags)
    return begin(scenario_of(args), disabled=args.disable, _skipped=skipped)


def balancer(name="a", **spec):
    spec = {"type": "LoadBalancer", "ports": [{"port": 80}], **spec}
    return manifest("v1", "Service", name, spec=spec)


def addresses(cluster, name):
    status = cluster.object(f"service/{name}").status
    return [entry["ip"] for entry in status.load_balancer.get("ingress", ())]


def test_load_balancers_get_addresses():
    cluster = serve()
    cluster.apply([balancer("a"), balancer("b"), balancer("c", loadBalancerIP="192.0.2.7")])
    cluster.apply(balancer("d", loadBalancerClass="example.com/other"))
    cluster.run_for(1)
    found = [addresses(cluster, name) for name in "abcd"]
    assert found == [["198.18.0.1"], ["198.18.0.2"], ["192.0.2.7"], []]
    cluster.patch("service/a", {"spec": {"type": "ClusterIP"}})
    cluster.run_for(1)
    assert addresses(cluster, "a") == []


def test_load_balancers_can_be_disabled():
    cluster = serve("--disable", "loadbalancer")
    cluster.apply(balancer())
    cluster.run_for(5)
    assert addresses(cluster, "a") == []


def test_the_controllers_keep_the_endpoints_of_the_api_server():
    cluster = serve()
    cluster.run_for(120)
    (subset,) = cluster.object("endpoints/kubernetes").subsets
    (endpoint,) = cluster.object("endpointslice/kubernetes").endpoints
    assert endpoint.addresses == (subset.addresses[0].ip,)


@pytest.mark.parametrize(
    ("annotations", "policy", "container", "phase"),
    [
        ({"helm.sh/hook": "test"}, "Never", {}, "Succeeded"),
        ({}, "Never", {"command": ["wget", "web"]}, "Succeeded"),
        ({"helm.sh/hook": "test"}, "Never", {"command": ["false"]}, "Failed"),
        ({}, "Never", {"command": ["sleep", "infinity"]}, "Running"),
        ({}, "Never", {}, "Running"),
        ({}, "Always", {"command": ["wget", "web"]}, "Running"),
    ],
)
def test_one_off_pods_finish(annotations, policy, container, phase):
    cluster = serve()
    cluster.run_for(1)
    meta = {"name": "a", "annotations": annotations}
    spec = {"restartPolicy": policy, "containers": [CONTAINER | container]}
    cluster.apply(manifest("v1", "Pod", metadata=meta, spec=spec))
    cluster.run_for(30)
    assert cluster.object("pod/a").status.phase == phase


@pytest.mark.parametrize(
    ("role", "argument", "phase"),
    [("edit", "--secret=tls", "Running"), ("view", "tls", "Pending"), ("edit", "tls-2", "Pending")],
)
def test_a_pod_starts_without_a_secret_that_a_job_might_have_created(role, argument, phase):
    cluster = serve(skipped=(skipped := SkippedChecks()))
    cluster.run_for(1)
    rbac, generator = "rbac.authorization.k8s.io", job()
    generator["spec"]["template"]["spec"]["containers"][0]["args"] = [argument]
    reference = {"apiGroup": rbac, "kind": "ClusterRole", "name": role}
    subjects = [{"kind": "ServiceAccount", "name": "default"}]
    cluster.apply(manifest(f"{rbac}/v1", "RoleBinding", roleRef=reference, subjects=subjects))
    cluster.apply([generator, pod_with({"envFrom": [{"secretRef": {"name": "tls"}}]})])
    cluster.run_for(5)
    assert cluster.object("pod/p").status.phase == "Pending"
    cluster.run_for(30)
    assert cluster.object("pod/p").status.phase == phase
    assert ('without the Secret "default/tls"' in str(skipped.log.take())) == (phase == "Running")


def test_a_pod_stays_pending_if_its_namespace_is_deleted_before_it_is_bound():
    cluster = serve()
    cluster.apply(manifest("v1", "Namespace"))
    cluster.run_for(1)
    cluster.apply(pod(namespace="a"))
    cluster.delete("namespace/a")
    cluster.run_for(2)
    assert not cluster.object("pod/lone", namespace="a").spec.node_name


@pytest.mark.parametrize("deleted", ["namespace/kube-node-lease", "lease/node-1"])
def test_nodes_stay_ready_if_their_leases_are_deleted(deleted):
    cluster = serve()
    cluster.run_for(1)
    cluster.delete(deleted, namespace="kube-node-lease")
    cluster.apply(manifest("v1", "Node"))
    cluster.run_for(600)
    for name in ("node-1", "a"):
        assert not cluster.object(f"node/{name}").spec.taints
        assert cluster.object(f"lease/{name}", namespace="kube-node-lease")


def test_the_example_of_system_workloads():
    cluster = serve("example:kube-system")
    cluster.run_for(10)
    assert cluster.namespace == "default"
    assert cluster.object("daemonset/kube-proxy", namespace="kube-system").status.number_ready == 3
    (subset,) = cluster.object("endpoints/kube-dns", namespace="kube-system").subsets
    assert len(subset.addresses) == 2


def test_an_early_year_in_protobuf_keeps_its_leading_zeros():
    seconds = -62_135_596_800 + 2  # from the Unix epoch to the start of the year 1
    assert protobuf.time({1: seconds % 2**64}, micro=True) == "0001-01-01T00:00:02.000000Z"


def test_an_assumed_success_is_logged_once(caplog):
    cluster = serve()
    cluster.run_for(1)
    unknown = 'python3 -c "import sys; sys.exit(1)"'
    cluster.apply(workload("Job", "unknown", command=unknown, completions=2))
    cluster.apply([workload("Job", "known", command="sleep 1"), cron_job(unknown, "@every 40s")])
    cluster.run_for(100)
    of_job, of_cron_job = caplog.messages
    assert "Job/unknown" in of_job and "assumed to succeed" in of_job
    assert "CronJob/nightly" in of_cron_job
