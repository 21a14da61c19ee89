"""A value from NumPy or pandas does what the plain value does."""

import asyncio
import importlib
import inspect
import io
import json
import re
from annotationlib import Format
from contextlib import redirect_stdout
from unittest.mock import patch

import numpy as np
import pandas as pd
import pytest

import kcm_lite as k
from kcm_lite import Cluster, Sandbox, api, client, notebook, reconcile, sim, testing, viz, workload
from kcm_lite.api.apps import Deployment
from kcm_lite.api.core import PodStatus
from kcm_lite.apiserver import Latency
from kcm_lite.client import leaderelection
from kcm_lite.controllers.setup.builtin import ALL_BUILDS
from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.notebook import Plot
from kcm_lite.sim.faults.types import KINDS
from kcm_lite.sim.report.deployments import measure
from kcm_lite.util.values import plain, plain_arguments
from tests.support.simulate import container

WEB = "deployment/web"
SUBPACKAGES = "api apiserver client controllers manager notebook reconcile remote sim testing viz"


def from_numpy(value):
    """Convert every scalar. The narrow types are no subclasses of Python's, and can overflow."""
    if isinstance(value, dict):
        return {from_numpy(key): from_numpy(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return type(value)(map(from_numpy, value))
    convert = {bool: np.bool_, int: np.int32, float: np.float32, str: np.str_}.get(type(value))
    return convert(value) if convert else value


def history_of(cluster):
    cluster.run_for(3)
    return cluster.now, str(cluster.timeline()), json.dumps(cluster.read_all("pods"))


def with_web(cluster):
    cluster.apply(workload("Deployment", "web", replicas=2))
    cluster.run_for(3)
    return cluster


def small_cluster(**options):
    return Cluster(controllers=["deployment", "replicaset"], **options)


def after_rollout():
    cluster = with_web(small_cluster())
    cluster.set_image(WEB, "app:2")
    cluster.wait(WEB)
    return cluster


# ---- each of these takes the function that is tested and its numbers, and returns the result


def built(function, numbers):
    return function(**numbers)


def given(*args, **more):
    return lambda function, numbers: function(*args, **more, **numbers)


def fields(*args, **more):
    def read(function, numbers):
        result = function(*args, **more, **numbers)
        return [getattr(result, name) for name in numbers]

    return read


def as_sent(wrap=lambda obj: obj, **more):
    """Return the JSON that `Cluster.create` sends for a typed object, or for one that has it."""

    def call(function, numbers):
        with small_cluster() as cluster, patch.object(cluster.server, "create") as create:
            cluster.create(wrap(function(**more, **numbers)))
        # The server would reset some of these fields, and so hide an unconverted value.
        return json.dumps(api.to_wire(create.call_args.args[0]))

    return call


def as_cluster(function, numbers):
    with function(controllers=["deployment", "replicaset"], **numbers) as cluster:
        return history_of(with_web(cluster))


def on_cluster(*args, **more):
    def call(function, numbers):
        with after_rollout() as cluster:
            target = cluster.rollout if "Rollout" in function.__qualname__ else cluster
            return repr(function(target, *args, **more, **numbers)), history_of(cluster)

    return call


def on_clock(build):
    """Call a method of what ``build`` returns for a clock, and read the clock when it is idle."""

    def call(function, numbers):
        clock = k.VirtualClock()
        subject, more = build(clock)
        function(subject, **more, **numbers)
        return repr(clock.settle())

    return call


def on_expectations(function, numbers):
    expectations = k.ControllerExpectations(k.VirtualClock())
    expectations.set_expectations("key", 0, 0)
    function(expectations, "key", **numbers)
    return expectations.satisfied_expectations("key")


def on_real_clock(**more):
    def call(function, numbers):
        async def main():
            result = function(k.RealClock(), **more, **numbers)
            return await result if inspect.isawaitable(result) else result.cancelled()

        return asyncio.run(main())

    return call


def in_virtual_time(story):
    def call(function, numbers):
        clock = k.VirtualClock()
        result = clock.run(story(clock, function, numbers))
        clock.close()
        return result, clock.time()

    return call


async def slow_start(clock, function, numbers):
    return await function(fn=lambda: clock.sleep(1), **numbers)


async def workers(clock, function, numbers):
    queue = k.RateLimitingQueue(client.ItemExponentialFailureRateLimiter(1, 2), clock=clock)
    return len(function(queue, clock.sleep, clock=clock, controller="test", **numbers))


async def election(clock, function, numbers):
    transport = k.InMemoryTransport(k.APIServer(clock), clock)
    lock_numbers = numbers if function is k.LeaseLock else {}
    lock = k.LeaseLock(k.Client(transport, clock), clock, "default", "lease", "me", **lock_numbers)
    callbacks = k.LeaderCallbacks(lambda: asyncio.sleep(60), lambda: None)
    config = k.LeaderElectionConfig(lock, callbacks, **({} if lock_numbers else numbers))
    clock.spawn(leaderelection.run(k.new_leader_elector(config, clock)), name="elector")
    await clock.sleep(10)
    return repr(lock.lease)


async def resyncs(clock, function, numbers):
    transport = k.InMemoryTransport(k.APIServer(clock), clock)
    informers = k.SharedInformerFactory(k.Client(transport, clock), clock, resync=1)
    times = []
    informer = informers.informer(api.Namespace)
    function(informer, on_update=lambda *_: times.append(clock.time()), **numbers)
    informers.start()
    await clock.sleep(10)
    assert times
    return times


def in_a_controller(function, numbers):
    async def sync(key):
        times.append(cluster.now)
        raise api.Conflict("try again")

    def build(context):
        loop = reconcile.ControlLoop(context, "test")
        loop.reconciles(api.Namespace)
        function(loop, sync, **numbers)
        return loop.run

    times = []
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(ALL_BUILDS, "test", build)
        with Cluster(controllers=()) as cluster:
            patch.setattr(cluster, "controllers", ["test"])
            cluster.manager.kill()
            cluster.manager.start()
            cluster.run_for(5)
    assert times
    return times


def as_manager_config(function, numbers):
    election = function(**numbers).config.component.generic.leader_election
    return [getattr(election, name) for name in numbers]


def as_replicas(function, numbers):
    with Cluster(controllers=()) as cluster:
        replicas = function(cluster, config=sim.manager_config("--controllers=job"), **numbers)
        cluster.run_for(5)
        return repr(replicas.changes()), cluster.read_all("leases", namespace="kube-system")


def as_scenario(function, numbers):
    return history_of(k.run_scenario(function("demo", **numbers)).cluster)


def as_rate_limiter(function, numbers):
    more = {"clock": k.VirtualClock()} if "qps" in numbers else {}
    limiter = function(**more, **numbers)
    return [limiter.when("key") for _ in range(5)]


def as_server(function, numbers):
    return function(k.VirtualClock(), **numbers).list(api.Namespace)


def as_client(function, numbers):
    with small_cluster() as cluster:
        caller = function(cluster.transport, cluster.clock, agent="test", **numbers)
        for _ in range(5):
            cluster.clock.run(caller.list(api.Namespace))
        return cluster.now


def as_figure(function, numbers):
    with after_rollout() as cluster:
        if function is viz.whole_cluster:
            return repr(function(cluster.trace, **numbers))
        return function(cluster.trace, measure(cluster.trace, "default/web"), **numbers).to_json()


def as_json(*args, **more):
    return lambda function, numbers: json.dumps(function(*args, **more, **numbers).figure)


def printed(call):
    def capture(function, numbers):
        with redirect_stdout(io.StringIO()) as output:
            call(function, numbers)
        return output.getvalue()

    return capture


def as_steps(function, numbers):
    with Sandbox() as sandbox, function(sandbox, **numbers):
        sandbox.start(run, new_config("--leader-elect=false", "--controllers=replicaset"))
        sandbox.apply(workload("ReplicaSet", "web"))
        sandbox.run_for(1.5)


def on_pod_watch(function, numbers):
    with pytest.raises(TimeoutError) as error:
        function(testing.PodWatch(), **numbers)
    return str(error.value)


def as_error(*args, **more):
    """Use the error that the function raises once it has read its numbers."""

    def call(function, numbers):
        with pytest.raises((ValueError, RuntimeError)) as error:
            function(*args, **more, **numbers)
        return str(error.value)

    return call


def fault_calls():
    required = {"callError": {"error": "conflict"}, "latency": {"call": 0.5}}
    required |= {"watchLag": {"seconds": [1, 2.5]}, "podChaos": {"every": {"mean": 2}}}
    for name, kind in KINDS.items():
        numbers = dict.fromkeys(numeric_arguments(kind), 1) | required.get(name, {})
        for omitted in {"after_write", "until"}, {"at", "lasts"}:  # these exclude each other
            kept = {key: value for key, value in numbers.items() if key not in omitted}
            yield kind, lambda function, numbers: repr(function(**numbers)), kept
        if hasattr(kind, "end"):
            yield kind.end, given(sim.DropWatch(lasts=2)), {"now": 1.5}


def numeric_arguments(function):
    try:
        parameters = inspect.signature(
            function, annotation_format=Format.STRING
        ).parameters.values()
    except TypeError, ValueError:  # such as an exception without its own constructor
        return []
    typed = {p.name: str(p.annotation) for p in parameters if not p.name.startswith("_")}
    number = re.compile(r"\b(int|float|Duration|Times|Series|Marks)\b")
    return [name for name, text in typed.items() if number.search(text) and "Callable" not in text]


LINE = {"series": {"ready": [(0, 1), (2.5, 3)]}, "reference": ("desired", 3)}
MARKS = {"marks": [(1, "deleted")]}
DURATIONS = {"lease_duration": 20, "renew_deadline": 10.5, "retry_period": 3}
LIMITS = {"qps": 2.5, "burst": 2}
CLUSTER = {"nodes": 2, "seed": 7, "heartbeat": 5, **LIMITS}
Rollout, Expectations = type(small_cluster().rollout), k.ControllerExpectations

CALLS = [
    (Cluster, as_cluster, {**CLUSTER, "job_duration": 4}),
    (Sandbox, as_cluster, {**CLUSTER, "lag": 0.5}),
    (Cluster.delete, on_cluster(WEB), {"grace_period_seconds": 0}),
    (Cluster.run_for, on_cluster(), {"seconds": 5}),
    (Cluster.run_until, on_cluster(), {"when": 30.1}),
    (Cluster.scale, on_cluster(WEB), {"replicas": 3}),
    (Cluster.settle, on_cluster(), {"until": 30}),
    (Cluster.timeline, on_cluster(), {"start": 3}),
    (Cluster.wait, on_cluster(WEB), {"timeout": 60}),
    (Rollout.history, on_cluster(WEB), {"revision": 1}),
    (Rollout.status, on_cluster(WEB), {"revision": 2}),
    (Rollout.undo, on_cluster(WEB), {"to_revision": 1}),
    (
        sim.Replicas,
        as_replicas,
        {"count": 2, "seed": 3, "ahead": {"kcm-1": 9}, "rate": {"kcm-1": 2}},
    ),
    (sim.manager_config, as_manager_config, DURATIONS),
    (sim.Scenario, as_scenario, {**CLUSTER, "start_at_second": 9, "until": 4}),
    *fault_calls(),
    (testing.assert_converges, on_cluster(), {"within": 60}),
    (testing.assert_eventually, on_cluster(lambda: True), {"within": 5}),
    (testing.assert_never_fewer, on_cluster(WEB), {"least": 2, "start": 3}),
    (testing.assert_never_more, on_cluster(WEB), {"most": 9, "start": 3}),
    (testing.PodWatch.wait, on_pod_watch, {"ready": 2, "seconds": 0.01}),
    (
        testing.assert_fault_tolerant,
        as_error(["operator"], []),
        {"budget": 9, "quiet": 1.5, "timeout": 5, "parallel": 0},
    ),
    (viz.rollout_figure, as_figure, {"start": 3, "end": 9.5}),
    (viz.whole_cluster, as_figure, {"start": 3}),
    (
        Plot.lines,
        as_json(caption=""),
        {**LINE, **MARKS, "stacked": 1, "limits": {"quota": 4}, "shade": (0, 1.5, "outage")},
    ),
    (
        Plot.bars,
        as_json(caption="", labels="ab", colors=["red"], x="", y=""),
        {"series": {"failed": [1, 2.5]}},
    ),
    (
        Plot.timeline,
        as_json(caption="", colors={"ready": "green"}),
        {"spans": [("pod", "ready", 1, 2.5)], **MARKS},
    ),
    (notebook.plot_steps, printed(given(x_title="", y_title="", caption="Done.")), LINE),
    (notebook.check_manager, as_error(run, new_config), {"chapter": 99}),
    (notebook.open_chapter, as_error(), {"number": 1}),
    (notebook.step_through, printed(as_steps), {"start": 1, "desired": 2}),
    (k.VirtualClock, lambda f, n: f(**n)._limit_ns, {"limit_seconds": 60, "limit_steps": 9}),
    (k.VirtualClock.run_for, on_clock(lambda c: (c, {})), {"seconds": 5}),
    (k.VirtualClock.run_until, on_clock(lambda c: (c, {})), {"when": 5}),
    (k.VirtualClock.settle, on_clock(lambda c: (c.sleep(9) and c, {})), {"until": 5}),
    (k.VirtualClock.sleep, on_clock(lambda c: (c, {})), {"seconds": 5}),
    (k.VirtualClock.call_at, on_clock(lambda c: (c, {"callback": int})), {"when": 5}),
    (k.VirtualClock.call_later, on_clock(lambda c: (c, {"callback": int})), {"delay": 5}),
    (k.RealClock.sleep, on_real_clock(), {"seconds": 0.001}),
    (k.RealClock.call_at, on_real_clock(callback=int), {"when": 5}),
    (
        k.DelayingQueue.add_after,
        on_clock(lambda c: (k.DelayingQueue(clock=c), {"item": "key"})),
        {"seconds": 5},
    ),
    (Expectations.expect_creations, on_expectations, {"n": 2}),
    (Expectations.expect_deletions, on_expectations, {"n": 2}),
    (Expectations.set_expectations, on_expectations, {"add": 2, "dele": 1}),
    (Expectations.raise_expectations, on_expectations, {"add": 2, "dele": 1}),
    (Expectations.lower_expectations, on_expectations, {"add": 2, "dele": 1}),
    (k.LeaderElectionConfig, in_virtual_time(election), DURATIONS),
    (k.LeaseLock, in_virtual_time(election), {"timeout": 5}),
    (client.SharedInformer.add_event_handler, in_virtual_time(resyncs), {"resync": 3}),
    (reconcile.ControlLoop.add_workers, in_a_controller, {"count": 2, "max_retries": 3}),
    (k.APIServer, as_server, {"history": 5}),
    (k.Client, as_client, LIMITS),
    (k.start_workers, in_virtual_time(workers), {"n": 2}),
    (
        reconcile.slow_start_batch,
        in_virtual_time(slow_start),
        {"count": 9, "initial_batch_size": 1},
    ),
    (client.BucketRateLimiter, as_rate_limiter, {"qps": 1.5, "burst": 2}),
    (client.ItemExponentialFailureRateLimiter, as_rate_limiter, {"base": 0.5, "maximum": 5}),
    (Latency, lambda f, n: as_cluster(Cluster, {"latency": f(**n)}), {"call": 0.1, "watch": 1}),
    (api.parse_quantity, built, {"value": 0.5}),
    (api.Quantity, lambda f, n: str(f(**n)), {"nanos": 10**9}),
    (
        api.ObjectMeta,
        as_sent(lambda metadata: api.Pod(metadata=metadata)),
        {"generation": 2, "deletion_grace_period_seconds": 5},
    ),
    (
        api.Condition,
        as_sent(lambda condition: api.Pod(status=PodStatus(conditions=(condition,)))),
        {"observed_generation": 2},
    ),
    (api.Event, as_sent(), {"count": 2}),
    (api.ControllerRevision, as_sent(), {"revision": 2}),
    (
        api.PodSpec,
        as_sent(lambda spec: api.Pod(spec=spec)),
        dict.fromkeys(numeric_arguments(api.PodSpec), 5),
    ),
]

# No method of Cluster takes these, so nothing converts their fields.
RECORDS = [
    (sim.Outcome, fields(None, ok=True, found=0), {"t": 2.5}),
    (api.DeleteOptions, fields(), {"grace_period_seconds": 5}),
    (api.Document, fields("file", raw={}), {"index": 1, "line": 2}),
    (api.ObjectList, fields(items=(), resource_version="1"), {"remaining_item_count": 2}),
    (api.StatusError, fields("message"), {"retry_after": 2}),
]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("function", "call", "numbers"), CALLS, ids=[call[0].__qualname__ for call in CALLS]
)
def test_a_numpy_argument_does_what_the_plain_one_does(function, call, numbers):
    expected = call(function, numbers)
    assert call(function, from_numpy(numbers)) == expected
    # Also one at a time, because arithmetic with an int32 can hide a float32's rounding.
    for name, value in numbers.items():
        assert call(function, numbers | {name: from_numpy(value)}) == expected, name


@pytest.mark.parametrize(
    ("record", "read", "numbers"), RECORDS, ids=[each[0].__qualname__ for each in RECORDS]
)
def test_a_record_keeps_the_value_that_it_is_given(record, read, numbers):
    values = from_numpy(numbers)
    assert list(map(type, read(record, values))) == list(map(type, values.values()))


def public_functions():
    modules = [k, *(importlib.import_module(f"kcm_lite.{name}") for name in SUBPACKAGES.split())]
    for value in [Rollout, *(getattr(m, name) for m in modules for name in m.__all__)]:
        if callable(value):
            yield value
        if inspect.isclass(value):
            methods = inspect.getmembers(value, inspect.isroutine)
            yield from (method for name, method in methods if is_documented(name, method))


def is_documented(name, method):
    return not name.startswith("_") and ":meta private:" not in (method.__doc__ or "")


def identity(function):
    if inspect.isclass(function) and issubclass(function, api.StatusError):
        function = function.__init__  # its subclasses inherit it
    return function.__module__, function.__qualname__


def test_every_public_argument_that_takes_a_number_is_among_those_calls():
    tried = {(identity(f), name) for f, _, numbers in CALLS + RECORDS for name in numbers}
    public = {(identity(f), name) for f in public_functions() for name in numeric_arguments(f)}
    assert not public - tried


def story(convert):
    """Use values at some depth of a profile, a manifest, a patch and a fault."""
    overrides = [{"match": {"image": "app:2"}, "neverReady": True}]
    options = {
        "profile": {"readyAfter": 5, "overrides": overrides},
        "node": {"allocatable": {"cpu": 4}, "labels": {"disk": "ssd"}},
        "settings": {"concurrent-deployment-syncs": 2},
        "namespace": "shop",
        "faults": [{"fault": "watchLag", "seconds": [0.1, 0.3]}],
    }
    manifest = workload("Deployment", "web", replicas=2, paused=False)
    manifest = container(manifest, resources={"requests": {"cpu": 0.1}})
    with small_cluster(**convert(options)) as cluster:
        cluster.apply(each for each in [convert(manifest)])
        cluster.inject(convert({"fault": "duplicateEvents", "rate": 0.3}))
        cluster.patch(WEB, convert({"metadata": {"labels": {"a": "b"}}, "spec": {"replicas": 3}}))
        cluster.server.patch(Deployment, "shop", "web", convert({"spec": {"minReadySeconds": 1}}))
        cluster.set_image(WEB, convert({"app": "app:2"}))
        web = cluster.object(WEB)
        cluster.put(k.replace(web, spec=k.replace(web.spec, replicas=convert(4))))
        return history_of(cluster), repr(cluster.read(WEB))


def test_numpy_values_work_at_any_depth():
    assert story(from_numpy) == story(lambda value: value)


def test_a_number_from_our_own_table_goes_back_in():
    with with_web(small_cluster()) as cluster:
        table = k.to_pandas(cluster, WEB)
        cluster.scale(WEB, table["ready"].max() + 1)
        assert cluster.read(WEB)["spec"]["replicas"] == 3
    lines = zip(table["time"], table["ready"], strict=True), table[["time", "ready"]].to_numpy()
    expected = Plot.lines({"ready": table[["time", "ready"]].to_numpy().tolist()}, "")
    assert [Plot.lines({"ready": line}, "") for line in lines] == [expected] * 2
    with pytest.raises(TypeError, match=r'the line "ready" has single values.*to_numpy'):
        Plot.lines({"ready": table}, "")


def test_an_array_of_numbers_gets_a_slider():
    control = viz.Control(np.arange(3))
    assert control.slides and repr(control.options) == repr(viz.Control(range(3)).options)


@pytest.mark.parametrize("missing", [float("nan"), np.float32("nan"), pd.NA], ids=repr)
def test_a_missing_value_is_an_error_that_names_its_place(missing):
    with with_web(small_cluster()) as cluster:
        calls = {
            "replicas": lambda: cluster.scale(WEB, missing),
            "seconds": lambda: cluster.run_for(missing),
            "timeout": lambda: cluster.wait(WEB, timeout=missing),
            "spec.replicas": lambda: cluster.apply(workload("Deployment", "a", replicas=missing)),
            "fault.at": lambda: cluster.inject({"fault": "crashManager", "at": missing}),
            "qps": lambda: Cluster(qps=missing),
            "profile.readyAfter": lambda: Cluster(profile={"readyAfter": missing}),
            "latency.call": lambda: Cluster(latency=Latency(call=missing)),
            "settings.period": lambda: Cluster(settings={"period": missing}),
            "until": lambda: sim.Scenario("demo", until=missing),
        }
        for place, call in calls.items():
            with pytest.raises(ValueError, match=f"{place}: .*NaN"):
                call()


def test_only_what_changes_is_copied():
    manifest = {"metadata": {"name": "a"}, "spec": {"replicas": np.int64(1)}}
    assert plain(manifest)["metadata"] is manifest["metadata"]
    assert type(manifest["spec"]["replicas"]) is np.int64
    manifest["self"] = manifest
    assert plain(manifest) is manifest


def test_no_function_that_converts_its_arguments_warns_at_a_fixed_depth():
    """The decorator adds a frame, so a ``stacklevel`` of 2 would point to its file."""
    decorated = [f for f in map(constructor_or_function, public_functions()) if converts(f)]
    assert testing.assert_fault_tolerant in decorated and Cluster.scale in decorated
    assert not [f for f in decorated if "stacklevel" in inspect.getsource(f)]


def constructor_or_function(value):
    return value.__init__ if inspect.isclass(value) else value


def converts(function):
    return getattr(function, "__code__", None) is plain_arguments(print).__code__
