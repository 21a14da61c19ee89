"""Delete bootstrap tokens when they expire."""

import math
from contextlib import suppress

from kcm_lite.api.errors import Conflict, NotFound
from kcm_lite.api.meta import DeleteOptions, Preconditions
from kcm_lite.controllers.bootstrap.tokens import NAMESPACE, SECRET, is_token, seconds_left
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run


def build(context: ControllerContext) -> Run:
    """Build the token cleaner."""
    loop = ControlLoop(context, "token-cleaner", queue="token_cleaner")
    secrets = loop.reconciles(SECRET, on=("add", "update"), when=is_token)

    async def sync(key: str) -> None:
        secret = secrets.indexer.get(key)
        if secret is None or not is_token(secret):
            return
        left, meta = seconds_left(secret, loop.clock.now()), secret.metadata
        if left <= 0:
            options = DeleteOptions(preconditions=Preconditions(uid=meta.uid))
            with suppress(NotFound, Conflict):  # deleted already, or replaced by a new token
                await loop.client.delete(SECRET, NAMESPACE, meta.name, options)
        elif left < math.inf:
            loop.queue.add_after(key, left)

    loop.add_workers(sync)
    return loop.run
