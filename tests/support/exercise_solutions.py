"""The solution to every checker of the second part, as readers may have stored it."""

from kcm_lite.api.core import Pod
from kcm_lite.manager.flags import flags_of, parse
from kcm_lite.manager.groups import KubeControllerManagerConfiguration
from kcm_lite.manager.options import new_options
from kcm_lite.manager.settings import set_defaults, to_internal
from kcm_lite.manager.validation import Problem


def build_pod_counter(shared, report):
    informer = shared.informers.informer(Pod)

    async def start():
        await informer.processor.synced.wait()
        report(len(informer.indexer.list()))

    return start


async def wait_for_caches(has_synced, clock, timeout):
    deadline = clock.time() + timeout
    while not all(synced() for synced in has_synced):
        if clock.time() >= deadline:
            return False
        await clock.sleep(0.1)
    return True


def validate_workers(values, names):
    return [
        Problem(f"{flag} must be at least 1, but got {value}", flag)
        for flag, value in values.items()
        if "concurrent" in flag and value < 1
    ]


def load_options(file, args):
    kind = KubeControllerManagerConfiguration
    component = to_internal(kind, set_defaults(kind, file))
    options = new_options(component)
    parse(flags_of(options), args)
    return options


def reject_unknown(fields, known):
    for name, value in fields.items():
        if name not in known:
            raise ValueError(f"unknown field {name!r}")
        if isinstance(value, dict):
            reject_unknown(value, known[name])


def load_strictly(file, args):
    reject_unknown(file, set_defaults(KubeControllerManagerConfiguration, {}))
    return load_options(file, args)


def count_replicas(pods):
    return sum(
        pod.status.phase not in ("Succeeded", "Failed") and pod.metadata.deletion_timestamp is None
        for pod in pods
    )


async def sync_pods(desired, cached, api, memory):
    creating = memory["creating"] = memory.get("creating", set()) - set(cached)
    deleting = memory["deleting"] = memory.get("deleting", set()) & set(cached)
    if creating or deleting:
        return
    for _ in range(desired - len(cached)):
        creating.add(await api.create_pod())
    for name in cached[desired:]:
        await api.delete_pod(name)
        deleting.add(name)


def seconds_to_wait(failures, elapsed):
    delay = min(10 * 2 ** (failures - 1), 600)
    return max(delay - elapsed, 0)


def count_once(succeeded, uncounted, finished, api):
    pending = uncounted | finished
    if not pending:
        return
    api.write_status(succeeded, pending)
    for uid in sorted(finished):
        api.remove_finalizer(uid)
    api.write_status(succeeded + len(pending), set())


def canary_replicas(new, allowed):
    if new.status.available_replicas > 0:
        return allowed
    return min(allowed, max(1, new.spec.replicas))


def should_roll_back(deployment):
    status = deployment.status
    if status.observed_generation < deployment.metadata.generation:
        return False
    return any(
        condition.type == "Progressing" and condition.reason == "ProgressDeadlineExceeded"
        for condition in status.conditions
    )


def classify_event(old, new):
    before = old is not None and old.metadata.deletion_timestamp is None
    after = new is not None and new.metadata.deletion_timestamp is None
    if before == after:
        return None
    return "creation" if after else "deletion"


async def create_pods(expectations, key, count, create_pod):
    expectations.expect_creations(key, count)
    for created in range(count):
        try:
            await create_pod()
        except Exception:
            expectations.lower_expectations(key, count - created, 0)
            raise


SOLUTIONS = {
    "startup.pod_counter": build_pod_counter,
    "startup.wait_for_caches": wait_for_caches,
    "options.validate_workers": validate_workers,
    "options.load_strictly": load_strictly,
    "replicaset.count": count_replicas,
    "replicaset.sync": sync_pods,
    "job.backoff": seconds_to_wait,
    "job.count_once": count_once,
    "deployment.canary": canary_replicas,
    "deployment.rollback": should_roll_back,
    "expectations.classify": classify_event,
    "expectations.create": create_pods,
}
