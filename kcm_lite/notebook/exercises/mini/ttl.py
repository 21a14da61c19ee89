"""The exercise that deletes finished Jobs after their time to live."""

from collections import Counter
from collections.abc import Iterator
from random import Random
from typing import Any, NamedTuple

from kcm_lite.api.codec.serial import encode
from kcm_lite.mini.objects import Object, condition, key_of, parse_time
from kcm_lite.notebook.answers import UNREGISTERED, Answer, Mistake
from kcm_lite.notebook.exercises.mini.objects import NAMES
from kcm_lite.notebook.exercises.mini.rig import (
    BUSY,
    FLAGS,
    guarded,
    lookup,
    new_sandbox,
    simulated,
    tightened,
)
from kcm_lite.sim import Sandbox
from kcm_lite.sim.manifests.workloads import workload
from kcm_lite.trace import ApiWrite

TTL, FIELD = "ttl-after-finished", "ttlSecondsAfterFinished"
CONTROLLERS = ["garbage-collector", "job"]
CHANGE, CRASH, RESTART, QUIET, END = 25, 60, 70, 120, 420  # seconds
TOLERANCE, STALE = 2.5, 6  # seconds
TIMER = (
    "Count from the lastTransitionTime of the Complete or Failed condition, which need not be the "
    "first one, to `client.now()`. Requeue with `queue.add_after`."
)
REREAD = "The TTL can change, so compute the expiry from the cached Job in every sync."


class Plan(NamedTuple):
    """One Job.

    Attributes:
        script: The command of its pods.
        before: Its TTL before `CHANGE`.
        after: Its TTL from then on.
        late: The advice if it is deleted too late, or never.
        early: The advice if it has finished, but is deleted before it expires.
        kept: Replaces ``late`` if it is never deleted.
        spec: Other fields of its spec.
    """

    script: str
    before: int | None
    after: int | None
    late: str = TIMER
    early: str = TIMER
    kept: str = ""
    spec: Object | None = None


def _plans(random: Random) -> Iterator[Plan]:
    """Yield simple Jobs first, so that each later one adds a single way to fail."""
    short, long = random.randint(22, 30), random.randint(85, 100)
    done, failed = f"sleep {random.randint(5, 9)}", f"sleep {random.randint(5, 9)}; exit 1"
    yield Plan(done, None, None, early="Keep a Job that has no TTL.")
    yield Plan("sleep 9999", 0, 0)
    yield Plan(done, short, short)
    yield Plan(done, 0, 0, kept="A TTL of 0 means immediately, so test the TTL with `is None`.")
    yield Plan(failed, short, short, kept="A Job with a Failed condition has also finished.")
    yield Plan(done, 10, 10, spec={"suspend": True})
    yield Plan(done, 1, 1, spec={"completions": 2})
    yield Plan(failed, 1, 1, spec={"backoffLimit": 1})
    yield Plan("sleep 9999", 0, 0, spec={"activeDeadlineSeconds": 12})
    restart = "A restart loses all state, so compute the expiry from lastTransitionTime."
    for ttl in CRASH - 4, long, 9999, 86_400 + short:
        yield Plan(done, ttl, ttl, restart)
    changes = (short, short + 15), (long, short), (long, 1), (None, short), (short, None)
    for before, after in changes:
        yield Plan(done, before, after, late=REREAD, early=REREAD)


@simulated("your controller deletes each finished Job on time, even after a crash or a new TTL.")
def check_ttl_controller(run: Answer) -> None:
    """Run only the reader's new controller, beside the full Job controller."""
    random = Random(0)
    for namespace, lag in ("default", 0.002), ("shop", 0.3):
        with new_sandbox(lag=lag, namespace=namespace, controllers=CONTROLLERS) as sandbox:
            _expire_jobs(sandbox, _start(sandbox, run), random)
    with new_sandbox(controllers=CONTROLLERS) as sandbox:
        _start(sandbox, run)
        _survive_errors(sandbox, random)
        with tightened():
            _race_the_cache(sandbox, random)


def _start(sandbox: Sandbox, run: Answer) -> Counter[str]:
    """Start the manager. The result counts the syncs after `QUIET` that no event explains."""
    known, polls = lookup("CONTROLLERS"), Counter[str]()
    entry = "ttl" if "ttl" in known and TTL not in known else TTL  # its name in older notebooks
    if entry not in known:
        raise Mistake(UNREGISTERED)

    def count_event(old: Object | None, new: Object | None) -> None:
        if new:  # a reader's informer may list again from time to time
            polls[key_of(new)] -= sandbox.now > QUIET

    def build(client: Any, informers: Any) -> Any:
        built = known[entry](client, informers)
        if not isinstance(built, lookup("Controller")):
            raise Mistake(f'CONTROLLERS["{entry}"] must be a function that returns a Controller.')
        sync = guarded(built.sync, 100)

        async def timed(controller: Any, key: str) -> None:
            start = client.now()
            polls[key] += sandbox.now > QUIET
            await sync(controller, key)
            if client.now() > start + 5:
                raise Mistake("your sync sleeps, which blocks a worker. Use `queue.add_after`.")

        built.sync = timed
        informers[built.kind].handlers.append(count_event)
        return built

    sandbox.start(run, lookup("new_config")(*FLAGS, known={"ttl": build}))
    return polls


def _apply(sandbox: Sandbox, name: str, script: str, ttl: int | None, **spec: Any) -> None:
    spec = {"backoffLimit": 0} | spec | ({} if ttl is None else {FIELD: ttl})
    sandbox.apply(workload("Job", name, command=script, **spec))


def _expire_jobs(sandbox: Sandbox, polls: Counter[str], random: Random) -> None:
    plans = {f"{random.choice(NAMES)}-{i}": plan for i, plan in enumerate(_plans(random))}
    for name, plan in plans.items():
        _apply(sandbox, name, plan.script, plan.before, **(plan.spec or {}))
    sandbox.run_until(CHANGE)
    for name in (job["metadata"]["name"] for job in sandbox.read_all("jobs")):
        sandbox.patch(f"job/{name}", {"spec": {FIELD: plans[name].after, "suspend": False}})
    sandbox.run_until(CRASH)
    sandbox.manager.kill()
    sandbox.run_until(RESTART)
    sandbox.manager.start()
    sandbox.run_until(END)
    _expect_no_polling(sandbox, polls)
    for name, plan in plans.items():
        case, due = f"Job {name} with {_ttl(plan.before)}", None
        if plan.spec:
            case += f" and {plan.spec}"
            if "suspend" in plan.spec:
                case += f" until t={CHANGE} s"
        if finished := _finish_time(sandbox, name):
            case += f"; finished at t={finished:.1f} s"
            due = finished + plan.after if plan.after is not None and plan.after < END else None
        if plan.after != plan.before:
            case += f"; {_ttl(plan.after)} from t={CHANGE} s"
            due = due and max(due, CHANGE)
        grace = TOLERANCE
        if due and due + TOLERANCE > CRASH:
            case += f"; the manager is down from t={CRASH} s to t={RESTART} s"
            grace += max(RESTART - due, 0)
        late = plan.late if _deletion(sandbox, name) else plan.kept or plan.late
        _expect_deletion(sandbox, name, case, due, grace, late, plan.early)
    with tightened():
        _expect_no_orphans(sandbox)


def _survive_errors(sandbox: Sandbox, random: Random) -> None:
    name, ttl = random.choice(NAMES), random.randint(10, 15)
    _apply(sandbox, name, "sleep 1", ttl)
    sandbox.run_for(10)
    due = _finish_time(sandbox, name) + ttl
    outage = {"fault": "callError", "error": "internal", "resource": "jobs", "verb": "delete"}
    sandbox.inject(outage | {"until": due + TOLERANCE})
    sandbox.run_for(90)
    case = f"Job {name} with {_ttl(ttl)}; deletions fail until t={due + TOLERANCE:.1f} s"
    advice = "Ignore only the errors that you expect, so that the worker retries others."
    _expect_deletion(sandbox, name, case, due, 90, advice, TIMER)


def _race_the_cache(sandbox: Sandbox, random: Random) -> None:
    """Change Jobs so shortly before they expire that the cache still has the old version."""
    ttl, base = random.randint(20, 25), random.choice(NAMES)
    new_ttls = {f"{base}-raised": ttl + 15, f"{base}-kept": None, f"{base}-labeled": ttl}
    replaced = f"{base}-replaced"
    for name in [*new_ttls, replaced]:
        _apply(sandbox, name, "sleep 1", ttl)
    sandbox.run_for(10)
    finished = {name: _finish_time(sandbox, name) for name in [*new_ttls, replaced]}
    sandbox.inject({"fault": "watchLag", "resource": "jobs", "seconds": STALE})
    change = min(finished.values()) + ttl - 0.5
    sandbox.run_until(change)
    for name, new in new_ttls.items():
        sandbox.patch(f"job/{name}", {"metadata": {"labels": {"n": "1"}}, "spec": {FIELD: new}})
    sandbox.delete(f"job/{replaced}")
    _apply(sandbox, replaced, "sleep 9999", ttl)
    sandbox.run_for(40)
    stale = (
        "The cache was stale. Just before you delete, read the Job from the API server and check "
        "it again, or make its resourceVersion a precondition of the deletion."
    )
    for name, new in new_ttls.items():
        case = (
            f"Job {name} with {_ttl(ttl)}; finished at t={finished[name]:.1f} s; a label and "
            f"{_ttl(new)} from t={change:.1f} s; watch lag {STALE} s"
        )
        due = None if new is None else finished[name] + new
        _expect_deletion(sandbox, name, case, due, 2 * STALE + TOLERANCE, REREAD, stale)
    if _deletion(sandbox, replaced):
        raise Mistake(
            "a running Job was deleted, because the stale cache had an expired Job with the same "
            "name. Delete only the Job that you checked, by making its UID a precondition, as "
            "`client.delete` does."
        )


def _ttl(seconds: int | None) -> str:
    return "no TTL" if seconds is None else f"a TTL of {seconds} s"


def _final(job: Object) -> Object:
    return condition(job, "Complete") or condition(job, "Failed")


def _writes(sandbox: Sandbox, name: str) -> list[ApiWrite]:
    return [w for w in sandbox.trace.of(ApiWrite, resource="jobs", name=name) if w.code < 300]


def _deletion(sandbox: Sandbox, name: str) -> ApiWrite | None:
    writes = _writes(sandbox, name)
    return next((w for w in writes if w.verb == "delete" and w.agent.startswith("manager")), None)


def _finish_time(sandbox: Sandbox, name: str) -> float:
    """Return the simulated time at which a Job finished, or 0 if it has not."""
    final = _final(encode([write.new for write in _writes(sandbox, name) if write.new][-1]))
    start = sandbox.clock.now().timestamp() - sandbox.now
    return parse_time(final["lastTransitionTime"]) - start if final else 0


def _expect_deletion(
    sandbox: Sandbox, name: str, case: str, due: float | None, grace: float, late: str, early: str
) -> None:
    """Check that a Job was deleted at most ``grace`` seconds after ``due``, or else kept."""
    write = _deletion(sandbox, name)
    if write and write.old and not _final(job := encode(write.old)):
        diagnosis = (
            "a Job was deleted before it finished. Keep a Job until it has a Complete or Failed "
            "condition."
        )
        if others := [each["type"] for each in job.get("status", {}).get("conditions", [])]:
            diagnosis += f" It had only {others[0]}, so find the condition by its type."
    elif write and due is None:
        diagnosis = f"a Job was deleted although it has not expired. {early}"
    elif write and due and write.t < due - 0.001:  # Unix times are rounded
        diagnosis = f"a Job was deleted too early. {early}"
    elif write and due and write.t > due + grace:
        diagnosis = f"a Job was deleted too late. {late}"
    elif due and not write:
        diagnosis = f"an expired Job was not deleted. {late}"
    else:
        return
    times = due, write.t if write else None
    expected, actual = ("kept" if t is None else f"deleted at t={t:.1f} s" for t in times)
    raise Mistake(f"{diagnosis}\nCase: {case}\nExpected: {expected}\nActual: {actual}")


def _expect_no_polling(sandbox: Sandbox, polls: Counter[str]) -> None:
    quiet = f"in {END - QUIET} s while no Job changed"
    if (count := sum(request.time > QUIET for request in sandbox.requests)) > 5:
        raise Mistake(
            f"your controller is polling the API server: it sent {count} requests {quiet}. {BUSY}"
        )
    for key, count in polls.most_common(1):
        if count > 2:
            raise Mistake(
                f"your controller is polling: it synced {key} {count} times {quiet}. Requeue a "
                "finished Job once, for its whole remaining time. Other Jobs need no requeue, "
                "because a change triggers a sync."
            )


def _expect_no_orphans(sandbox: Sandbox) -> None:
    jobs = {job["metadata"]["name"] for job in sandbox.read_all("jobs")}
    for pod in sandbox.read_all("pods"):
        if (name := pod["metadata"]["labels"]["app"]) not in jobs:
            raise Mistake(
                f"Job {name} was deleted, but its pod remains. A Job orphans its pods by default, "
                'so set propagationPolicy to "Background", as `client.delete` does.'
            )
