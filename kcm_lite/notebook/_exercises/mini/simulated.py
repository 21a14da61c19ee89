"""Exercises that run the reader's code against the simulated API server."""

from collections.abc import Iterator
from random import Random
from typing import Any

from kcm_lite.api._codec.serial import encode
from kcm_lite.mini import client
from kcm_lite.mini.leaderelection import LEASE
from kcm_lite.mini.objects import Object, changed, condition, is_terminating, key_of, parse_time
from kcm_lite.notebook._chapters.workloads import workload
from kcm_lite.notebook._exercises import (
    Answer,
    Mistake,
)
from kcm_lite.notebook._exercises.mini.objects import NAMES
from kcm_lite.notebook._exercises.mini.rig import FLAGS, guarded, lookup, new_sandbox, simulated
from kcm_lite.sim import Sandbox
from kcm_lite.trace import ApiWrite


async def _release(
    connection: Any, release: Answer, me: str, holder: str | None, rival: str
) -> None:
    """Let the reader release a Lease. A rival takes it over right after the first request."""
    connection.identity, key = me, key_of({"metadata": LEASE})
    admin, own = client.Client(connection), lookup("Client")(connection)
    before: Object = {}
    if holder is not None:
        spec = {"holderIdentity": holder, "leaseDurationSeconds": 15}
        before = await admin.create("Lease", {"metadata": LEASE, "spec": spec})
    send, pending = own.send, [rival] if rival else []

    async def send_and_take_over(*args: Any, **kwargs: Any) -> Any:
        response = await send(*args, **kwargs)
        if pending:
            lease = await admin.get("Lease", key)
            await admin.update(changed(lease, "spec", holderIdentity=pending.pop()))
        return response

    own.send = send_and_take_over
    try:
        await release(own)
    except lookup("APIError") as error:
        if holder is None and error.reason == "NotFound":
            raise Mistake('a missing Lease is not an error. Use `ignoring("NotFound")`.') from None
        if not (rival and error.reason == "Conflict"):
            raise
    after = (await client.list_all(admin, "Lease"))[0].get(key, {})
    actual = after["spec"].get("holderIdentity", "") if after else None
    expected = rival or ("" if holder == me else holder)
    if before and not after:
        diagnosis = "do not delete the Lease; update it."
    elif holder != me and after.get("spec") != before.get("spec"):
        diagnosis = "write the Lease only if `client.connection.identity` holds it."
    elif rival and actual != rival:
        diagnosis = (
            f"{rival} took over after your read, and you overwrote its Lease. Update the object "
            "that you read, so that its resourceVersion causes a Conflict."
        )
    elif actual != expected:
        diagnosis = 'set spec.holderIdentity to "", and `await client.update(...)`.'
    else:
        return
    was, should, got = (
        "no Lease" if h is None else f"holder {h!r}" for h in (holder, expected, actual)
    )
    raise Mistake(f"{diagnosis}\nCase: identity {me!r}, {was}\nExpected: {should}\nActual: {got}")


@simulated("your function releases its own Lease, and leaves any other holder's Lease alone.")
def check_release_lease(release: Answer) -> None:
    """Try a Lease that is ours, another manager's, free, missing, or taken over in a race."""
    for number in Random(0).sample(range(1, 100), 3):
        me, other = f"manager-{number}", f"manager-{number}0"
        for holder, rival in (me, ""), (other, ""), ("", ""), (None, ""), (me, other):
            with new_sandbox(controllers=[], nodes=1) as sandbox:
                sandbox.call(_release, release, me, holder, rival)


@simulated("the right pods exist after every change, and no others were created, at any lag.")
def check_named_pods(sync: Answer) -> None:
    """Scale a ReplicaSet up and down, and delete its pods, with several watch lags."""
    random = Random(0)
    for name, lag, peak in zip(random.sample(NAMES, 3), (0.002, 0.3, 2), (4, 12, 7), strict=True):
        with new_sandbox(lag=lag, namespace=random.choice(["default", "shop"])) as sandbox:
            _start_named(sandbox, sync)
            story, previous = f"ReplicaSet {name}, watch lag {lag} s", 0
            for replicas in random.randint(1, 2), peak, peak, random.randint(2, 3), 0:
                sandbox.apply(workload("ReplicaSet", name, replicas=replicas))
                story += f"; scale to {replicas}" if replicas != previous else ""
                sandbox.run_for(0.001)  # so that the new replica count is observed first
                if replicas <= previous:  # after scaling down, the controller finds it gone
                    victim = f"{name}-{previous - 1 if replicas < previous else peak // 2}"
                    sandbox.delete(
                        f"pod/{victim}", grace_period_seconds=0 if replicas < peak else 5
                    )
                    story += f"; a user deletes {victim}"
                _expect_pods(sandbox, [f"{name}-{i}" for i in range(replicas)], story)
                previous = replicas
            sandbox.delete(f"rs/{name}")
            _expect_pods(sandbox, [], f"{story}; a user deletes the ReplicaSet")


def _start_named(sandbox: Sandbox, sync: Answer) -> None:
    async def checked(controller: Any, key: str) -> None:
        try:
            if len(controller.informers["Pod"].cache) < 30:  # stop a runaway controller
                await sync(controller, key)
        except lookup("APIError") as error:
            if error.reason not in ("AlreadyExists", "NotFound"):
                raise
            advice = f'A stale cache makes this routine, so use `ignoring("{error.reason}")`.'
            raise Mistake(f"your sync let an error escape: {error}. {advice}") from None

    def build(client: Any, informers: Any) -> Any:
        built = lookup("Controller")(client, informers, "ReplicaSet", guarded(checked, 500))
        lookup("watch_children")(built, "Pod")
        return built

    sandbox.start(lookup("run"), lookup("new_config")(*FLAGS, known={"replicaset": build}))


def _expect_pods(sandbox: Sandbox, expected: list[str], story: str) -> None:
    start, logged = sandbox.now, len(sandbox.log)
    try:
        sandbox.run_for(20)
    except Mistake as mistake:
        raise Mistake(f"{mistake}\nCase: {story}") from None
    writes = sandbox.trace.of(ApiWrite, resource="pods", subresource="", agent="manager-1")
    done = [(write.verb, write.name) for write in writes if write.code < 300 and write.t > start]
    pods = [pod for pod in sandbox.read_all("pods") if not is_terminating(pod)]
    actual = sorted((pod["metadata"]["name"] for pod in pods), key=lambda n: (len(n), n))
    if stray := [name for verb, name in done if verb == "create" and name not in expected]:
        diagnosis = f"your sync created {stray[0]}. Set metadata.name to NAME-0, NAME-1 and so on."
    elif lost := [name for verb, name in done if verb == "delete" and name in expected]:
        diagnosis = f"your sync deleted {lost[0]}, which is desired. Choose the surplus by name."
    elif not all(pod["metadata"].get("ownerReferences") for pod in pods):
        diagnosis = "the pods have no owner reference. Build them with `new_pod`."
    elif set(expected) - set(actual):
        diagnosis = "pods are missing. Create a pod for each desired name that is not in the cache."
    elif actual != expected:
        diagnosis = "surplus pods remain. Delete each pod whose name is not desired."
    else:
        return
    lines = [diagnosis, f"Case: {story}", f"Expected: {expected}", f"Actual: {actual[:15]}"]
    failures = [f"Log: {text}" for *_, text in sandbox.log[logged:] if "failed" in text]
    raise Mistake("\n".join(lines + failures[:1]))


TTL = "ttl-after-finished"
CHANGE, CRASH, RESTART, QUIET, END = 25, 60, 70, 120, 420  # seconds


def _ttl_jobs(random: Random) -> Iterator[tuple[str, int | None, int | None, str]]:
    """Yield each Job's script, its TTL before and after `CHANGE`, and the rule that it tests."""
    short, long = random.randint(22, 30), random.randint(85, 100)
    done, failed = f"sleep {random.randint(5, 9)}", f"sleep {random.randint(5, 9)}; exit 1"
    yield done, None, None, "Keep a Job that has no TTL."
    yield "sleep 9999", 0, 0, "Keep a Job until it has a Complete or Failed condition."
    timer = (
        "Count from the condition's lastTransitionTime to `client.now()`, and requeue with "
        "`queue.add_after`."
    )
    yield done, short, short, timer
    yield done, 0, 0, "A TTL of 0 means immediately, so test the TTL with `is None`."
    yield failed, short, short, "A Job with a Failed condition has also finished."
    restart = "A restart loses all state, so compute the expiry from lastTransitionTime."
    for ttl in (CRASH - 4, long, 9999, 9999):
        yield done, ttl, ttl, restart
    reread = "The TTL can change, so compute the expiry from the cached Job in every sync."
    for before, after in (
        (short, short + 15),
        (long, short),
        (long, 1),
        (None, short),
        (short, None),
    ):
        yield done, before, after, reread


@simulated("your controller deletes each finished Job on time, even after a crash or a new TTL.")
def check_ttl_controller(run: Answer) -> None:
    """Run only the reader's new controller, beside the full Job controller."""
    known = lookup("CONTROLLERS")
    entry = "ttl" if "ttl" in known and TTL not in known else TTL  # its name in older notebooks
    if entry not in known:
        raise Mistake(f'CONTROLLERS has no "{TTL}" entry. Register your builder under that name.')

    def build(client: Any, informers: Any) -> Any:
        built = known[entry](client, informers)
        if not isinstance(built, lookup("Controller")):
            raise Mistake(f'CONTROLLERS["{entry}"] must be a function that returns a Controller.')
        sync = guarded(built.sync, 100)

        async def timed(controller: Any, key: str) -> None:
            start = client.now()
            await sync(controller, key)
            if client.now() > start + 5:
                raise Mistake("your sync sleeps, which blocks a worker. Use `queue.add_after`.")

        built.sync = timed
        return built

    random = Random(0)
    for lag in (0.002, 0.3):
        jobs = {f"{random.choice(NAMES)}-{i}": job for i, job in enumerate(_ttl_jobs(random))}
        with new_sandbox(lag=lag, controllers=["garbage-collector", "job"]) as sandbox:
            sandbox.start(run, lookup("new_config")(*FLAGS, known={"ttl": build}))
            for name, (script, ttl, *_) in jobs.items():
                spec: Object = {} if ttl is None else {"ttlSecondsAfterFinished": ttl}
                sandbox.apply(workload("Job", name, command=script, backoffLimit=0, **spec))
            sandbox.run_until(CHANGE)
            for name in (job["metadata"]["name"] for job in sandbox.read_all("jobs")):
                sandbox.patch(f"job/{name}", {"spec": {"ttlSecondsAfterFinished": jobs[name][2]}})
            sandbox.run_until(CRASH)
            sandbox.manager.kill()
            sandbox.run_until(RESTART)
            sandbox.manager.start()
            sandbox.run_until(END)
            for name, job in jobs.items():
                _expect_deletion(sandbox, name, *job[1:])
            if (count := sum(request.time > QUIET for request in sandbox.requests)) > 5:
                raise Mistake(
                    f"your controller is polling the API server: it sent {count} requests in "
                    f"{END - QUIET} s while no Job changed. Read Jobs from the informer cache."
                )


def _ttl(seconds: int | None) -> str:
    return "no TTL" if seconds is None else f"a TTL of {seconds} s"


def _expect_deletion(
    sandbox: Sandbox, name: str, before: int | None, ttl: int | None, rule: str
) -> None:
    writes = [w for w in sandbox.trace.of(ApiWrite, resource="jobs", name=name) if w.code < 300]
    deleted = next((write.t for write in writes if write.verb == "delete"), None)
    job = encode([write.new for write in writes if write.new][-1])
    case, due = f"Job {name} with {_ttl(before)}", None
    if final := condition(job, "Complete") or condition(job, "Failed"):
        finished = parse_time(final["lastTransitionTime"]) - sandbox.clock.now().timestamp() + END
        case += f"; {final['type']} at t={finished:.1f} s"
        due = finished + ttl if ttl is not None and ttl < END else None
    else:
        case += "; not finished"
    if ttl != before:
        case += f"; {_ttl(ttl)} from t={CHANGE} s"
        due = due and max(due, CHANGE)
    if due and due > CRASH:
        case += f"; the manager is down from t={CRASH} s to t={RESTART} s"
        due = max(due, RESTART)
    if deleted is not None and (due is None or deleted < due):
        problem = "too early" if due else "although it has not expired"
    elif due and (deleted is None or deleted > due + 2.5):
        problem = "too late" if deleted else ""
    else:
        return
    verdict = f"a Job was deleted {problem}." if problem else "an expired Job was not deleted."
    expected, actual = ("kept" if t is None else f"deleted at t={t:.1f} s" for t in (due, deleted))
    raise Mistake(f"{verdict} {rule}\nCase: {case}\nExpected: {expected}\nActual: {actual}")
