"""The ``resize`` and ``ephemeralcontainers`` subresources, which change parts of a pod's spec.

See: kubernetes ``pkg/registry/core/pod/strategy.go`` and ``pkg/apis/core/validation``.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from kcm_lite.api.codec.serial import convert, to_wire
from kcm_lite.api.core import Container, Pod
from kcm_lite.api.errors import Cause
from kcm_lite.api.golang import quote
from kcm_lite.api.kinds.defaults import default_container, qos_class
from kcm_lite.api.kinds.strategy import raise_generation
from kcm_lite.api.meta import replace
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.objects.semantic import semantic_equal
from kcm_lite.api.validation.builtin.core.containers import parts_of, validate_container
from kcm_lite.api.validation.builtin.core.pods import (
    MIRROR_POD,
    validate_pod_content,
    validate_pod_values,
)
from kcm_lite.api.validation.builtin.core.volumes import validate_volumes
from kcm_lite.api.validation.builtin.formats import indexed, validate_first_use
from kcm_lite.api.validation.field import Causes, forbidden, invalid, not_found

_EPHEMERAL = "ephemeralContainers"
_NOT_EPHEMERAL = (
    *("ports", "resources", "resizePolicy", "restartPolicy", "restartPolicyRules"),
    *("livenessProbe", "readinessProbe", "startupProbe", "lifecycle"),
)
_ONLY_CPU_AND_MEMORY = forbidden("spec", "only cpu and memory resources are mutable")
_LISTS = {"containers": "containers", "init_containers": "initContainers"}


def prepare(subresource: str, new: Pod, old: Pod) -> Pod:
    """Return the stored pod with only those changes that the subresource accepts."""
    if subresource == "resize":
        lists = {
            name: _resized(getattr(new.spec, name), getattr(old.spec, name)) for name in _LISTS
        }
        spec = replace(old.spec, **lists, extra=_with(old.spec.extra, "resources", new.spec.extra))
    else:
        given = (convert(raw, Container) for raw in new.spec.extra.get(_EPHEMERAL) or ())
        defaulted = {_EPHEMERAL: [to_wire(default_container(container)) for container in given]}
        spec = replace(old.spec, extra=_with(old.spec.extra, _EPHEMERAL, defaulted))
    meta = replace(old.metadata, managed_fields=new.metadata.managed_fields)
    return raise_generation(replace(old, metadata=meta, spec=spec), old)


def validate(subresource: str, new: Pod, old: Pod) -> Causes:
    """Check the result of `prepare`."""
    resize = subresource == "resize"
    if MIRROR_POD in old.metadata.annotations:
        what = "cannot be resized" if resize else "do not support ephemeral containers"
        return [forbidden("[]", f"static pods {what}")]
    if resize and value_at(old, "spec.os.name") == "windows":
        return [forbidden("[]", "windows pods cannot be resized")]
    causes = [*validate_pod_content(new), *validate_pod_values(new.spec, "spec")]
    return [*causes, *(_validate_resize if resize else _validate_ephemeral)(new, old)]


def _with(fields: Mapping[str, Any], key: str, source: Mapping[str, Any]) -> dict[str, Any]:
    """Return ``fields`` with one key set as in ``source``, or removed if ``source`` lacks it."""
    merged = {**fields, key: source.get(key)}
    return {name: value for name, value in merged.items() if name != key or value}


def _resized(new: tuple[Container, ...], old: tuple[Container, ...]) -> tuple[Container, ...]:
    if [c.name for c in new] != [c.name for c in old]:
        return new  # validation rejects it
    return tuple(
        replace(was, resources=now.resources, extra=_with(was.extra, "resizePolicy", now.extra))
        for now, was in zip(new, old, strict=True)
    )


def _validate_resize(new: Pod, old: Pod) -> Iterator[Cause]:
    if qos_class(new.spec) != (before := old.status.qos_class):
        yield invalid("spec", before, "Pod QOS Class may not change as a result of resizing")
    running = [status for status in old.status.container_statuses if status.state.running]
    if running and "resources" not in running[0].extra:
        yield forbidden("spec", "Pod running on node without support for resize")
    yield from _validate_amounts(
        value_at(new, "spec.resources"), value_at(old, "spec.resources"), "spec"
    )
    for attribute, field in _LISTS.items():
        containers, previous = getattr(new.spec, attribute), getattr(old.spec, attribute)
        if len(containers) != len(previous):
            yield forbidden(f"spec.{field}", f"{field} may not be added or removed on resize")
            continue
        for i, (now, was) in enumerate(zip(containers, previous, strict=True)):
            path = f"spec.{field}[{i}]"
            if now.name != was.name:
                detail = f"{field} may not be renamed or reordered on resize"
                yield forbidden(f"{path}.name", detail)
            elif now.extra != was.extra:  # the resize policy
                yield _ONLY_CPU_AND_MEMORY
            else:
                yield from _validate_amounts(now.resources, was.resources, path)


def _validate_amounts(new: object, old: object, path: str) -> Iterator[Cause]:
    """Check the new requests and limits of a container or of the whole pod."""
    changed = set()
    for field in ("requests", "limits"):
        now, was = value_at(new, field) or {}, value_at(old, field) or {}
        changed |= {
            n for n in (*now, *was) if not semantic_equal(now.get(n), was.get(n), "quantity")
        }
        if was.keys() - now.keys():
            level = "pod-level " if path == "spec" else ""
            detail = f"{level}resource {field} cannot be removed"
            yield forbidden(f"{path}.resources.{field}", detail)
    if changed - {"cpu", "memory"}:
        yield _ONLY_CPU_AND_MEMORY


def _validate_ephemeral(new: Pod, old: Pod) -> Iterator[Cause]:
    spec, detail = new.spec, "cannot be set for an Ephemeral Container"
    targets = {container.name for container in (*spec.containers, *spec.init_containers)}
    names, (volumes, _) = set(targets), validate_volumes(spec.volumes, "spec.volumes")
    containers = spec.extra.get(_EPHEMERAL) or ()
    for raw, path in indexed(containers, f"spec.{_EPHEMERAL}"):
        container = convert(raw, Container)
        yield from validate_container(container, parts_of(container, path), volumes, path)
        yield from validate_first_use(container.name, names, f"{path}.name")
        if (target := raw.get("targetContainerName")) and target not in targets:
            yield not_found(f"{path}.targetContainerName", target)
        fields = [field for field in _NOT_EPHEMERAL if raw.get(field)]
        for j, mount in enumerate(container.extra.get("volumeMounts") or ()):
            subpaths = (field for field in ("subPath", "subPathExpr") if value_at(mount, field))
            fields += [f"volumeMounts[{j}].{field}" for field in subpaths]
        yield from (forbidden(f"{path}.{field}", detail) for field in fields)
    by_name = {raw["name"]: raw for raw in containers}
    for raw in old.spec.extra.get(_EPHEMERAL) or ():
        if (now := by_name.get(raw["name"])) != raw:
            what = "removed" if now is None else "changed"
            existing = f"existing ephemeral containers {quote(raw['name'])}"
            yield forbidden(f"spec.{_EPHEMERAL}", f"{existing} may not be {what}\n")
