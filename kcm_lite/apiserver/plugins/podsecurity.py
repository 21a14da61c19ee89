"""Pod Security admission: apply the level that a namespace's labels select.

See: k8s.io/pod-security-admission ``admission``.
"""

import re
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from kcm_lite.api.codec.fieldtable import normalize
from kcm_lite.api.codec.serial import encode
from kcm_lite.api.core import Namespace, Pod
from kcm_lite.api.errors import Cause
from kcm_lite.api.golang import quote
from kcm_lite.api.kinds.catalog import BUILT_IN, CURRENT_RELEASE, TEMPLATE_PATHS
from kcm_lite.api.kinds.notices import warn
from kcm_lite.api.meta import Object
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.request import Request
from kcm_lite.api.validation import field
from kcm_lite.apiserver.plugins.chain import WRITE, forbidden
from kcm_lite.apiserver.plugins.podsecuritystandards import LEVELS, Violation, violations
from kcm_lite.apiserver.registry import Plugin, Registry, invalid
from kcm_lite.apiserver.store import listing

_PREFIX = "pod-security.kubernetes.io/"
ENFORCE_LABEL = f"{_PREFIX}enforce"
_VERSION = re.compile(r"latest|v1\.(0|[1-9][0-9]*)")


class _Policy(NamedTuple):
    level: str
    version: str

    def __str__(self) -> str:
        return quote(f"{self.level}:{self.version}")


def _check(reg: Registry, request: Request, obj: Object, old: Object | None) -> None:
    if isinstance(obj, Namespace):
        _check_namespace(reg, obj, old)
        return
    if obj.KIND not in TEMPLATE_PATHS or (obj.API_VERSION, obj.KIND) not in BUILT_IN:
        return
    namespace = reg.store.tables[Namespace].objects.get(obj.metadata.namespace)
    labels = namespace.metadata.labels if namespace else {}
    if ENFORCE_LABEL not in labels and f"{_PREFIX}warn" not in labels:
        return
    if isinstance(obj, Pod):
        if isinstance(old, Pod) and _images(obj) == _images(old):
            return  # an existing pod can still lose its finalizers after the level is raised
        if found := _violations(policy := _enforced(labels), obj):
            raise forbidden(obj, f"violates PodSecurity {policy}: {_details(found)}")
    if not request.subresource and (found := _violations(policy := _warned(labels), obj)):
        warn(f"would violate PodSecurity {policy}: {_details(found)}")


def _enforced(labels: Mapping[str, str]) -> _Policy:
    level, version = (labels.get(ENFORCE_LABEL + suffix) for suffix in ("", "-version"))
    return _Policy(level or "privileged", version or "latest")


def _warned(labels: Mapping[str, str]) -> _Policy:
    """Return the policy to warn about, which defaults to the enforced one."""
    level, version = (labels.get(f"{_PREFIX}warn{suffix}") for suffix in ("", "-version"))
    default = _Policy(level, "latest") if level else _enforced(labels)
    return _Policy(default.level, version or default.version)


def _images(pod: Pod) -> list[str]:
    return [container.image for container in (*pod.spec.init_containers, *pod.spec.containers)]


def _violations(policy: _Policy, obj: Object) -> list[Violation]:
    """Check a pod, or the pod template of a workload."""
    if policy.level == "privileged":
        return []
    path = TEMPLATE_PATHS[obj.KIND]
    pod = value_at(encode(obj), path) if path else encode(obj)
    minor = CURRENT_RELEASE[1] if policy.version == "latest" else int(policy.version[3:])
    annotations = value_at(pod, "metadata.annotations") or {}
    spec = normalize(value_at(pod, "spec"), "core.v1.PodSpec")
    return violations(policy.level, minor, annotations, spec)


def _details(found: list[Violation]) -> str:
    return ", ".join(f"{reason} ({detail})" for reason, detail in found)


def _check_namespace(reg: Registry, namespace: Namespace, old: Object | None) -> None:
    """Validate the labels, and warn about existing pods that violate a new level."""
    name, labels = namespace.metadata.name, namespace.metadata.labels
    if causes := list(_validate_labels(labels)):
        raise invalid(Namespace, name, causes)
    if old is None:
        return
    before, policy = _enforced(old.metadata.labels), _enforced(labels)
    stricter = LEVELS.index(policy.level) > LEVELS.index(before.level)
    if policy.version == before.version and not stricter:
        return
    pods: dict[str, list[str]] = {}
    for pod in listing(reg.store.tables[Pod], name):
        if found := _violations(policy, pod):
            pods.setdefault(", ".join(v.reason for v in found), []).append(pod.metadata.name)
    if pods:
        level = f"the new PodSecurity enforce level {policy}"
        warn(f"existing pods in namespace {quote(name)} violate {level}")
    for line in sorted(f"{_some(names)}: {reasons}" for reasons, names in pods.items()):
        warn(line)


def _some(names: list[str]) -> str:
    first, others = names[0], len(names) - 1
    return f"{first} (and {others} other pod{'s' if others > 1 else ''})" if others else first


def _validate_labels(labels: Mapping[str, str]) -> Iterator[Cause]:
    for mode in ("enforce", "audit", "warn"):
        if (level := labels.get(key := _PREFIX + mode)) not in (None, *LEVELS):
            why = f"must be one of {', '.join(LEVELS)}"
            yield field.invalid(f"metadata.labels[{key}]", level, why)
        if not _VERSION.fullmatch(version := labels.get(key := f"{key}-version", "latest")):
            yield field.invalid(f"metadata.labels[{key}]", version, 'must be "latest" or "v1.x"')


POD_SECURITY = Plugin("PodSecurity", WRITE, check=_check)
