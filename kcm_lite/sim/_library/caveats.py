"""Say why a workload that has rolled out in the simulator may not work as its user expects."""

from __future__ import annotations

from collections.abc import Iterator
from fnmatch import fnmatchcase
from typing import Any

from kcm_lite.api.core import Pod
from kcm_lite.sim._analysis.assumptions import assumptions_of
from kcm_lite.sim._arguments import warn
from kcm_lite.sim._library.goals import pods_of
from kcm_lite.sim.cluster import Cluster


def warn_about_caveats(cluster: Cluster, obj: Any) -> None:
    """Warn once about each caveat of a workload or a pod."""
    pods = [obj] if isinstance(obj, Pod) else pods_of(cluster, obj)
    for caveat in _caveats(cluster, pods):
        message = f"{obj.KIND}/{obj.metadata.name} {caveat}"
        if message not in cluster._warnings:
            cluster._warnings.add(message)
            warn(message)


def _caveats(cluster: Cluster, pods: list[Pod]) -> Iterator[str]:
    uids = {pod.metadata.uid for pod in pods}
    for runtime in cluster.kubelets._runtimes():
        if runtime.pod.metadata.uid in uids and (why := runtime.coming_crash):
            yield f"is ready now, but will be in a crash loop: {why}"
            break
    if missing := assumptions_of(cluster, _pods=pods)["missing"]:
        remedy = "apply the missing objects to check them"
        if any(name.startswith(("Secret/", "ConfigMap/")) for name in missing):
            remedy += "; to simulate their absence, apply and delete them before the workload"
        yield f"needs {', '.join(missing)}, which the simulator assumed to exist; {remedy}"
    images = sorted({pod.spec.containers[0].image for pod in pods})
    for override in cluster.kubelets.profile.overrides:
        pattern = override.match.image or ""
        for image in images if pattern and pattern not in images else ():
            if fnmatchcase(image, pattern) or image.startswith(f"{pattern}:"):
                yield f'misses the override for "{pattern}"; write the whole image, "{image}"'
