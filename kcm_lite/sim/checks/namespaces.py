"""What the controllers of namespaces and of their accounts promise."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from kcm_lite.api.core import Namespace
from kcm_lite.api.meta import Object
from kcm_lite.controllers.serviceaccount.sync import AGENT as ACCOUNTS
from kcm_lite.sim.checks.world import Rule, World
from kcm_lite.trace import ApiWrite


def _emptied(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    if isinstance(w.old, Namespace) and w.new is None:
        name = w.old.metadata.name
        left = [o for o in world.objects.values() if o.metadata.namespace == name]
        if left:
            yield w.old, f"is gone, and {len(left)} objects are still in it"


def _account(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    account = w.old or w.new
    if w.agent == ACCOUNTS and account and (w.old or account.metadata.name != "default"):
        yield account, "was written by a controller that only adds missing default accounts"


RULES: Mapping[str, tuple[str, Rule]] = {
    "emptied": ("a namespace goes when nothing is left in it", _emptied),
    "account": ("a missing default account is created, and no other one is touched", _account),
}
"""What each rule promises, and how it is checked."""
