"""What the toolkit remembers about each object. A restart loses it, which costs one request."""

from dataclasses import dataclass
from weakref import WeakKeyDictionary

from .client import APIError, Client
from .fields import apply_to
from .informer import Informer
from .objects import Object, key_of

PROMPT_REPAIRS = 5  # in a row; each further one waits twice as long, up to a minute
QUIET_PERIOD = 600  # seconds without a repair, after which the count starts again


@dataclass(slots=True)
class History:
    """Our last write to one object."""

    uid: str = ""
    manifest: str = ""  # the hash of what we sent
    result: str = ""  # the hash of our part of the stored object
    repairs: int = 0
    repaired_at: float = 0.0
    postponed: tuple[float, str] | None = None  # until when, and why
    reported_at: float = 0.0  # when `reporting` last wrote a failure to its status

    def count_repair(self, now: float) -> None:
        """Record that we have undone someone's edit."""
        self.repairs, self.repaired_at, self.postponed = self.repairs + 1, now, None

    async def slow_down(self, client: Client, actual: Object | None, manifest: Object) -> None:
        """Raise an error while a repair has to wait, because someone keeps undoing them."""
        if client.now() > self.repaired_at + QUIET_PERIOD:
            self.repairs = 0
        if self.repairs < PROMPT_REPAIRS:
            return
        if not self.postponed:
            problem = f"another client keeps changing {manifest['kind']} {key_of(manifest)}"
            try:  # without force, the API server names the manager and the field
                await apply_to(client, actual, manifest, "force=false&dryRun=All")
            except APIError as error:
                if not str(error).startswith("Apply failed"):
                    raise
                problem += f": {error}"
            delay = min(2 ** (self.repairs - PROMPT_REPAIRS + 1), 60)
            self.postponed = client.now() + delay, problem
        if client.now() < self.postponed[0]:
            raise APIError({"reason": "Contested", "message": self.postponed[1]})


HISTORIES: WeakKeyDictionary[Informer, dict[str, History]] = WeakKeyDictionary()


def history_of(informer: Informer, key: str) -> History:
    """Return an object's history, which outlives the object for a while."""
    histories = HISTORIES.setdefault(informer, {})
    if len(histories) > 2 * len(informer.cache) + 1000:
        for deleted in histories.keys() - informer.cache.keys():
            del histories[deleted]
    return histories.setdefault(key, History())


def forget_manifest(obj: Object) -> None:
    """Record that we no longer desire an object, so that creating it again is not a repair."""
    for histories in HISTORIES.values():
        history = histories.get(key_of(obj))
        if history and history.uid == obj["metadata"]["uid"]:
            history.manifest = ""
