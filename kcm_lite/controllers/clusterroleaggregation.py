"""Fill in the rules of each aggregated ClusterRole from the ClusterRoles that it selects.

The built-in ``admin``, ``edit`` and ``view`` roles get all of their rules this way.
See: upstream ``pkg/controller/clusterroleaggregation``.
"""

from collections.abc import Iterable
from typing import Any

from kcm_lite.api.codec.serial import convert
from kcm_lite.api.kinds.lookup import untyped
from kcm_lite.api.meta import LabelSelector, Object, OpenObject
from kcm_lite.api.selectors import label_selector_as_selector
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run

AGENT, QUEUE, WORKERS = "clusterrole-aggregation-controller", "ClusterRoleAggregator", 5
AGGREGATED = "aggregated"  # both the name of the index and its only value

type Rule = dict[str, tuple[str, ...]]


def rules_of(role: OpenObject) -> list[Rule]:
    """Return a role's rules without their empty fields, so that equal rules compare as equal."""
    return [
        {field: tuple(values) for field, values in rule.items() if values}
        for rule in role.extra.get("rules") or ()
    ]


def aggregated_rules(role: OpenObject, roles: Iterable[OpenObject]) -> list[Rule]:
    """Return the distinct rules of the selected roles, ordered by selector and then by role name.

    Raises:
        SelectorError: A selector is invalid.
    """
    name = role.metadata.name
    others = sorted((r for r in roles if r.metadata.name != name), key=lambda r: r.metadata.name)
    rules: list[Rule] = []
    for raw in role.extra["aggregationRule"].get("clusterRoleSelectors") or ():
        selector = label_selector_as_selector(convert(raw, LabelSelector))
        for other in others:
            if selector.matches(other.metadata.labels):
                rules.extend(rule for rule in rules_of(other) if rule not in rules)
    return rules


def _is_aggregated(role: Object) -> bool:
    return isinstance(role, OpenObject) and role.extra.get("aggregationRule") is not None


def _index(role: Object) -> tuple[str, ...]:
    return (AGGREGATED,) if _is_aggregated(role) else ()


def build(context: ControllerContext) -> Run:
    """Build the ClusterRole aggregation controller."""
    kind = untyped("rbac.authorization.k8s.io/v1", "ClusterRole")
    loop = ControlLoop(context, AGENT, queue=QUEUE)

    def aggregated(changed: OpenObject) -> list[str]:
        return [role.metadata.name for role in roles.indexer.by_index(AGGREGATED, AGGREGATED)]

    async def sync(name: str) -> None:
        role = roles.indexer.get(name)
        if role is None or not _is_aggregated(role):
            return
        rules = aggregated_rules(role, roles.indexer.list())
        if rules == rules_of(role):
            return
        body: dict[str, Any] = {"apiVersion": kind.API_VERSION, "kind": kind.KIND}
        body["metadata"] = {"name": name}
        if rules:  # otherwise the server removes the rules that this controller owns
            body["rules"] = [{field: [*values] for field, values in r.items()} for r in rules]
        await loop.client.call(
            "patch", kind, name=name, body=body, patch_type="apply", field_manager=AGENT, force=True
        )

    roles = loop.informer(kind)
    roles.add_indexers({AGGREGATED: _index})
    loop.watches(kind, aggregated)
    loop.add_workers(sync, WORKERS)
    return loop.run
