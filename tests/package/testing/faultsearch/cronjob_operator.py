"""The design of the Kubebuilder book's CronJob operator, with a Widget as the CronJob."""

from datetime import datetime
from unittest.mock import patch

from kcm_lite.mini.client import API_VERSIONS, ignoring
from kcm_lite.mini.controller import Controller
from kcm_lite.mini.manager import run
from kcm_lite.mini.objects import timestamp
from kcm_lite.mini.options import new_config
from kcm_lite.testing import assert_fault_tolerant
from tests.support.widget_search import CRD, CREATE, VERSIONS


def seconds(text):
    return datetime.fromisoformat(text).timestamp()


def scheduled_at(job):
    return job["metadata"]["annotations"]["scheduled-at"]


def search_cronjobs(period, bug="", **options):
    """Search an operator that catches up on the most recent missed schedule."""

    async def sync(controller, key):
        if not (widget := controller.cache.get(key)):
            return
        client, metadata = controller.client, widget["metadata"]
        jobs = sorted(controller.informers["Job"].cache.values(), key=scheduled_at)
        jobs = [job for job in jobs if job["metadata"]["labels"]["owner"] == metadata["name"]]
        finished = [job for job in jobs if job.get("status", {}).get("completionTime")]
        active = [job for job in jobs if job not in finished]
        status = widget.get("status", {}) | {"active": [job["metadata"]["name"] for job in active]}
        if jobs and bug != "status":
            status["lastScheduleTime"] = scheduled_at(jobs[-1])
        if status != widget.get("status"):
            widget = await client.update(widget | {"status": status})
        for job in finished[:-1]:  # the history limit
            with ignoring("NotFound"):
                await client.delete(job)
        now = client.now()
        due = int(now // period * period)
        is_missed = due > seconds(status.get("lastScheduleTime", metadata["creationTimestamp"]))
        if is_missed or not jobs or bug != "timer":
            controller.queue.add_after(key, due + period - now)
        if not is_missed:
            return
        if bug == "status":
            await client.update(widget | {"status": status | {"lastScheduleTime": timestamp(due)}})
        owner = {f: widget[f] for f in ("apiVersion", "kind")} | {"controller": True}
        child = {
            "namespace": "default",
            "name": f"{metadata['name']}-{due}",
            "labels": {"owner": metadata["name"]},
            "annotations": {"scheduled-at": timestamp(due)},
            "ownerReferences": [owner | {f: metadata[f] for f in ("name", "uid")}],
        }
        container = {"name": "c", "command": ["sleep", "10"], "image": widget["spec"]["image"]}
        spec = {"template": {"spec": {"restartPolicy": "Never", "containers": [container]}}}
        with ignoring("AlreadyExists"):
            await client.create("Job", {"metadata": child, "spec": spec})

    def build(client, informers):
        def enqueue_owner(old, new):
            controller.queue.add(f"default/{(new or old)['metadata']['labels']['owner']}")

        controller = Controller(client, informers, "Widget", sync)
        informers["Job"].handlers.append(enqueue_owner)
        return controller

    config = new_config(known={"widget": build})
    with patch.dict(API_VERSIONS, VERSIONS):
        return assert_fault_tolerant(
            lambda connection: run(connection, config),
            CREATE,
            setup=CRD,
            controllers=["job"],
            **options,
        )
