"""Which objects the what-if options of ``simulate`` change, and when."""

import pytest

from kcm_lite import workload
from tests.support.library import cron_job, scheduled
from tests.support.simulate import container, edited, pod_spec, simulate, upgrade

pytestmark = pytest.mark.usefixtures("in_tmp_path")

WEB = workload("Deployment", "web", replicas=2)
JOB = workload("Job", "report", backoffLimit=0)
CRON_JOB = edited(cron_job("sleep 1", "* * * * *"), "spec", jobTemplate={"spec": JOB["spec"]})


@pytest.mark.parametrize(
    ("options", "state", "seconds"), [([], "Failed", 2), (["--exit-code=0"], "Complete", 10)]
)
def test_an_exit_code_replaces_the_time_of_a_command(options, state, seconds):
    job = container(JOB, command=["sh", "-c", "sleep 2; exit 3"])
    verdict = simulate([job], *options).verdict("Job/report")
    assert verdict["state"] == state
    assert seconds < verdict["seconds"] < seconds + 4


@pytest.mark.parametrize("option", ["--crash=0.5s", "--fail-ready=100%", "--fail-pull"])
@pytest.mark.parametrize(("change", "spared"), [("--scale=3", False), ("--set-image=b", True)])
def test_failures_can_affect_the_first_pods(option, change, spared):
    report = simulate([WEB], option, change, "--until", "3")
    assert (report.verdict("Deployment/web")["state"] == "finished") == spared


@pytest.mark.parametrize("script", ["exit 3", "./migrate; exit 3"])
def test_a_duration_keeps_the_exit_code(script):
    job = container(JOB, command=["sh", "-c", script])
    for report in (simulate([job], "--duration=30s"), upgrade([WEB], [job], "--duration=30s..31s")):
        assert report.verdict("Job/report")["state"] == "Failed"
        assert 30 < report.verdict("Job/report")["seconds"] < 35
    for report in (
        simulate([job], "--duration=3s", "--exit-code=0"),
        simulate([JOB], "--duration=3s"),
    ):
        assert report.verdict("Job/report")["state"] == "Complete"


@pytest.mark.parametrize("options", [[], ["--at=10m"]])
def test_a_cron_job_runs_its_new_image_with_the_other_options(options):
    report = simulate([CRON_JOB], "--set-image=app:2", "--exit-code=3", *options)
    pod = [obj for obj in report.data["objects"] if obj["kind"] == "Pod"][-1]
    assert pod["spec"]["containers"][0]["image"] == "app:2"
    assert pod["status"]["phase"] == "Failed"


def test_a_new_image_goes_to_the_application_instead_of_its_cron_job():
    report = simulate([CRON_JOB, WEB | {"kind": "StatefulSet"}], "--set-image=app:2", "--until=31")
    template = report.object("StatefulSet", "web")["spec"]["template"]
    assert template["spec"]["containers"][0]["image"] == "app:2"


def test_a_proxy_in_a_cron_job_exits():
    containers = [{"name": each, "image": "app:1"} for each in ("app", "proxy")]
    report = simulate([scheduled(pod_spec(JOB, containers=containers))], "--until=80")
    assert report.verdict("CronJob/report")["complete"] == 1


def test_a_replication_controller_can_be_scaled():
    spec = {"template": WEB["spec"]["template"]}
    legacy = WEB | {"apiVersion": "v1", "kind": "ReplicationController", "spec": spec}
    report = simulate([legacy], "--scale=2")
    assert report.object("ReplicationController", "web")["status"]["replicas"] == 2


@pytest.mark.parametrize(("more", "jobs", "nodes"), [([], 0, 1), ([{"id": "a", "until": 1}], 1, 4)])
def test_a_scenario_keeps_test_hooks_and_generated_nodes(more, jobs, nodes):
    hook = edited(JOB, "metadata", annotations={"helm.sh/hook": "test"})
    node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "own"}}
    data = simulate([node, hook, edited(WEB, "spec", replicas=0), *more]).data
    kinds = [each["kind"] for each in data["objects"]]
    assert (kinds.count("Job"), kinds.count("Node")) == (jobs, nodes)


def test_a_fault_on_the_command_line_does_not_start_at_zero():
    timeline = simulate([JOB], "--do=crashManager", "--at=5").data["timeline"]
    assert next(each["t"] for each in timeline if "crash" in each["text"]) == 5


def test_set_image_limits_the_options_to_one_workload():
    report = upgrade([WEB], [JOB], "--set-image=b", "--fail-pull", "--until=50")
    assert report.verdict("Deployment/web")["state"] != "finished"
    assert report.verdict("Job/report")["state"] == "Complete"


@pytest.mark.parametrize(
    ("options", "code"),
    [
        (["--do=restart, at: 41", "--fail-on=any"], 2),
        (["--do=crashManager, at: 41", "--apply=in.yaml"], 2),
        (["--do=restart, at: 41"], 0),
        (["--do=pause, at: 40", "--fail-on=any"], 0),
        (["--do=undo", "--fail-on=stuck"], 0),
        (["--do=undo", "--fail-on=rejected"], 1),
    ],
)
def test_a_check_needs_a_run_that_reaches_each_action(options, code):
    report = simulate([WEB], "--until=40", *options)
    assert report.code == code
    assert ("at 41 s, after the end of the run (--until 40)" in report.err) == (code == 2)


def test_the_default_length_covers_a_late_action():
    report = simulate([WEB], "--do=scale, replicas: 3, at: 2h", "--fail-on=any")
    assert report.code == 0
    assert report.object("Deployment", "web")["status"]["readyReplicas"] == 3
