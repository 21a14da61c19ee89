"""Notice that the cluster's own manager runs one of our controllers too, without our Lease.

For example, we have cached a ReplicaSet, and one watch event then changes both its status and the
time of kube-controller-manager's ``status`` entry in ``managedFields``. That manager has just
written the status, so both of us are creating pods.

Either change alone proves nothing. Its entries remain after a handover, while we write the status,
and a restore from a backup sets ``managedFields`` of objects that already exist.
"""

from collections.abc import Callable
from functools import partial
from typing import Any

import msgspec

from kcm_lite.api.apps import Deployment, ReplicaSet
from kcm_lite.api.batch import Job
from kcm_lite.api.meta import Object
from kcm_lite.remote.watch import Observer

KINDS = {f"{kind.KIND.lower()}-controller": kind for kind in (Deployment, Job, ReplicaSet)}
MANAGERS = ("kube-controller-manager", "k3s", "kubelite")  # the last is MicroK8s


class Rivals:
    """Follows the objects that the informers receive, and calls ``stop`` for a rival's write.

    Attributes:
        problem: What the rival has written and what to do about it, or an empty string.
    """

    def __init__(self, stop: Callable[[], None]) -> None:
        self.problem = ""
        self._stop = stop
        # For each kind and key: a hash of the status, and the rivals' entries for it.
        self._seen: dict[type[Object], dict[str, tuple[int, set[tuple[str, str]]]]] = {}

    def on_built(self, controller: str) -> None:
        """Start to follow a controller's kind, if it is one of `KINDS`."""
        if controller in KINDS:
            self._seen[KINDS[controller]] = {}

    def observer(self, kind: type[Object], from_scratch: bool) -> Observer | None:
        """Return the function that receives an informer's events, if we follow its kind."""
        if kind not in self._seen:
            return None
        if from_scratch:  # or we would keep the objects whose deletion the watch has missed
            self._seen[kind].clear()
        return partial(self._observe, kind)

    def _observe(self, kind: type[Object], event: str, raw: dict[str, Any]) -> None:
        seen, metadata = self._seen[kind], raw.get("metadata", {})
        key = f"{metadata.get('namespace')}/{metadata.get('name')}"
        old = seen.pop(key, None)
        if event not in ("ADDED", "MODIFIED"):
            return

        status = hash(msgspec.json.encode(raw.get("status"), order="sorted"))
        entries = {
            (entry["manager"], entry.get("time", ""))
            for entry in metadata.get("managedFields") or ()
            if entry.get("manager") in MANAGERS and entry.get("subresource") == "status"
        }
        seen[key] = status, entries
        if event == "MODIFIED" and old and status != old[0] and (new := entries - old[1]):
            manager, _ = min(new)
            self.problem = self.problem or self._describe(manager, kind, key)
            self._stop()

    def _describe(self, manager: str, kind: type[Object], key: str) -> str:
        ours = ",".join(sorted(f"-{each.KIND.lower()}" for each in self._seen))
        return (
            f"{manager} has written the status of {kind.KIND} {key}, so it runs the {kind.KIND} "
            f"controller too. Stop that manager, or put {ours} at the front of its --controllers, "
            "and keep its entries (or * if it has none). Both managers may have created the same "
            "pods, so look for duplicates."
        )
