"""Ask the API server's authorizer about the requests that a sandbox has recorded.

A sandbox allows everything, so one run shows all missing rules, where a cluster would stop at the
first. The roles and bindings are replayed into a second server, which also has the default roles.
Each request is then judged by those that existed at its time: a RoleBinding that is created before
its Role is rejected, as on a cluster, even though the Role exists in the end.
"""

from collections.abc import Iterable, Iterator

from kcm_lite.api.errors import NotFound
from kcm_lite.api.meta import OpenObject
from kcm_lite.apiserver.auth.attributes import request_attributes
from kcm_lite.apiserver.auth.bootstrap import create_default_roles
from kcm_lite.apiserver.auth.escalation import check_escalation
from kcm_lite.apiserver.auth.rbac import GROUP, KINDS, Attributes, Denied, authorize
from kcm_lite.apiserver.auth.users import User, account_user
from kcm_lite.apiserver.registry import key_of
from kcm_lite.apiserver.requests.url import parse_url
from kcm_lite.apiserver.server import APIServer
from kcm_lite.apiserver.store import Store, commit
from kcm_lite.sim.sandbox import Sandbox, SentRequest
from kcm_lite.sim.sandbox.journal import UnstoredGrant
from kcm_lite.trace import ApiWrite

type Event = ApiWrite | UnstoredGrant | SentRequest


def missing_permissions(
    sandbox: Sandbox, service_account: str, *, also: Iterable[SentRequest] = ()
) -> list[str]:
    """Return what RBAC would have denied, if a sandbox's managers had run as a ServiceAccount.

    Apply the ServiceAccount's roles and bindings to the sandbox before you start a manager. The
    default roles, such as ``view``, exist too.

    Args:
        sandbox: The sandbox, after the run.
        service_account: ``namespace/name``.
        also: More requests to check, such as modified copies of those in ``sandbox.requests``.

    Returns:
        A rule in YAML for each resource that lacks verbs. Then, an explanation for each role or
        binding that the ServiceAccount may not write, because it grants more than that holds.

    Raises:
        ValueError: ``service_account`` is not ``namespace/name``.
    """
    namespace, _, name = service_account.partition("/")
    if not namespace or not name:
        raise ValueError(f"service_account: got {service_account!r}, want namespace/name")
    user = account_user(namespace, name)
    server = APIServer(sandbox.clock)
    create_default_roles(server)
    missing_verbs: dict[tuple[str, str], list[str]] = {}
    escalations: dict[str, str] = {}  # by role, because one remedy also allows its bindings
    for event in _in_order(sandbox, also):
        if isinstance(event, ApiWrite | UnstoredGrant):
            write = event if isinstance(event, ApiWrite) else _as_write(server.store, event)
            if _is_manager(write.agent) and (problem := _escalation(server.store, user, write)):
                escalations.setdefault(_role_of(write), problem)
            if isinstance(event, ApiWrite):
                _replay(server.store, event)
            continue
        for needed in _needed(event):
            if not authorize(server.store, user, needed).allowed:
                verbs = missing_verbs.setdefault((needed.group, needed.full_resource), [])
                if needed.verb not in verbs:
                    verbs.append(needed.verb)
    rules = [
        f'- {{apiGroups: ["{group}"], resources: [{resource}], verbs: [{", ".join(verbs)}]}}'
        for (group, resource), verbs in missing_verbs.items()
    ]
    return rules + list(escalations.values())


def _is_manager(identity: str) -> bool:
    """Tell a process of `Sandbox.start` from the user and the built-in controllers."""
    return identity.startswith("manager-")


def _in_order(sandbox: Sandbox, also: Iterable[SentRequest]) -> list[Event]:
    """Return the writes to roles and bindings, and the managers' requests."""
    events: list[Event] = []
    for write in sandbox.trace.of(ApiWrite):
        obj = write.new or write.old
        if obj and write.code < 300 and f"{GROUP}/v1" == obj.API_VERSION:
            events.append(write)
    events += sandbox._journal.unstored_grants
    for request in (*sandbox.requests, *sandbox._watches, *also):
        if _is_manager(request.identity):
            events.append(request)
    return sorted(events, key=lambda event: event.t if isinstance(event, ApiWrite) else event.time)


def _needed(request: SentRequest) -> Iterator[Attributes]:
    attributes = request_attributes(request._parsed or parse_url(request.method, request.path))
    if attributes.path is not None or (attributes.verb == "list" and request.code == 404):
        return  # the path is wrong, so no rule would help
    yield attributes
    if request._has_created or request.code == 201:  # an update or an apply can create too
        yield attributes._replace(verb="create")


def _as_write(store: Store, grant: UnstoredGrant) -> ApiWrite:
    """Return the record that the trace would have if the server had stored the object."""
    request = grant.request
    resource = KINDS[grant.obj.KIND]
    name = grant.obj.metadata.name
    old = None
    if request.verb != "create":
        old = store.tables[resource.type].objects.get(key_of(request.namespace, name))
    target = resource.plural, "", request.namespace, name
    return ApiWrite(grant.time, request.agent, request.verb, *target, 200, old=old, new=grant.obj)


def _replay(store: Store, write: ApiWrite) -> None:
    obj = write.new or write.old
    assert obj is not None
    table, key = store.tables[KINDS[obj.KIND].type], key_of(write.namespace, write.name)
    commit(store, table, key, table.objects.get(key), write.new)


def _role_of(write: ApiWrite) -> str:
    """Return the role that was written, or the one to which a written binding refers."""
    assert isinstance(write.new, OpenObject)
    role = write.new.extra.get("roleRef") or {"kind": write.new.KIND, "name": write.name}
    return f"{role['kind']} {role['name']}"


def _escalation(store: Store, user: User, write: ApiWrite) -> str:
    """Return why the API server would reject the write of a role or a binding, and the remedy."""
    new, old = write.new, write.old
    if new is None or write.verb == "delete":
        return ""
    assert isinstance(new, OpenObject) and isinstance(old, OpenObject | None)
    request = Attributes(write.verb, GROUP, KINDS[new.KIND].plural, "", write.namespace, write.name)
    subject = f"{new.KIND} {write.name}"
    role = new.extra.get("roleRef")
    try:
        check_escalation(store, user, request, new, old)
    except NotFound:
        return f"{subject} refers to {_role_of(write)}; create that first"
    except Denied as error:
        if role is None:
            denial = error.message.partition(" is forbidden: ")[2]
            lacking = denial.partition("not currently held:")[2] or f" {denial}"
            return f"{subject} grants what the ServiceAccount must hold itself:{lacking}"
        resources = KINDS[role["kind"]].plural
        return (
            f"{subject} needs every permission of {_role_of(write)}, or else this rule:"
            f"\n- {{apiGroups: [{GROUP}], resources: [{resources}], "
            f"resourceNames: [{role['name']}], verbs: [bind]}}"
        )
    return ""
