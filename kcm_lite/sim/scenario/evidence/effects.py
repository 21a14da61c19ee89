"""Fail a scenario whose assertions have passed without one of its actions or faults.

After ``setImage`` of the Deployment ``wbe``, the Deployment ``web`` is as healthy as before, which
proves nothing about the new image. The same goes for an action that is invalid, or that the run
never reaches. Other rejections, such as by a quota, are ordinary results.
"""

from collections.abc import Iterator, Sequence

from kcm_lite.api.core import Pod
from kcm_lite.api.errors import BadRequest, Invalid
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.types import CallError, Fault, Latency, PodChaos
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.manifests.kinds import Unknown, resource_named
from kcm_lite.sim.scenario.evidence.filters import Vocabulary
from kcm_lite.sim.scenario.expect import Expectation, Outcome, check_expect, evaluate
from kcm_lite.sim.scenario.filters import agents
from kcm_lite.sim.scenario.parse import Scenario
from kcm_lite.sim.scenario.steps import Step
from kcm_lite.trace import ApiWrite, Refusal

EFFECT = "effect"
"""The subject of the implicit assertion that an action or a fault has had an effect."""
_TOO_LATE = "start it earlier, increase until, or remove it"


def missing_effects(cluster: Cluster, scenario: Scenario) -> Iterator[Outcome]:
    """Yield a failure for each unreached or mistaken action, and each unfired fault."""
    if scenario.expect and scenario.profile._rules.requires_effects:
        yield from _mistaken_actions(cluster, scenario)
        yield from _unreached_actions(cluster, scenario)
        yield from _unfired_faults(cluster, scenario)


def _failure(where: str, text: str, t: float, reason: str) -> Outcome:
    expectation = Expectation(where, text, "at", t, t, EFFECT, None, bool, bool)
    return Outcome(expectation, False, t, reason)


def _asserts_none(expectation: Expectation) -> bool:
    return expectation.test(0) and not expectation.test(1)


# ---- actions


def _unreached_actions(cluster: Cluster, scenario: Scenario) -> Iterator[Outcome]:
    for step in scenario.actions:
        if step.at > cluster.now and "fault" not in step.args:
            reason = f"the run ended before this action; {_TOO_LATE}"
            yield _failure(step.where, f"{step.do} at {stamp(step.at)}", cluster.now, reason)


def _mistaken_actions(cluster: Cluster, scenario: Scenario) -> Iterator[Outcome]:
    vocabulary = Vocabulary(cluster, ())
    steps = {step.where: step for step in scenario.actions}
    for refusal in cluster.trace.of(Refusal):
        step = steps.get(refusal.where)
        is_mistake = refusal.code in (BadRequest.code, Invalid.code) or refusal._is_unsupported
        mistake = refusal.text if is_mistake else ""
        reason = step and (_unknown_target(vocabulary, step) or mistake)
        if reason and not any(_expects(cluster, each, refusal) for each in scenario.expect):
            remedy = "correct the action, or expect its rejection with a refused assertion"
            text = f"{refusal.action} at {stamp(refusal.t)}"
            yield _failure(refusal.where, text, refusal.t, f"{reason}; {remedy}")


def _unknown_target(vocabulary: Vocabulary, step: Step) -> str:
    """Say if the object, container, node or pod that an action selects has never existed."""
    cluster, args = vocabulary.cluster, step.args
    namespace = args.get("namespace") or cluster.namespace
    for node in [args["node"]] if "node" in args else args.get("nodes", ()):
        if text := vocabulary.unknown_object(("Node", "", cluster.machines.named(node))):
            return text
    if "pick" in args:
        labels = args.get("selector", {})
        pods = (obj.metadata for obj in vocabulary.objects if isinstance(obj, Pod))
        if not any(p.namespace == namespace and labels.items() <= p.labels.items() for p in pods):
            return vocabulary.unknown_labels(labels) or f"no such pod existed in {namespace}"
    if not args.get("name"):
        return ""
    try:
        resource = resource_named(args["kind"], cluster.server.kinds)
    except Unknown:  # its CRD has been deleted
        return ""
    key = resource.kind, namespace * resource.namespaced, args["name"]
    container = args.get("container", "*")
    return vocabulary.unknown_object(key) or vocabulary.unknown_container(key, container)


def _expects(cluster: Cluster, expectation: Expectation, refusal: Refusal) -> bool:
    """Return whether an assertion counts a rejection, without saying that there is none."""
    matches = expectation.subject == "refused" and expectation.look(refusal)
    if expectation._terms.get("writes", {}).get("code") == refusal.code:
        writes = cluster.trace.of(ApiWrite, agent="user", t=refusal.t)
        matches = any(map(expectation.look, writes))
    return matches and refusal.t <= expectation.end and not _asserts_none(expectation)


# ---- faults


def _unfired_faults(cluster: Cluster, scenario: Scenario) -> Iterator[Outcome]:
    written = {f"faults[{i}]": fault for i, fault in enumerate(scenario.faults)}
    written |= {step.where: step.args["fault"] for step in scenario.actions if "fault" in step.args}
    fired = [active.fault for active in cluster.faults.begun if active.fired]
    for where, fault in written.items():
        if fault in fired or _may_not_fire(fault) or _is_ruled_out(fault, scenario.expect):
            continue
        if fault.at > cluster.now:
            reason = f"the run ended before the fault started; {_TOO_LATE}"
        else:
            reason = "the fault affected nothing; correct its keys or its time, or remove it"
            rivals = [w for w, f in written.items() if f in fired and f.fault == fault.fault]
            if rivals:
                reason += (
                    f"; {rivals[0]} is of the same kind and has fired, so it may hide this one"
                )
            if assertion := _assertion_against(cluster, scenario, fault):
                reason += f"; to assert that its request never occurs, add to expect: {assertion}"
        text = f"{fault.fault} at {stamp(fault.at)}"
        yield _failure(where, text, min(fault.at, cluster.now), reason)


def _assertion_against(cluster: Cluster, scenario: Scenario, fault: Fault) -> str:
    """Return an assertion that rules out a fault's requests, if it is valid and holds."""
    if not isinstance(fault, CallError | Latency):
        return ""
    agent = next((name for name, own in agents().items() if own == fault.agent), fault.agent)
    keys = {"resource": fault.resource, "verb": fault.verb, "agent": agent, "since": fault.at}
    raw: dict[str, object] = {"writes": {k: v for k, v in keys.items() if v}, "count": 0}
    if (end := fault.end(fault.at)) is not None and end < cluster.now:
        raw["at"] = end
    valid = check_expect([raw], "", [], namespace=scenario.namespace)
    passed = (o.expectation for o in evaluate(valid, cluster.trace, cluster.now) if o.ok)
    return next((f"{{{each.text}}}" for each in passed), "")


def _may_not_fire(fault: Fault) -> bool:
    """Return whether a fault depends on chance, or on the number of the manager's writes."""
    has_random_times = isinstance(fault, PodChaos) and not isinstance(fault.every, int | float)
    return has_random_times or getattr(fault, "rate", 1) < 1 or fault.after_write is not None


def _is_ruled_out(fault: Fault, expectations: Sequence[Expectation]) -> bool:
    """Return whether an assertion says that a fault's requests, or some of them, never occur."""
    if not hasattr(fault, "resource"):  # it affects no requests
        return False
    keys = "resource", "verb", "agent"
    own = {(key, value) for key in keys if (value := getattr(fault, key, None))}
    for each in expectations:
        if "writes" in each._terms and _asserts_none(each) and each.end >= fault.at:
            terms = {key: value for key, value in each._terms["writes"].items() if key != "since"}
            if "resource" in terms:
                terms["resource"] = terms["resource"][0]  # a fault includes the subresources
            if "agent" in terms:
                terms["agent"] = agents()[terms["agent"]]
            if own <= terms.items() or own >= terms.items():
                return True
    return False
