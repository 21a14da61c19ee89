"""Escalation prevention: a user can grant only the permissions that they hold.

See: kubernetes ``pkg/registry/rbac``.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import product

from kcm_lite.api.codec.fieldtable import normalize, type_of
from kcm_lite.api.errors import NotFound
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import OpenObject, replace
from kcm_lite.apiserver.auth.rbac import (
    GROUP,
    KINDS,
    Attributes,
    Denied,
    Rule,
    allows,
    authorize,
    grants,
    role_rules,
)
from kcm_lite.apiserver.auth.users import User
from kcm_lite.apiserver.registry import not_found
from kcm_lite.apiserver.store import Store

EVERYTHING: Sequence[Rule] = (
    {"verbs": ["*"], "apiGroups": ["*"], "resources": ["*"]},
    {"verbs": ["*"], "nonResourceURLs": ["*"]},
)


def check_escalation(
    store: Store, user: User, request: Attributes, new: OpenObject, old: OpenObject | None
) -> None:
    """Check the write of a role or a binding.

    Raises:
        Denied: The object grants more than the user holds, and the user has no ``escalate`` or
            ``bind`` permission for the role.
        NotFound: A binding's role does not exist, so its permissions are unknown.
    """
    if old is not None and _without_gc_fields(new) == _without_gc_fields(old):
        return
    namespace, fields = request.namespace, normalize(new.extra, type_of(new.API_VERSION, new.KIND))
    if new.KIND.endswith("Binding"):
        ref = fields.get("roleRef") or {}
        if ref.get("kind") not in ("Role", "ClusterRole") or not ref.get("name"):
            return  # validation rejects it
        bind = Attributes("bind", GROUP, KINDS[ref["kind"]].plural, "", namespace, ref["name"])
        if authorize(store, user, bind).allowed:
            return
        try:
            rules = role_rules(store, ref, namespace)
        except NotFound:
            raise not_found(KINDS[new.KIND], ref["name"]) from None  # sic
    elif authorize(store, user, request._replace(verb="escalate")).allowed:
        return
    else:
        rules = fields.get("rules") or ()
    request = request._replace(name=new.metadata.name)
    user_grants = list(grants(store, user, namespace))
    held = [rule for grant in user_grants for rule in grant.rules]
    if missing := _missing(held, rules):
        errors = " ".join(grant.error for grant in user_grants if grant.error)
        raise Denied(
            request,
            f"user {quote(user.name)} (groups={_go_list(user.groups)}) is attempting to grant RBAC"
            f" permissions not currently held:\n{_describe(missing)}"
            + (f"; resolution errors: [{errors}]" if errors else ""),
        )
    aggregates = any(role and role.extra.get("aggregationRule") for role in (new, old))
    if aggregates and _missing(held, EVERYTHING):
        raise Denied(request, "must have cluster-admin privileges to use the aggregationRule")


def _without_gc_fields(obj: OpenObject) -> object:
    """Return what is compared to let the garbage collector update any role or binding."""
    meta = obj.metadata
    return meta.labels, meta.annotations, replace(obj, metadata=type(meta)())


def _missing(held: Sequence[Rule], requested: Iterable[Rule]) -> list[Attributes]:
    """Return the single permissions in ``requested`` that no held rule allows."""
    permissions = (permission for rule in requested for permission in _permissions(rule))
    # A rule for the empty name does not stand in for a rule without names.
    unnamed = [rule for rule in held if not rule.get("resourceNames")]
    return [p for p in permissions if not any(allows(r, p) for r in (held if p.name else unnamed))]


def _permissions(rule: Rule) -> Iterator[Attributes]:
    """Split a rule into single permissions. A wildcard is kept, so only a wildcard allows it."""
    verbs, groups, resources, urls, names = (
        rule.get(field) or ()
        for field in ("verbs", "apiGroups", "resources", "nonResourceURLs", "resourceNames")
    )
    for group, full_resource, name, verb in product(groups, resources, names or ("",), verbs):
        resource, _, subresource = full_resource.partition("/")
        yield Attributes(verb, group, resource, subresource, name=name)
    for url, verb in product(urls, verbs):
        yield Attributes(verb, path=url)


def _describe(permissions: Iterable[Attributes]) -> str:
    """Format permissions as rules, one per line, with the verbs of each resource together."""
    lines, verbs = set[str](), dict[str, list[str]]()
    for p in permissions:
        if p.path is not None:
            lines.add(f"{{NonResourceURLs:{_go_list([p.path])}, Verbs:{_go_list([p.verb])}}}")
            continue
        target = f"APIGroups:{_go_list([p.group])}, Resources:{_go_list([p.full_resource])}"
        target += f", ResourceNames:{_go_list([p.name])}" if p.name else ""
        verbs.setdefault(target, []).append(p.verb)
    lines.update(f"{{{target}, Verbs:{_go_list(listed)}}}" for target, listed in verbs.items())
    return "\n".join(sorted(lines))


def _go_list(values: Iterable[str]) -> str:
    return f"[{' '.join(map(quote, values))}]"
