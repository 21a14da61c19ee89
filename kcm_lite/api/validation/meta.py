"""Validate label selectors and object metadata: names, labels, annotations, owners, finalizers.

See: k8s.io/apimachinery ``pkg/api/validation`` and ``apis/meta/v1/validation``.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from typing import Any

from kcm_lite.api.errors import Cause
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import (
    LabelSelector,
    LabelSelectorRequirement,
    Object,
    ObjectMeta,
    OwnerReference,
)
from kcm_lite.api.objects.memo import CACHES, MOST_KNOWN, identity
from kcm_lite.api.validation.content import (
    is_dns1123_label,
    is_dns1123_subdomain,
    is_label_value,
    is_path_segment,
    is_qualified_name,
    mask_trailing_dash,
)
from kcm_lite.api.validation.field import Causes, each, forbidden, invalid, required, too_long

NameRule = Callable[[str], Sequence[str]]

NEGATIVE = "must be greater than or equal to 0"
IMMUTABLE = "field is immutable"
ORPHAN, FOREGROUND, KUBERNETES = "orphan", "foregroundDeletion", "kubernetes"
STANDARD_FINALIZERS = frozenset({KUBERNETES, ORPHAN, FOREGROUND})
TOTAL_ANNOTATION_SIZE = 256 * 1024


def all_invalid(path: str, value: Any, messages: Sequence[str]) -> Causes:
    """Return an invalid value error for each message."""
    return [invalid(path, value, message) for message in messages]


def nonnegative(value: int | None, path: str) -> Causes:
    """Check that a number is not negative."""
    return [invalid(path, value, NEGATIVE)] if value is not None and value < 0 else []


def immutable(new: Any, old: Any, path: str) -> Causes:
    """Check that an immutable field has not changed."""
    return [] if new == old else [invalid(path, new, IMMUTABLE)]


def validate_labels(labels: Mapping[str, str], path: str) -> Causes:
    """Check label keys and values. As upstream, error paths refer to the map, not the key."""
    causes: Causes = []
    for key, value in sorted(labels.items()):
        if messages := is_qualified_name(key):
            causes += all_invalid(path, key, messages)
        if messages := is_label_value(value):
            causes += all_invalid(path, value, messages)
    return causes


def validate_annotations(annotations: Mapping[str, str], path: str) -> Causes:
    """Check the annotation keys, ignoring case, and the total size of the annotations."""
    causes: Causes = []
    size = 0
    for key, value in sorted(annotations.items()):
        causes += all_invalid(path, key, is_qualified_name(key.lower()))
        size += len(key.encode()) + len(value.encode())
    if size > TOTAL_ANNOTATION_SIZE:
        causes.append(too_long(path, TOTAL_ANNOTATION_SIZE))
    return causes


def validate_owner_references(references: tuple[OwnerReference, ...], path: str) -> Causes:
    """Check each owner reference, and that at most one sets ``controller``."""
    causes: Causes = []
    controller = ""
    for reference in references:
        causes += _validate_owner_reference(reference, path)
        name = f"{reference.kind}/{reference.name}"
        if reference.controller and controller:
            rule = "Only one reference can have Controller set to true."
            found = f'Found "true" in references for {controller} and {name}'
            causes.append(invalid(path, references, f"{rule} {found}"))
        elif reference.controller:
            controller = name
    return causes


def _validate_owner_reference(reference: OwnerReference, path: str) -> Iterator[Cause]:
    group, _, version = reference.api_version.rpartition("/")
    if not version or "/" in group:
        yield invalid(f"{path}.apiVersion", reference.api_version, "version must not be empty")
    for name in ("kind", "name", "uid"):
        if not getattr(reference, name):
            yield invalid(f"{path}.{name}", "", "must not be empty")
    if (reference.api_version, reference.kind) == ("v1", "Event"):
        yield invalid(path, reference, "/v1, Kind=Event is disallowed from being an owner")


def validate_finalizers(finalizers: tuple[str, ...], path: str) -> Causes:
    """Check finalizer names. ``orphan`` and ``foregroundDeletion`` are mutually exclusive."""
    causes: Causes = []
    for finalizer in finalizers:
        causes += all_invalid(path, finalizer, is_qualified_name(finalizer))
    if ORPHAN in finalizers and FOREGROUND in finalizers:
        detail = f"finalizer {ORPHAN} and {FOREGROUND} cannot be both set"
        causes.append(invalid(path, finalizers, detail))
    return causes


def validate_finalizer_is_known(finalizer: str, path: str) -> Causes:
    """Check that a finalizer either has a domain prefix or is a standard finalizer."""
    if "/" in finalizer or finalizer in STANDARD_FINALIZERS:
        return []
    detail = "name is neither a standard finalizer name nor is it fully qualified"
    return [invalid(path, finalizer, detail)]


def _validate_known_finalizers(meta: ObjectMeta) -> Causes:
    return each(meta.finalizers, validate_finalizer_is_known, "metadata.finalizers")


def validate_generic_meta(
    meta: ObjectMeta, namespaced: bool, rule: NameRule = is_path_segment
) -> Causes:
    """Run the metadata checks common to all kinds (``ValidateObjectMetaAccessor``)."""
    causes: Causes = []
    if meta.generate_name and (messages := _wrong_with_prefix(meta.generate_name, rule)):
        causes += all_invalid("metadata.generateName", meta.generate_name, messages)
    if not meta.name:
        causes.append(required("metadata.name", "name or generateName is required"))
    elif messages := rule(meta.name):
        causes += all_invalid("metadata.name", meta.name, messages)
    if namespaced:
        if not meta.namespace:
            causes.append(required("metadata.namespace"))
        elif messages := is_dns1123_label(meta.namespace):
            causes += all_invalid("metadata.namespace", meta.namespace, messages)
    elif meta.namespace:
        causes.append(forbidden("metadata.namespace", "not allowed on this type"))
    causes += nonnegative(meta.generation, "metadata.generation")
    return causes + _validate_shared(meta)


@lru_cache(4096)
def _wrong_with_prefix(prefix: str, rule: NameRule) -> Sequence[str]:
    """Check a ``generateName`` prefix. Cached, because a ReplicaSet's pods all share one."""
    return tuple(rule(prefix if rule is is_path_segment else mask_trailing_dash(prefix)))


_shared: dict[tuple[int, ...], tuple[Any, Causes]] = {}
CACHES.append(_shared)


def _validate_shared(meta: ObjectMeta) -> Causes:
    """Check the metadata that pods share with their template, caching the result if frozen."""
    parts = meta.labels, meta.annotations, meta.owner_references, meta.finalizers
    key = (identity(parts[0]), identity(parts[1]), identity(parts[2]), identity(parts[3]))
    if (found := _shared.get(key)) is not None:
        return found[1]
    causes = validate_labels(meta.labels, "metadata.labels")
    causes += validate_annotations(meta.annotations, "metadata.annotations")
    causes += validate_owner_references(meta.owner_references, "metadata.ownerReferences")
    causes += validate_finalizers(meta.finalizers, "metadata.finalizers")
    try:
        hash(parts)  # raises for a mutable dict or list
    except TypeError:
        return causes
    if len(_shared) >= MOST_KNOWN:
        _shared.clear()
    _shared[key] = parts, causes  # keep the parts alive, so that their ids are not reused
    return causes


def validate_meta(
    meta: ObjectMeta, *, namespaced: bool = True, rule: NameRule = is_dns1123_subdomain
) -> Causes:
    """Check a new object's metadata, using ``rule`` to validate its name."""
    causes = validate_generic_meta(meta, namespaced, rule)
    return causes + _validate_known_finalizers(meta) if meta.finalizers else causes


def new[O: Object](
    check: Callable[[O], Causes], *, namespaced: bool = True, rule: NameRule = is_dns1123_subdomain
) -> Callable[[O], Causes]:
    """Return a create validator that checks the metadata and then calls ``check``."""
    return lambda obj: validate_meta(obj.metadata, namespaced=namespaced, rule=rule) + check(obj)


def updated[O: Object](
    check: Callable[[O], Causes], *rules: Callable[[O, O], Iterable[Cause]]
) -> Callable[[O, O], Causes]:
    """Return an update validator that checks the metadata, then calls ``check`` and ``rules``."""

    def validate(new: O, old: O) -> Causes:
        causes = validate_meta_update(new.metadata, old.metadata) + check(new)
        for rule in rules:
            causes += rule(new, old)
        return causes

    return validate


def validate_generic_meta_update(new: ObjectMeta, old: ObjectMeta) -> Causes:
    """Check the immutable metadata common to all kinds (``ValidateObjectMetaAccessorUpdate``)."""
    causes: Causes = []
    if old.deletion_timestamp is not None and (extra := {*new.finalizers} - {*old.finalizers}):
        shown = "[]string{" + ", ".join(map(quote, sorted(extra))) + "}"
        rule = "no new finalizers can be added if the object is being deleted"
        causes.append(forbidden("metadata.finalizers", f"{rule}, found new finalizers {shown}"))
    if not new.resource_version:
        causes.append(invalid("metadata.resourceVersion", "", "must be specified for an update"))
    if new.generation < old.generation:
        causes.append(invalid("metadata.generation", new.generation, "must not be decremented"))
    for name, path in _IMMUTABLE:
        causes += immutable(getattr(new, name), getattr(old, name), path)
    if _validate_shared(new):  # usually cached, and includes these checks
        causes += validate_labels(new.labels, "metadata.labels")
        causes += validate_annotations(new.annotations, "metadata.annotations")
        causes += validate_owner_references(new.owner_references, "metadata.ownerReferences")
    return causes


_IMMUTABLE = (
    ("name", "metadata.name"),
    ("namespace", "metadata.namespace"),
    ("uid", "metadata.uid"),
    ("creation_timestamp", "metadata.creationTimestamp"),
    ("deletion_timestamp", "metadata.deletionTimestamp"),
    ("deletion_grace_period_seconds", "metadata.deletionGracePeriodSeconds"),
)


def validate_meta_update(new: ObjectMeta, old: ObjectMeta) -> Causes:
    """Check a metadata update for any kind."""
    if new is old:
        return []
    return validate_generic_meta_update(new, old) + _validate_known_finalizers(new)


def validate_label_selector(selector: LabelSelector | None, path: str) -> Causes:
    """Check a selector's ``matchLabels`` and ``matchExpressions``."""
    if selector is None:
        return []
    causes = validate_labels(selector.match_labels, f"{path}.matchLabels")
    expressions = selector.match_expressions
    return causes + each(expressions, validate_requirement, f"{path}.matchExpressions")


def validate_requirement(expression: LabelSelectorRequirement, path: str) -> Causes:
    """Check one expression of a selector."""
    causes: Causes = []
    values = expression.values
    if expression.operator in ("In", "NotIn"):
        if not values:
            detail = "must be specified when `operator` is 'In' or 'NotIn'"
            causes.append(required(f"{path}.values", detail))
    elif expression.operator in ("Exists", "DoesNotExist"):
        if values:
            detail = "may not be specified when `operator` is 'Exists' or 'DoesNotExist'"
            causes.append(forbidden(f"{path}.values", detail))
    else:
        detail = "not a valid selector operator"
        causes.append(invalid(f"{path}.operator", expression.operator, detail))
    causes += all_invalid(f"{path}.key", expression.key, is_qualified_name(expression.key))
    for i, value in enumerate(values):
        causes += all_invalid(f"{path}.values[{i}]", value, is_label_value(value))
    return causes
