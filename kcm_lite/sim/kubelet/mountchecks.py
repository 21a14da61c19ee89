"""Find the volume mounts that no container runtime can make.

See: upstream ``pkg/volume/util/nested_volumes.go``.
"""

import posixpath
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from kcm_lite.api.core import Container, PodSpec
from kcm_lite.api.golang import quote
from kcm_lite.sim.kubelet.config import Reference, volume_references

_WRITTEN_BY_KUBELET = ("configMap", "secret", "projected", "downwardAPI")


def mount_error(container: Container, spec: PodSpec, has_key: Callable[[Reference], bool]) -> str:
    """Return the cause and remedy if one of a container's mounts fails, or an empty string.

    ``has_key`` returns whether a ConfigMap or Secret is known to have the keys of a reference.
    """
    mounts = {_path(mount): mount for mount in container.extra.get("volumeMounts") or ()}
    volumes = {volume["name"]: volume for volume in spec.volumes} if mounts else {}
    for path, mount in mounts.items():
        name, volume = mount["name"], volumes.get(mount["name"], {})
        if path == "/" and (_is_written(volume) or "emptyDir" in volume):
            return f'volume {name} is mounted at "/" and hides the image; use another mountPath'
        # The kubelet creates a directory for each mount inside a volume that it writes.
        parent = max((p for p in mounts if path.startswith(f"{p}/")), key=len, default=None)
        if parent is None or not mount.get("subPath") or (outer := mounts[parent])["name"] == name:
            continue
        if outer.get("subPath") or outer.get("subPathExpr"):
            continue
        if _is_written(volumes.get(outer["name"], {})) and any(
            map(has_key, _sources_of_file(spec, volume, mount["subPath"]))
        ):
            return (
                f"the file {quote(path)} cannot be mounted with subPath inside volume "
                f"{outer['name']}; combine both volumes in one projected volume"
            )
    return ""


def _path(mount: Mapping[str, Any]) -> str:
    return posixpath.normpath("/" + (mount.get("mountPath") or "").lstrip("/"))


def _is_written(volume: Mapping[str, Any]) -> bool:
    return any(kind in volume for kind in _WRITTEN_BY_KUBELET)


def _sources_of_file(spec: PodSpec, volume: Mapping[str, Any], path: str) -> Iterator[Reference]:
    """Yield each key that would make a subPath a file. Any other subPath becomes a directory."""
    for ref in volume_references(spec):
        if ref.volume == volume.get("name"):
            keys = dict(zip(ref.paths, ref.keys, strict=True)) if ref.keys else {path: path}
            if path in keys:
                yield ref._replace(keys=(keys[path],))
