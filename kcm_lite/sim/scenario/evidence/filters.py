"""Check that each word in an assertion's filter means something in the run.

``pods: {labels: {app: wbe}}`` counts 0 whatever happens, because the run has no such label. Every
*name* in a filter must therefore have existed, or be one that a workload would give to a pod.
A *reason* is different, because asserting that it never occurs is ordinary. It is reported only if
the run has one that is spelled almost the same.
"""

import re
from collections.abc import Collection, Iterator, Mapping
from functools import cached_property
from typing import Any

from kcm_lite.api.apps import Deployment, StatefulSet
from kcm_lite.api.batch import COMPLETION_INDEX, CronJob, Job
from kcm_lite.api.core import Node, Pod
from kcm_lite.api.meta import Object, controller_of
from kcm_lite.api.objects.paths import value_at
from kcm_lite.controllers.setup.builtin import ALL_BUILDS
from kcm_lite.controllers.statefulset.identity import POD_INDEX_LABEL, POD_NAME_LABEL, ordinals
from kcm_lite.sim.actions.newpods import pod_template
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.check import nearest
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.manifests.workloadkinds import REPLICA_CONTROLLERS
from kcm_lite.sim.report.history import accepted_writes
from kcm_lite.sim.scenario.evidence.fields import ReadyPods
from kcm_lite.sim.scenario.filters import Key, agents
from kcm_lite.trace import ApiWrite, Refusal, SyncEnd
from kcm_lite.util.spelling import misspelling_of

SUBRESOURCES = ("status", "scale", "binding", "eviction", "finalize", "approval", "token", "resize")
EVENT_TYPES = ("Normal", "Warning")


class Vocabulary:
    """The names and words of a run. Each list is collected when a filter first needs it.

    Args:
        actions: The names of the scenario's actions that were performed.
    """

    def __init__(self, cluster: Cluster, actions: Collection[str]) -> None:
        self.cluster = cluster
        self.actions = actions
        self.ready_pods = ReadyPods(cluster.trace, cluster.now)

    @cached_property
    def objects(self) -> list[Object]:
        """Every version of every object."""
        return [obj for _, obj in accepted_writes(self.cluster.trace)]

    def unknown_object(self, key: Key) -> str:
        """Say if no object has had this key, and no request has tried to create one."""
        kind, namespace, name = key
        namesakes = accepted_writes(self.cluster.trace, name=name)  # indexed, unlike the hints
        if any((kind, namespace) == (o.KIND, o.metadata.namespace) for _, o in namesakes):
            return ""
        known = {(o.metadata.namespace, o.metadata.name) for o in self.objects if kind == o.KIND}
        for write in self.cluster.trace.of(ApiWrite, verb="create", name=name):
            resource = self.cluster.server.kinds.named(write.resource)
            if resource is not None and resource.kind == kind:
                known.add((write.namespace, name))
        if (namespace, name) in known:
            return ""
        names = [other if where == namespace else f"{where}/{other}" for where, other in known]
        elsewhere = [other for other in names if other.endswith(f"/{name}")]
        if elsewhere:
            hint = f'(did you mean "{min(elsewhere)}"?)'
            return f'no {kind} named "{name}" existed in {namespace} {hint}'
        return _unknown(kind, name, names)

    def unknown_container(self, key: Key, container: str) -> str:
        """Say if no version of a pod or a workload has had this container. ``*`` matches all."""
        if container == "*":
            return ""
        kind, namespace, name = key
        names: set[str] = set()
        for _, obj in accepted_writes(self.cluster.trace, namespace=namespace, name=name):
            pod = obj if isinstance(obj, Pod) else pod_template(obj)
            if pod and kind == obj.KIND:
                names.update(c.name for c in (*pod.spec.init_containers, *pod.spec.containers))
        return _unknown("container", container, names) if names else ""

    def doubts(
        self, subject: str, terms: Mapping[str, Any], end: float
    ) -> Iterator[tuple[str, str]]:
        """Yield each key of a filter that could not have matched by ``end``, and the reason."""
        for key, value in terms.items():
            if key == "since" and value > end:
                yield key, f"{stamp(value)} is after the time of the check, so nothing was counted"
            elif text := self._doubt(subject, key, terms):
                yield key, text

    def _doubt(self, subject: str, key: str, terms: Mapping[str, Any]) -> str:
        value = terms[key]
        trace = self.cluster.trace
        match subject, key:
            case _, "object":
                return self.unknown_object(value)
            case "pods", "labels":
                return self.unknown_labels(value)
            case "pods", "owner":
                return self._unknown_owner(value)
            case "pods", "node":
                return _unknown("node", value, self._names(Node))
            case "pods", "name":
                owners = accepted_writes(trace, name=value.rpartition("-")[0])
                if any(_identity(obj, {POD_NAME_LABEL: value}) for _, obj in owners):
                    return ""
                return _unknown("pod", value, self._names(Pod))
            case "writes", "name":
                return self._unknown_name(value, terms.get("resource", [""])[0])
            case "syncs", "name":
                return self._unsynced_name(value, terms["controller"])
            case "writes", "resource":
                used = {write.subresource for write in trace.of(ApiWrite)}
                return _unknown("subresource", value[1], {"", "*", *SUBRESOURCES, *used})
            case "writes", "agent":
                return self._absent_controller(value)
            case "syncs", "controller":
                if not trace.detail:
                    return "syncs were not recorded; create the cluster with detail=True"
                return self._absent_controller(value)
            case "event", "type" if value.capitalize() not in EVENT_TYPES:
                return f'no Event has the type "{value}"; use Normal or Warning'
            case "event", "reason" | "message":
                events = (event for _, event in accepted_writes(trace, resource="events"))
                return _misspelled(key, value, {getattr(event, key) for event in events})
            case "refused", "reason" | "message":
                return _misspelled(key, value, {getattr(r, key) for r in trace.of(Refusal)})
            case "refused", "action":
                return _unknown("action", value, self.actions)
        return ""

    def _names(self, *kinds: type[Object]) -> set[str]:
        return {obj.metadata.name for obj in self.objects if isinstance(obj, kinds)}

    def _unknown_name(self, name: str, kind: str) -> str:
        """Say if no write has had this name. If there is such a kind, only its writes count."""
        trace = self.cluster.trace
        resource = self.cluster.server.kinds.named(kind) if kind else None
        writes = trace.of(ApiWrite, resource=resource.name) if resource else trace.of(ApiWrite)
        return _unknown(resource.kind if resource else "object", name, {w.name for w in writes})

    def _unsynced_name(self, name: str, controller: str) -> str:
        syncs = self.cluster.trace.of(SyncEnd, controller=agents()[controller])
        if any(str(sync.key).rpartition("/")[2] == name for sync in syncs):
            return ""
        # Most controllers are named after the kind that they sync.
        return self._unknown_name(name, controller.removesuffix("-controller").replace("-", ""))

    def unknown_labels(self, labels: Mapping[str, str]) -> str:
        """Say if no pod has had these labels.

        A template counts too, because a workload that creates no pods can be the point.
        """
        pairs: set[str] = set()
        for obj in self.objects:
            source = obj if isinstance(obj, Pod) else pod_template(obj)
            own = {**(value_at(source, "metadata.labels") or {}), **_identity(obj, labels)}
            if labels.items() <= own.items():
                return ""
            pairs.update(f"{key}: {value}" for key, value in own.items())
        wanted = [f"{key}: {value}" for key, value in labels.items()]
        hints = [nearest(pair, sorted(pairs)) for pair in wanted if pair not in pairs]
        return f'no pod or pod template had the labels "{", ".join(wanted)}"{"".join(hints[:1])}'

    def _unknown_owner(self, name: str) -> str:
        owners = self._names(*REPLICA_CONTROLLERS, Job)
        for obj in self.objects:
            if isinstance(obj, Pod) and (reference := controller_of(obj)):
                owners.add(reference.name)
        if name not in owners and name in self._names(Deployment, CronJob):
            return f'"{name}" owns its pods only through a ReplicaSet or a Job; use labels instead'
        return _unknown("controller of pods", name, owners)

    def _absent_controller(self, name: str) -> str:
        if name not in ALL_BUILDS or name in self.cluster.controllers:
            return ""
        trace = self.cluster.trace
        agent = agents()[name]  # it may run in a manager that the user has started
        if any(trace.of(ApiWrite, agent=agent)) or any(trace.of(SyncEnd, controller=agent)):
            return ""
        return f"the built-in {name} did not run; enable it, or filter by something else"


def _identity(workload: Object, wanted: Mapping[str, str]) -> dict[str, str]:
    """Return the labels that identify the pod with a wanted name or index, if it is desired."""
    name = wanted.get(POD_NAME_LABEL, "")
    text = wanted.get(POD_INDEX_LABEL) or wanted.get(COMPLETION_INDEX) or name.rpartition("-")[2]
    if not re.fullmatch("[0-9]{1,10}", text):
        return {}
    index = int(text)
    if isinstance(workload, StatefulSet) and index in ordinals(workload):
        own = f"{workload.metadata.name}-{index}"
        return {POD_NAME_LABEL: own, POD_INDEX_LABEL: str(index)} if name in ("", own) else {}
    if isinstance(workload, Job | CronJob) and not name:
        spec = (workload.spec.job_template if isinstance(workload, CronJob) else workload).spec
        if spec.completion_mode == "Indexed" and index < (spec.completions or 0):
            return {COMPLETION_INDEX: str(index)}
    return {}


def _unknown(noun: str, name: str, names: Collection[str]) -> str:
    if name in names:
        return ""
    return f'no {noun} named "{name}" existed during the run{nearest(name, sorted(names))}'


def _misspelled(key: str, word: str, found: Collection[str]) -> str:
    if key == "message":  # a filter has only a part of it
        if any(word in message for message in found):
            return ""
        differs_in_case = any(word.lower() in message.lower() for message in found)
        return "no message has this text, but one has it in another case" if differs_in_case else ""
    meant = "" if word in found else misspelling_of(word, found)
    return f'nothing had the reason "{word}" (did you mean "{meant}"?)' if meant else ""
