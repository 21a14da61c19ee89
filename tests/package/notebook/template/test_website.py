"""The Website operator, and the statements of its guide, in a sandbox."""

import asyncio
import base64
import random
import secrets
import textwrap
import threading
from contextlib import closing
from itertools import chain, cycle, repeat
from types import SimpleNamespace

import pytest

from kcm_lite.notebook.downloads import project
from kcm_lite.notebook.package import loading
from kcm_lite.sim import Sandbox
from kcm_lite.workbook.cells import read_cells
from tests.package.mini.workloads import crd
from tests.package.notebook.template.rig import loaded_names
from tests.support import guides
from tests.support.small_chapters import edition, tried_operators
from tests.support.trials import trials

POLICY = {
    "podSelector": {},
    "policyTypes": ["Ingress"],
    "ingress": [{"from": [{"podSelector": {}}]}],
}


@pytest.fixture
def sandbox():
    with closing(Sandbox(controllers=["garbage-collector", "deployment", "replicaset"])) as sandbox:
        yield sandbox


def start(reader, sandbox, kind, sync, *children):
    def build(client, informers):
        controller = reader.Controller(client, informers, kind, sync)
        for child in children:
            reader.watch_children(controller, child)
        return controller

    sandbox.start(reader.run, reader.new_config("--leader-elect=false", known={"own": build}))
    sandbox.run_for(10)


def start_tenancy(reader, sandbox, exact):
    async def sync(controller, key):
        tenancy = controller.cache[key]
        owned = {"name": key, "ownerReferences": [reader.owner_reference(tenancy)]}
        metadata = owned | {"labels": tenancy["spec"]["labels"]}
        await reader.ensure(controller, {"kind": "Namespace", "metadata": metadata})
        policy = {"kind": "NetworkPolicy", "metadata": owned | {"namespace": key}, "spec": POLICY}
        await reader.ensure(controller, policy, exact)

    sandbox.apply(crd("Tenancy", "tenancies", "Cluster"))
    header = {"apiVersion": "example.com/v1", "kind": "Tenancy", "metadata": {"name": "acme"}}
    sandbox.apply(header | {"spec": {"labels": {"tier": "gold", "team": "a"}}})
    start(reader, sandbox, "Tenancy", sync, "Namespace", "NetworkPolicy")
    assert [r.method for r in sandbox.requests if r.method != "GET"] == ["PATCH", "PATCH"]


def test_a_label_that_is_no_longer_desired_is_removed_and_those_of_others_stay(reader, sandbox):
    start_tenancy(reader, sandbox, exact=False)
    sandbox.patch("namespace/acme", {"metadata": {"labels": {"theirs": "yes"}}})
    sandbox.patch("tenancy/acme", {"spec": {"labels": {"tier": None}}})
    sandbox.run_for(10)
    labels = sandbox.read("namespace/acme")["metadata"]["labels"]
    assert labels.keys() == {"team", "theirs", "kubernetes.io/metadata.name", *reader.MANAGED_BY}


@pytest.mark.parametrize("exact", [False, True])
@pytest.mark.parametrize(
    ("edit", "only_adds"),
    [
        ({"ingress": [{"from": [{"ipBlock": {"cidr": "0.0.0.0/0"}}]}]}, False),
        ({"ingress": [{"from": [{"namespaceSelector": {}}]}]}, False),
        ({"podSelector": {"matchLabels": {"no": "pod"}}}, False),
        ({"egress": [{}]}, True),
    ],
)
def test_an_edit_is_undone_unless_it_only_adds_a_field(reader, sandbox, edit, only_adds, exact):
    start_tenancy(reader, sandbox, exact)
    sandbox.patch("networkpolicy/acme", {"spec": edit}, namespace="acme")
    sandbox.run_for(10)
    is_undone = sandbox.read("networkpolicy/acme", namespace="acme")["spec"] == POLICY
    assert is_undone == (exact or not only_adds)


@pytest.mark.slow
def test_someone_elses_deployment_is_left_alone_and_the_website_is_not_ready(reader, sandbox):
    sandbox.ensure_namespace("my-operator")
    sandbox.apply(reader.CRD)
    sandbox.apply(reader.EXAMPLE)
    theirs = reader.new_deployment(sandbox.read("website/blog"))
    sandbox.apply(theirs | {"apiVersion": "apps/v1", "metadata": {"name": "blog"}})
    sandbox.start(reader.run, reader.operator_config()).run_for(30)
    assert sandbox.read("deployment/blog")["metadata"]["generation"] == 1
    assert reader.condition(sandbox.read("website/blog"), "Ready")["status"] == "False"
    assert "already exists, and is not ours" in sandbox.log[-1][2]
    sandbox.run_for(1500)
    sandbox.delete("deployment/blog")
    sandbox.run_for(35)
    assert ready(reader, sandbox)["status"] == "True"


def test_a_deleted_record_is_published_again(reader, sandbox):
    sandbox.ensure_namespace("my-operator")
    sandbox.apply(reader.CRD)
    sandbox.apply(reader.EXAMPLE.replace("blog", "www.blog"))
    sandbox.start(reader.run, reader.operator_config()).run_for(30)
    sandbox.delete("configmap/default.www.blog", namespace="my-operator")
    sandbox.run_for(1)
    assert sandbox.read("configmap/default.www.blog", namespace="my-operator")


def test_the_recipes_of_the_guide(reader, sandbox):
    blocks = guides.blocks(project.TEMPLATE / "TOOLKIT.md.txt")
    function, shared, *_ = (text for language, text in blocks if language == "python")
    body = f"await ensure_password(controller, website)\n{reader.with_names(shared)}"
    exec(function, names := vars(reader) | {"base64": base64, "secrets": secrets})
    header = "async def sync(controller, key):\n    website = controller.cache[key]\n"
    exec(header + textwrap.indent(body, "    "), names)
    sandbox.apply(reader.CRD)
    sandbox.apply(reader.EXAMPLE)
    metadata = {"namespace": "my-operator", "name": "shared"}
    sandbox.apply(
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"a": "b"}}
    )
    start(reader, sandbox, "Website", names["sync"], "Secret")
    password = sandbox.read("secret/blog")["data"]
    sandbox.inject({"fault": "crashManager"})
    sandbox.run_for(10)
    assert sandbox.read("secret/blog")["data"] == password
    shared = sandbox.read("configmap/shared", namespace="my-operator")["data"]
    assert sorted(shared.values()) == ["b", "default/blog"]


def ready(reader, sandbox):
    return reader.condition(sandbox.read("website/blog"), "Ready")


def start_blog(reader, sandbox):
    sandbox.ensure_namespace(reader.NAMESPACE)
    sandbox.apply(reader.CRD)
    sandbox.apply(reader.EXAMPLE)
    sandbox.start(reader.run, reader.operator_config()).run_for(30)


def test_scaling_after_a_restart_adds_one_pod(reader, sandbox):
    start_blog(reader, sandbox)
    sandbox.rollout.restart("deployment/blog")
    sandbox.run_for(30)
    sandbox.patch("website/blog", {"spec": {"replicas": 3}})
    sandbox.run_for(30)
    assert sandbox.created("pods") == 2 + 2 + 1


def test_a_restarted_operator_writes_only_its_lease(reader, sandbox):
    start_blog(reader, sandbox)
    sandbox.inject({"fault": "crashManager"})
    sandbox.run_for(60)
    writes = [r.path for r in sandbox.requests if r.identity == "manager-2" and r.method != "GET"]
    assert writes and all("/leases/" in path for path in writes)


def test_someone_elses_record_survives_the_website(reader, sandbox):
    metadata = {"namespace": "my-operator", "name": "default.blog"}
    sandbox.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})
    start_blog(reader, sandbox)
    assert ready(reader, sandbox)["reason"] == "AlreadyExists"
    sandbox.delete("website/blog")
    sandbox.run_for(10)
    assert not sandbox.read_all("websites")
    assert "data" not in sandbox.read("configmap/default.blog", namespace="my-operator")


def test_a_rejection_is_reported_once_and_cleared(reader, sandbox):
    start_blog(reader, sandbox)
    sandbox.patch("website/blog", {"spec": {"pages": {"docs/a.html": "x"}}})
    sandbox.run_for(300)
    (event,) = [e for e in sandbox.read_all("events") if e["involvedObject"]["kind"] == "Website"]
    failed = ready(reader, sandbox)
    assert event["reason"] == failed["reason"] == "Invalid"
    sandbox.scale("deployment/blog", 1)
    sandbox.run_for(60)
    assert sandbox.read("website/blog")["status"]["readyReplicas"] == 1  # true, but not repaired
    assert sum("/events" in request.path for request in sandbox.requests) == 1
    sandbox.patch("website/blog", {"spec": {"pages": {"docs/a.html": None}}})
    sandbox.run_for(10)
    assert ready(reader, sandbox)["status"] == "True"
    assert ready(reader, sandbox)["lastTransitionTime"] > failed["lastTransitionTime"]


def test_a_condition_keeps_its_time_and_the_conditions_of_others(reader):
    old = [{"type": "Ready", "status": "False", "lastTransitionTime": "then"}, {"type": "Other"}]
    obj = {"metadata": {"generation": 3}, "status": {"conditions": old}}
    added = {"reason": "Why", "message": "text", "observedGeneration": 3}
    assert reader.with_condition(None, obj, "Ready", False, "Why", "text") == [
        old[0] | added,
        old[1],
    ]


def test_pods_that_a_quota_rejects_are_reported(reader, sandbox):
    quota = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "pods"}}
    sandbox.apply(quota | {"spec": {"hard": {"pods": "1"}}})
    start_blog(reader, sandbox)
    assert "exceeded quota" in ready(reader, sandbox)["message"]


@pytest.mark.parametrize(
    ("old", "new", "logged"),
    [
        ("subresources: {status: {}}", "", "could not find the requested resource"),
        (", x-kubernetes-preserve-unknown-fields: true", "", "unknown field"),
    ],
)
def test_a_mistake_in_the_crd_is_logged(reader, sandbox, monkeypatch, old, new, logged):
    monkeypatch.setattr(reader, "CRD", reader.CRD.replace(old, new))
    start_blog(reader, sandbox)
    assert logged in "".join(text for *_, text in sandbox.log[-3:])


def test_syncs_that_never_return_do_not_stop_other_keys(reader, sandbox, monkeypatch):
    async def sync(controller, key):
        if key != "default/blog":
            await asyncio.Event().wait()
        served.append(sandbox.now)

    served = []
    monkeypatch.setitem(
        reader.OPERATOR_CONTROLLERS,
        "website",
        lambda *parts: reader.Controller(*parts, "Website", sync),
    )
    sandbox.apply(reader.CRD)
    for number in range(10):
        sandbox.apply(reader.EXAMPLE.replace("blog", f"a{number}"))
    start_blog(reader, sandbox)
    sandbox.run_until(61)
    assert served == [pytest.approx(60, abs=1)]
    assert sum("cancelled after 60 s" in text for *_, text in sandbox.log) == 10


def test_a_thread_outlives_its_cancelled_sync(reader, monkeypatch):
    monkeypatch.setitem(reader.supervised.__globals__, "SYNC_TIMEOUT", 0)
    started, released, finished = (threading.Event() for _ in range(3))

    def call_sdk():
        started.set()
        released.wait(60)
        finished.set()

    async def sync(controller, key):
        call = asyncio.get_running_loop().run_in_executor(None, call_sdk)
        started.wait()
        await call

    async def story():
        build = reader.supervised(lambda *given: reader.Controller(*given, "Website", sync))
        controller = build(reader.Client(SimpleNamespace(now=None)), {"Website": reader.Informer()})
        with pytest.raises(TimeoutError, match="cancelled after"):
            await controller.sync(controller, "default/blog")
        assert not finished.is_set()
        released.set()
        assert finished.wait(60)

    asyncio.run(story())


def test_a_message_that_differs_each_time_does_not_bypass_the_backoff(reader, sandbox):
    async def sync(controller, key):
        async with reader.reporting(controller, controller.cache[key], reader.website_status):
            raise reader.APIError({"reason": "Forbidden", "message": f"request {sandbox.now}"})

    sandbox.apply(reader.CRD)
    sandbox.apply(reader.EXAMPLE)
    start(reader, sandbox, "Website", sync, "Deployment")
    before, first = len(sandbox.requests), ready(reader, sandbox)["message"]
    sandbox.run_for(600)
    assert len(sandbox.requests) - before < 20 and ready(reader, sandbox)["message"] != first


def start_failing(reader, sandbox, next_failure):
    """Sync with an error for each reason that the function returns, or with none for None."""

    async def sync(controller, key):
        async with reader.reporting(controller, controller.cache[key], reader.website_status):
            reason = next_failure()
            if reason == "SyncFailed":
                raise ConnectionError
            if reason:
                raise reader.APIError({"reason": reason, "message": "no"})

    sandbox.apply(reader.CRD)
    sandbox.apply(reader.EXAMPLE)
    start(reader, sandbox, "Website", sync, "Deployment")


def status_writes(sandbox):
    return sum(request.path.endswith("/status") for request in sandbox.requests)


@pytest.mark.parametrize(
    "reasons",
    [
        ["SyncFailed", "Forbidden"],
        ["SyncFailed", "Forbidden", "Invalid"],
        ["Forbidden", "Conflict", "Invalid"],
        [f"Reason{number}" for number in range(100)],
    ],
    ids=["two", "three", "conflict", "always new"],
)
def test_no_sequence_of_errors_bypasses_the_backoff(reader, sandbox, reasons):
    start_failing(reader, sandbox, cycle(reasons).__next__)
    assert status_writes(sandbox) <= 3
    sandbox.run_for(600)
    assert status_writes(sandbox) <= 10


@pytest.mark.parametrize("reasons", [["Forbidden", None], ["Forbidden", "Invalid", None]])
def test_errors_between_successes_do_not_cause_a_hot_loop(reader, sandbox, reasons):
    start_failing(reader, sandbox, cycle(reasons).__next__)
    assert status_writes(sandbox) <= 6


def test_a_new_reason_does_not_wait_for_a_long_backoff(reader, sandbox):
    def fail_for(new_reason):
        nonlocal reason
        reason = new_reason
        sandbox.patch("website/blog", {"metadata": {"labels": {"sync": reason}}})
        sandbox.run_for(1)

    reason = "Forbidden"
    start_failing(reader, sandbox, lambda: reason)
    sandbox.run_for(600)
    fail_for("Invalid")
    assert ready(reader, sandbox)["reason"] == "Invalid"
    fail_for("AlreadyExists")
    sandbox.run_for(5)
    assert ready(reader, sandbox)["reason"] == "AlreadyExists"
    assert sandbox.created("events") == 3


class FailingOperator:
    """A supervised operator whose syncs fail with the next of `reasons`, after some seconds."""

    def __init__(self, reader, sandbox, reasons, seconds=0):
        self.reasons, self.seconds, self.syncs = reasons, seconds, 0

        async def sync(controller, key):
            async with reader.reporting(controller, controller.cache[key], reader.website_status):
                self.syncs += 1
                await asyncio.sleep(seconds)
                raise reader.APIError({"reason": next(self.reasons), "message": "no"})

        def build(client, informers):
            controller = reader.Controller(client, informers, "Website", sync)
            reader.watch_children(controller, "Deployment")
            return controller

        sandbox.apply(reader.CRD)
        sandbox.apply(reader.EXAMPLE)
        known = {"own": reader.supervised(build)}
        sandbox.start(reader.run, reader.new_config("--leader-elect=false", known=known))


EDITS = {
    "spec": {"spec": {"replicas": 7}},
    "label": {"metadata": {"labels": {"edited": "yes"}}},
}


@pytest.mark.parametrize("edit", EDITS)
@pytest.mark.parametrize("transient", [1, 2, 3])
def test_a_reason_that_follows_transient_ones_is_reported_in_five_seconds(
    reader, sandbox, edit, transient
):
    def reasons():
        yield from ["InternalError", "Timeout", "ServiceUnavailable"][:transient]
        first_seen.append(sandbox.now)
        yield from repeat("Invalid")

    first_seen = []
    operator = FailingOperator(reader, sandbox, repeat("Forbidden"))
    sandbox.run_for(600)
    operator.reasons = reasons()
    sandbox.patch("website/blog", EDITS[edit])
    sandbox.run_for(6)
    sandbox.run_until(max(sandbox.now, first_seen[0] + 5.5))
    assert ready(reader, sandbox)["reason"] == "Invalid"


def test_a_retry_that_comes_too_soon_does_not_postpone_the_report(reader, sandbox):
    operator = FailingOperator(reader, sandbox, repeat("Forbidden"))
    sandbox.run_for(600)
    before = operator.syncs
    while operator.syncs == before:
        sandbox.run_for(0.5)
    sandbox.run_for(reader.MAX_BACKOFF - 4)  # the next retry is now under four seconds away
    operator.reasons = chain(["InternalError"], repeat("Invalid"))
    sandbox.patch("website/blog", EDITS["spec"])
    sandbox.run_for(5.5)
    assert ready(reader, sandbox)["reason"] == "Invalid"


def random_reasons(rng):
    """Yield runs of errors, from a few reasons or from ever new ones."""
    names = [f"Reason{number}" for number in range(rng.choice([2, 3, 1000]))]
    names += ["Conflict"] * rng.randrange(2)
    lengths = rng.choice([[1], [1], [1, 2], [1, 1, 1, 1, 1, 1, 8]])
    while True:
        yield from [rng.choice(names)] * rng.choice(lengths)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(trials(12, full=200)))
def test_random_errors_keep_the_backoff_and_a_later_reason_is_still_prompt(reader, sandbox, seed):
    rng = random.Random(seed)
    operator = FailingOperator(reader, sandbox, random_reasons(rng), rng.choice([0, 0, 6]))
    sandbox.run_for(300)
    writes, syncs = status_writes(sandbox), operator.syncs
    retries = 60
    sandbox.run_for(retries * reader.MAX_BACKOFF)
    # Each retry can write the status, and that write triggers one more sync.
    assert status_writes(sandbox) - writes <= retries + reader.PROMPT_REPORTS
    assert operator.syncs - syncs <= 2 * (retries + reader.PROMPT_REPORTS)

    operator.reasons = repeat("Forbidden")
    sandbox.run_for(60 + rng.random() * 30)
    operator.reasons = chain(["InternalError"], repeat("Invalid"))
    sandbox.patch("website/blog", EDITS["spec"])
    # The edit can arrive during a sync, or while the watch is reconnecting.
    sandbox.run_for(7 + 3 * operator.seconds)
    assert ready(reader, sandbox)["reason"] == "Invalid"


def test_the_failures_of_deleted_objects_are_forgotten(reader):
    controller = reader.Controller(None, {"Website": reader.Informer()}, "Website", None)
    for number in range(3000):
        reader.streaks_of(controller)[f"default/{number}"] = reader.Streak()
    assert len(reader.streaks_of(controller)) <= 1001


def test_a_periodic_sync_does_not_keep_an_outdated_message(reader, sandbox):
    async def sync(controller, key):
        controller.queue.add_after(key, 300)
        async with reader.reporting(controller, controller.cache[key], reader.website_status):
            raise reader.APIError({"reason": "AlreadyExists", "message": in_the_way})

    in_the_way = "a Secret"
    sandbox.apply(reader.CRD)
    sandbox.apply(reader.EXAMPLE)
    start(reader, sandbox, "Website", sync, "Deployment")
    assert ready(reader, sandbox)["message"] == "a Secret"
    in_the_way = "a Service"
    sandbox.run_for(100)
    assert ready(reader, sandbox)["message"] == "a Service"


def test_another_error_is_reported_without_its_text(reader, sandbox, monkeypatch):
    def fail(website):
        raise ConnectionError("https://user:do-not-show@example.com")

    start_blog(reader, sandbox)
    with monkeypatch.context() as patch:
        patch.setitem(reader.sync_children.__globals__, "new_config_map", fail)
        sandbox.delete("configmap/blog")
        sandbox.run_for(10)
    assert ready(reader, sandbox)["message"] == "ConnectionError; see the operator's log"
    assert ready(reader, sandbox)["status"] == "False"
    sandbox.run_for(30)
    assert ready(reader, sandbox)["status"] == "True"


def test_ready_is_never_true_for_a_spec_that_has_not_rolled_out(reader):
    with closing(Sandbox(controllers=["deployment", "replicaset"], lag=1)) as sandbox:
        start_blog(reader, sandbox)
        sandbox.patch("website/blog", {"spec": {"image": "nginx:1.28"}})
        while ready(reader, sandbox)["observedGeneration"] == 1:
            sandbox.run_for(0.01)
        assert ready(reader, sandbox)["reason"] == "RollingOut"


def test_a_paused_deployment_that_has_rolled_out_is_ready(reader, sandbox):
    start_blog(reader, sandbox)
    sandbox.rollout.pause("deployment/blog")
    sandbox.run_for(10)
    assert ready(reader, sandbox)["status"] == "True"


def test_a_selector_is_not_added_to_an_informer_that_is_in_use(reader):
    with pytest.raises(ValueError, match="call cache_only first"):
        reader.cache_only({"Secret": reader.Informer()}, "Secret", {"a": "b"})


def test_the_lease_and_the_records_follow_the_pods_namespace(sandbox, monkeypatch):
    monkeypatch.setenv("OPERATOR_NAMESPACE", "moved")
    with loading.loaded(read_cells()):
        start_blog(loaded_names(), sandbox)
    assert sandbox.read("lease/my-operator", namespace="moved")
    assert sandbox.read("configmap/default.blog", namespace="moved")


@pytest.mark.parametrize("release", tried_operators())
def test_a_released_controller_works_on_the_toolkit(sandbox, release):
    """The upgrade guide tells readers to copy theirs. The first one calls `is_up_to_date`."""
    cells = [cell for cell in read_cells() if cell.module != "website"]
    cells += [cell for cell in edition(release).cells if cell.module == "website"]
    with loading.loaded(cells):
        reader = loaded_names()

        def build(client, informers):
            for kind in ("ConfigMap", "Deployment"):
                reader.cache_only(informers, kind, reader.MANAGED_BY)
            return reader.new_website_controller(client, informers)

        reader.OPERATOR_CONTROLLERS["website"] = build
        start_blog(reader, sandbox)
    assert ready(reader, sandbox)["status"] == "True"
