"""Remember what each pod waits for, so that a change retries only the pods that it concerns."""

from collections.abc import Callable, Hashable, Sequence


class Waiting:
    """Pods that wait for any of several objects, which keys identify. Each pod is retried once."""

    def __init__(self) -> None:
        self._pods: dict[str, tuple[Sequence[Hashable], Callable[[], None]]] = {}  # by UID
        self._uids: dict[Hashable, dict[str, None]] = {}

    def add(self, uid: str, keys: Sequence[Hashable], retry: Callable[[], None]) -> None:
        """Replace what a pod waits for."""
        self.discard(uid)
        self._pods[uid] = [*dict.fromkeys(keys)], retry
        for key in keys:
            self._uids.setdefault(key, {})[uid] = None

    def discard(self, uid: str) -> None:
        """Forget a pod."""
        keys, _ = self._pods.pop(uid, ((), None))
        for key in keys:
            del self._uids[key][uid]
            if not self._uids[key]:
                del self._uids[key]

    def notify(self, key: Hashable) -> None:
        """Retry the pods that wait for a key."""
        for uid in list(self._uids.get(key, ())):
            _, retry = self._pods[uid]
            self.discard(uid)
            retry()
