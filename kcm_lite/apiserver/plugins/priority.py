"""Priority admission: resolve a pod's PriorityClass, and allow only one default class.

See: kubernetes ``plugin/pkg/admission/priority``.
"""

from collections.abc import Mapping
from typing import Any

from kcm_lite.api.core import Pod, PodSpec
from kcm_lite.api.errors import Forbidden
from kcm_lite.api.kinds.lookup import untyped
from kcm_lite.api.meta import Object, OpenObject, replace
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.request import Request
from kcm_lite.api.scheduling.priority import DEFAULT_POLICY, PRIORITY_CLASS, SYSTEM_CLASSES
from kcm_lite.apiserver.plugins.chain import WRITE, forbidden
from kcm_lite.apiserver.registry import Plugin, Registry

PRIORITY_CLASS_TYPE = untyped(*PRIORITY_CLASS)


def priority_classes(reg: Registry) -> Mapping[str, OpenObject]:
    """Return the stored PriorityClasses, by name."""
    classes: Mapping[str, Any] = reg.store.tables[PRIORITY_CLASS_TYPE].objects
    return classes


def _default_class(classes: Mapping[str, OpenObject]) -> str:
    """Return the name of the class that has ``globalDefault``, or an empty string."""
    for name, found in classes.items():
        if found.extra.get("globalDefault"):
            return name
    return ""


@by_identity
def with_priority(spec: PodSpec, name: str, value: int | None, policy: str | None) -> PodSpec:
    """Return the spec with the name, value and preemption policy of a class."""
    extra = {**spec.extra, "priorityClassName": name} if name else spec.extra
    return replace(spec, priority=value, preemption_policy=policy, extra=extra)


def priority(reg: Registry, request: Request, obj: Object, old: Object | None) -> Object:
    """Copy the value and the preemption policy of a pod's PriorityClass into the pod."""
    assert isinstance(obj, Pod)
    spec, classes = obj.spec, priority_classes(reg)
    if isinstance(old, Pod):  # a manifest that replaces a pod lacks these fields
        kept = old.spec.priority if spec.priority is None else spec.priority
        policy = spec.preemption_policy or old.spec.preemption_policy
        same = (kept, policy) == (spec.priority, spec.preemption_policy)
        return obj if same else replace(obj, spec=with_priority(spec, "", kept, policy))
    name = spec.extra.get("priorityClassName") or (_default_class(classes) if classes else "")
    value, policy = SYSTEM_CLASSES.get(name, 0), DEFAULT_POLICY
    if name in classes:
        fields = classes[name].extra
        value, policy = fields.get("value") or 0, fields["preemptionPolicy"]
    elif name and name not in SYSTEM_CLASSES:
        raise forbidden(obj, f"no PriorityClass with name {name} was found")
    if spec.priority not in (None, value):
        raise _overridden(obj, "integer value of priority", spec.priority, value)
    if spec.preemption_policy not in (None, policy):
        raise _overridden(obj, "string value of PreemptionPolicy", spec.preemption_policy, policy)
    return replace(obj, spec=with_priority(spec, name, value, policy))


def _overridden(pod: Pod, what: str, given: object, computed: object) -> Forbidden:
    """Return the error for a pod that contradicts its PriorityClass."""
    return forbidden(
        pod,
        f"the {what} ({given}) must not be provided in pod spec; priority admission "
        f"controller computed {computed} from the given PriorityClass name",
    )


def _single_default(reg: Registry, request: Request, obj: Object, old: Object | None) -> None:
    """Reject a second PriorityClass with ``globalDefault``."""
    assert isinstance(obj, OpenObject)
    name, default = obj.metadata.name, _default_class(priority_classes(reg))
    if obj.extra.get("globalDefault") and default and (old is None or default != name):
        why = f"PriorityClass {default} is already marked as default. Only one default can exist"
        raise forbidden(obj, why)


SINGLE_DEFAULT = Plugin("Priority", WRITE, frozenset({PRIORITY_CLASS_TYPE}), check=_single_default)
