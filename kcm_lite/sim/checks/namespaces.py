"""Invariants of the namespace and ServiceAccount controllers."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from kcm_lite.api.core import Namespace
from kcm_lite.api.meta import Object
from kcm_lite.controllers.serviceaccount import AGENT as ACCOUNTS
from kcm_lite.sim.checks.world import Rule, World
from kcm_lite.trace import ApiWrite


def _emptied(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    if isinstance(w.old, Namespace) and w.new is None:
        name = w.old.metadata.name
        left = [o for o in world.objects.values() if o.metadata.namespace == name]
        if left:
            yield w.old, f"was removed while it still contained {len(left)} objects"


def _account(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    account = w.old or w.new
    if w.agent == ACCOUNTS and account and (w.old or account.metadata.name != "default"):
        yield account, "was written by a controller that only adds missing default accounts"


RULES: Mapping[str, tuple[str, Rule]] = {
    "emptied": ("a namespace is removed only when it is empty", _emptied),
    "account": ("the ServiceAccount controller only creates missing default accounts", _account),
}
"""The description and check function of each invariant, by name."""
