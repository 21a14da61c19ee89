"""Remember what each pod waits for, so that a change retries only the pods that it concerns."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Sequence


class Waiting:
    """Pods that wait for any of several things. Each pod is retried once."""

    def __init__(self) -> None:
        self._pods: dict[str, tuple[Sequence[Hashable], Callable[[], None]]] = {}  # by UID
        self._uids: dict[Hashable, dict[str, None]] = {}

    def add(self, uid: str, things: Sequence[Hashable], retry: Callable[[], None]) -> None:
        """Replace what a pod waits for."""
        self.discard(uid)
        self._pods[uid] = [*dict.fromkeys(things)], retry
        for thing in things:
            self._uids.setdefault(thing, {})[uid] = None

    def discard(self, uid: str) -> None:
        """Forget a pod."""
        things, _ = self._pods.pop(uid, ((), None))
        for thing in things:
            del self._uids[thing][uid]
            if not self._uids[thing]:
                del self._uids[thing]

    def notify(self, thing: Hashable) -> None:
        """Retry the pods that wait for something."""
        for uid in list(self._uids.get(thing, ())):
            _, retry = self._pods[uid]
            self.discard(uid)
            retry()
