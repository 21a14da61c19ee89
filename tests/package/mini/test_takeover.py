"""What kube-controller-manager has left in a status does not outlive a takeover."""

from kcm_lite import Sandbox, workload
from kcm_lite.mini import APIError, Client, changed, new_config, run, update_status
from kcm_lite.mini.objects import condition
from kcm_lite.mini.replicaset import sync_replica_set


def write_status(sandbox, kind, name, **fields):
    async def write(connection):
        client = Client(connection)
        obj = await client.get(kind, f"default/{name}")
        await client.update(changed(obj, "status", **fields), "/status")

    sandbox.call(write)


def test_a_job_completes_although_a_pod_was_terminating():
    with Sandbox() as sandbox:
        sandbox.apply(workload("Job", "report", command="sleep 1"))
        write_status(sandbox, "Job", "report", terminating=1)
        sandbox.start(run, new_config()).run_for(20)
        job = sandbox.read("job/report")
    assert condition(job, "Complete") and "terminating" not in job["status"]


def test_a_replica_failure_and_old_messages_are_removed_but_other_conditions_stay(start):
    sandbox = start(workload("Deployment", "web"))
    sandbox.run_for(1)
    (rs,) = sandbox.read_all("rs")
    audited = {"type": "Audited", "status": "True", "message": "by us"}
    left = [audited, {"type": "ReplicaFailure", "status": "True", "reason": "FailedCreate"}]
    unavailable = {"type": "Available", "status": "False", "message": "It is unavailable."}
    write_status(sandbox, "ReplicaSet", rs["metadata"]["name"], conditions=left)
    sandbox.run_for(1)
    write_status(sandbox, "Deployment", "web", conditions=[*left, unavailable])
    sandbox.run_for(20)

    deployment = sandbox.read("deployment/web")
    for obj in deployment, *sandbox.read_all("rs"):
        assert not condition(obj, "ReplicaFailure")
        assert condition(obj, "Audited")["message"] == "by us"
    available = condition(deployment, "Available")
    assert available["status"] == "True" and "message" not in available


FAILURE = {"type": "ReplicaFailure", "status": "True", "reason": "FailedCreate"}
QUOTA = {
    "apiVersion": "v1",
    "kind": "ResourceQuota",
    "metadata": {"name": "pods"},
    "spec": {"hard": {"pods": "2"}},
}


def test_a_replica_failure_stays_until_the_replica_set_has_its_pods(start):
    sandbox = start(QUOTA, workload("Deployment", "web", replicas=3))
    sandbox.run_for(10)
    (rs,) = sandbox.read_all("rs")
    write_status(sandbox, "ReplicaSet", rs["metadata"]["name"], conditions=[FAILURE])
    sandbox.run_for(1)
    write_status(sandbox, "Deployment", "web", conditions=[FAILURE])

    def failures():
        sandbox.run_for(60)
        objects = sandbox.read("deployment/web"), *sandbox.read_all("rs")
        return [bool(condition(obj, "ReplicaFailure")) for obj in objects]

    assert failures() == [True, True]
    sandbox.scale("deployment/web", 2)
    assert failures() == [False, False]


def test_a_readers_own_replica_failure_causes_no_loop_of_writes(start, monkeypatch):
    async def sync(controller, key):
        try:
            await sync_replica_set(controller, key)
        except APIError:
            rs = await controller.client.get("ReplicaSet", key)
            await update_status(controller, rs, conditions=[FAILURE])
            raise

    monkeypatch.setattr("kcm_lite.mini.replicaset.sync_replica_set", sync)
    sandbox = start(QUOTA, workload("ReplicaSet", "web", replicas=3))
    sandbox.run_for(10)
    assert condition(sandbox.read("rs/web"), "ReplicaFailure")
    assert sum(request.path.endswith("/status") for request in sandbox.requests) < 30
