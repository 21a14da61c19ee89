"""What kube-controller-manager has left in a status does not outlive a takeover."""

from kcm_lite import Sandbox, workload
from kcm_lite.mini import Client, changed, new_config, run
from kcm_lite.mini.objects import condition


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
