"""Find the ConfigMaps and Secrets that a pod needs, and check that they exist and have its keys.

See: upstream ``pkg/kubelet/kubelet_pods.go`` and ``pkg/volume`` (configmap, secret, projected).
"""

from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

from kcm_lite.api.core import ConfigMap, Container, PodSpec
from kcm_lite.api.meta import Object, OpenObject
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.request import WatchEvent
from kcm_lite.apiserver.plugins.podreferences import TOKEN_VOLUME
from kcm_lite.apiserver.server import APIServer
from kcm_lite.sim.manifests.kinds import resource_named
from kcm_lite.sim.storage.mounts import used_volumes

FIELDS = {"ConfigMap": "configMap", "Secret": "secret"}
"""The prefix of the fields that refer to each kind."""


class Reference(NamedTuple):
    """A pod's reference to a ConfigMap or Secret.

    Attributes:
        required: Whether the pod cannot start without the object.
        keys: The keys that the object must have.
        volume: The volume that refers to the object, or empty for an environment variable.
        paths: Where the volume puts each of the keys.
    """

    kind: str
    name: str
    required: bool
    keys: tuple[str, ...] = ()
    volume: str = ""
    paths: tuple[str, ...] = ()


def env_references(container: Container) -> Iterator[Reference]:
    """Yield the references in a container's ``envFrom`` and ``env``."""
    sources = [
        *(container.extra.get("envFrom") or ()),
        *(variable.get("valueFrom") or {} for variable in container.extra.get("env") or ()),
    ]
    for source in sources:
        for kind, field in FIELDS.items():
            if ref := source.get(f"{field}Ref") or source.get(f"{field}KeyRef"):
                keys = (ref["key"],) if "key" in ref else ()
                yield Reference(kind, ref.get("name", ""), not ref.get("optional"), keys)


def volume_references(spec: PodSpec) -> Iterator[Reference]:
    """Yield the references in a pod's volumes. The kubelet sets up only those that are mounted."""
    mounted = used_volumes(spec, "volumeMounts")
    for volume in spec.volumes:
        if volume["name"].startswith(TOKEN_VOLUME):
            continue  # pods must also start while the root CA publisher is disabled
        for source in (volume, *((volume.get("projected") or {}).get("sources") or ())):
            for kind, field in FIELDS.items():
                if ref := source.get(field):
                    items = ref.get("items") or ()
                    keys, paths = (tuple(i.get(f, "") for i in items) for f in ("key", "path"))
                    name = ref.get("name") or ref.get("secretName", "")
                    required = volume["name"] in mounted and not ref.get("optional")
                    yield Reference(kind, name, required, keys, volume["name"], paths)


@by_identity
def references(spec: PodSpec) -> tuple[Reference, ...]:
    """Return all the references of a pod."""
    env = (ref for c in (*spec.init_containers, *spec.containers) for ref in env_references(c))
    return (*env, *volume_references(spec))


class ConfigSources:
    """The ConfigMaps and Secrets of a cluster, as the kubelets see them.

    Manifests often refer to objects that are managed elsewhere, so an object is assumed to exist
    unless it has been deleted or is due to be created.

    Args:
        on_change: Called with the namespace of an object that has been created or updated.
        strict: Assume nothing, as a real kubelet does.

    Attributes:
        absent: The kind, namespace and name of the objects that are not assumed to exist.
        excuse: Returns whether a pod in a namespace may start without a missing object.
    """

    def __init__(
        self, server: APIServer, on_change: Callable[[str], None], *, strict: bool
    ) -> None:
        self.strict = strict
        self.absent: set[tuple[str, str, str]] = set()
        self.excuse: Callable[[str, Reference], bool] = lambda namespace, ref: False
        self._objects: dict[tuple[str, str, str], Object] = {}
        self._on_change = on_change
        for kind in FIELDS:
            server.subscribe(resource_named(kind).type, self._on_event)

    def _on_event(self, event: WatchEvent) -> None:
        obj = event.object
        key = obj.KIND, obj.metadata.namespace, obj.metadata.name
        if event.type != "DELETED":
            self._objects[key] = obj
            self._on_change(obj.metadata.namespace)
        else:
            del self._objects[key]
            if not self.strict:
                self.absent.add(key)

    def is_assumed(self, namespace: str, ref: Reference) -> bool:
        """Return whether an object does not exist but is treated as if it did."""
        key = ref.kind, namespace, ref.name
        return not (self.strict or key in self._objects or key in self.absent)

    def has_keys(self, namespace: str, ref: Reference) -> bool:
        """Return whether an object exists and has the keys of a reference. Nothing is assumed."""
        obj = self._objects.get((ref.kind, namespace, ref.name))
        return obj is not None and all(_has_key(obj, ref, key) for key in ref.keys)

    def problem(self, namespace: str, refs: Iterable[Reference]) -> str:
        """Return the kubelet's message for the first unresolved reference, or an empty string."""
        for ref in (ref for ref in refs if ref.required):
            obj = self._objects.get((ref.kind, namespace, ref.name))
            if obj is None and not (self.is_assumed(namespace, ref) or self.excuse(namespace, ref)):
                text = f'{ref.kind.lower()} "{ref.name}" not found'
            elif obj and (missing := [key for key in ref.keys if not _has_key(obj, ref, key)]):
                text = _missing_key(ref, namespace, missing[0])
            else:
                continue
            prefix = f'MountVolume.SetUp failed for volume "{ref.volume}" : ' if ref.volume else ""
            return prefix + text
        return ""


def _has_key(obj: Object, ref: Reference, key: str) -> bool:
    if isinstance(obj, ConfigMap):  # only a volume can use binary data
        return key in obj.data or (bool(ref.volume) and key in obj.binary_data)
    assert isinstance(obj, OpenObject)
    return key in (obj.extra.get("data") or {})


def _missing_key(ref: Reference, namespace: str, key: str) -> str:
    if not ref.volume:
        return f"couldn't find key {key} in {ref.kind} {namespace}/{ref.name}"
    if ref.kind == "Secret":
        return f"references non-existent secret key: {key}"
    return f"configmap references non-existent config key: {key}"
