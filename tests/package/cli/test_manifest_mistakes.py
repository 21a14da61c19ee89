"""The report names the cause and the remedy for pods whose manifests alone make them fail."""

import pytest

from tests.fidelity.kubelet.pods import LOOP, dependencies, manifest_of, sh
from tests.support.manifests import cron_job, deployment, job
from tests.support.simulate import container, pod_spec, simulate, upgrade

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("in_tmp_path")]

CONFIG_MAPS = [obj for obj in dependencies() if obj["kind"] == "ConfigMap"]


def running(workload, name):
    """Return a workload with the containers of a recorded pod."""
    spec = manifest_of(name, "node-1")["spec"]
    return pod_spec(workload, **{k: v for k, v in spec.items() if k != "restartPolicy"})


@pytest.mark.parametrize(
    ("name", "remedy"),
    [
        ("one-word-command", "a separate list item"),
        ("one-word-init", "a separate list item"),
        ("builtin-source", "is a shell builtin"),
        ("builtin-init", "is a shell builtin"),
        ("builtin-startup", "is a shell builtin"),
        ("builtin-in-two-probes", "is a shell builtin"),
        ("one-word-post-start", "a separate list item"),
        ("one-word-readiness", "a separate list item"),
        ("script-split-into-words", "put its arguments in the same item"),
        ("script-missing", "add one as the next item"),
        ("bare-shell", "set stdin: true"),
        ("background-only", 'remove "&"'),
        ("endless-init", "restartPolicy: Always"),
        ("post-start-loops", "move long-running work"),
        ("endless-post-start", "move long-running work"),
        ("subpath-inside-a-configmap", "one projected volume"),
        ("mount-at-root", "use another mountPath"),
        ("pinned-too-much-cpu", "bypasses the scheduler"),
        ("pinned-wrong-selector", "bypasses the scheduler"),
    ],
)
def test_an_upgrade_fails_the_check(name, remedy):
    new = running(deployment(), name)
    report = upgrade([*CONFIG_MAPS, deployment()], [*CONFIG_MAPS, new], "--fail-on", "regression")
    assert report.code == 1 and remedy in report.out, report.out


@pytest.mark.parametrize(
    "workload", [job(), job(restart="OnFailure"), cron_job(schedule="*/15 * * * *")]
)
@pytest.mark.parametrize(
    ("name", "remedy"),
    [
        ("one-word-command", "a separate list item"),
        ("script-missing", "add one as the next item"),
        ("endless-helper-in-a-job", "move it to initContainers"),
    ],
)
def test_a_job_that_cannot_succeed(workload, name, remedy):
    report = simulate([running(workload, name)], "--fail-on", "stuck", "--until", "20m")
    assert report.code == 1 and remedy in report.out, report.out


@pytest.mark.parametrize("args", [["sleep 3600"], ["sh"], ["sh", "-c"], sh(LOOP), sh("a &")])
def test_arguments_go_to_an_unknown_entrypoint(args):
    workloads = [container(deployment(), args=args), container(job(), args=args)]
    assert simulate(workloads, "--fail-on", "any").code == 0


@pytest.mark.parametrize("command", [["sleep 3600"], ["sh", "-c"], sh(LOOP)])
def test_a_what_if_option_takes_precedence(command):
    report = simulate([container(job(), command=command)], "--duration=5s", "--exit-code=0")
    assert report.verdict("Job/batch")["state"] == "Complete"


def test_a_subpath_of_an_unknown_config_map_is_assumed_to_work():
    workload = running(deployment(), "subpath-inside-a-configmap")
    assert simulate([workload], "--fail-on", "any").code == 0


def test_pinned_pods_share_their_node():
    def pinned(name, cpu):
        pod = manifest_of("pinned", "node-1") | {"metadata": {"name": name}}
        containers = [pod["spec"]["containers"][0] | {"resources": {"requests": {"cpu": cpu}}}]
        return pod | {"spec": pod["spec"] | {"containers": containers}}

    pods = [pinned("a", "9"), pinned("b", "1"), pinned("c", "2"), pinned("d", "1")]
    report = simulate(pods, "--node-cpu", "2", "--until", "10s")
    reasons = [report.object("Pod", name)["status"].get("reason") for name in "abcd"]
    assert reasons == ["OutOfcpu", None, "OutOfcpu", None]


def test_an_exported_pod_was_admitted_by_its_real_node():
    pod = manifest_of("pinned-wrong-selector", "node-1")
    pod["metadata"] |= {"uid": "1", "resourceVersion": "1"}
    pod["status"] = {"phase": "Pending", "startTime": "2020-01-01T00:00:00Z"}
    assert "NodeAffinity" not in simulate([pod]).out
