# Generated from book/kubernetes/05_api_server.ipynb by tools/tangle.py; edit it there.

"""The API server's entry point, which handles requests and returns objects or typed errors.

>>> from kcm_lite.api.core import ConfigMap
>>> from kcm_lite.clock import VirtualClock
>>> server = APIServer(VirtualClock())
>>> stored = server.create(ConfigMap(metadata=ObjectMeta(namespace="default", name="a")))
>>> server.get(ConfigMap, "default", "a") is stored
True

See: chapter *The API server*.
"""

import copy
import random
from collections import deque
from collections.abc import Callable, Sequence
from functools import cache
from typing import Any, TypeVar

from kcm_lite.api.core import Namespace, Pod
from kcm_lite.api.errors import MethodNotSupported, NotFound, StatusError
from kcm_lite.api.kinds.lookup import Kinds, plain
from kcm_lite.api.meta import DeleteOptions, Object, ObjectMeta, OpenObject, object_key, replace
from kcm_lite.api.request import ObjectList, Request
from kcm_lite.api.scheme import BY_TYPE, ON_LEAVING, Resource
from kcm_lite.api.validation.builtin.certificates import is_request
from kcm_lite.api.validation.builtin.options import check_options
from kcm_lite.apiserver.admission import ADMISSION
from kcm_lite.apiserver.apply.check import check_manifest
from kcm_lite.apiserver.deletion import delete, delete_collection
from kcm_lite.apiserver.patch import patch
from kcm_lite.apiserver.registry import Plugin, Registry, create, find, update
from kcm_lite.apiserver.requests.fieldvalidation import current_object, validate_fields
from kcm_lite.apiserver.requests.paging import check_resource_version, list_page
from kcm_lite.apiserver.store import Sink, Store, Table, new_store, send_bookmarks, subscribe
from kcm_lite.apiserver.subresources import SUBRESOURCES
from kcm_lite.clock import Clock
from kcm_lite.trace import ApiWrite, Trace

# %% book/kubernetes/05_api_server.ipynb#f83c38cf
T = TypeVar("T", bound=Object)
Verb = Callable[[Registry, Table, Request], Any]

NAMESPACES = ("default", "kube-node-lease", "kube-public", "kube-system")  # in every cluster


# %% book/kubernetes/05_api_server.ipynb#d92e0daf
def get(reg: Registry, table: Table, request: Request) -> Object:
    """Return one object."""
    return find(table, request.namespace, request.name)


def list_objects(reg: Registry, table: Table, request: Request) -> ObjectList[Object]:
    """Return the matching objects, sorted by key, and the list's resource version."""
    return list_page(reg.store, table, request)


# The handler for each combination of verb and subresource.
VERBS: dict[tuple[str, str], Verb] = {
    ("get", ""): get,
    ("get", "status"): get,
    ("list", ""): list_objects,
    ("create", ""): create,
    ("update", ""): update,
    ("update", "status"): update,
    ("patch", ""): patch,
    ("patch", "status"): patch,
    ("get", "approval"): get,
    ("update", "approval"): update,
    ("patch", "approval"): patch,
    ("delete", ""): delete,
    ("deletecollection", ""): delete_collection,
    **SUBRESOURCES,
}


# %% book/kubernetes/05_api_server.ipynb#88a989a0
def serves(resource: Resource, subresource: str) -> bool:
    """Whether objects of this kind have the subresource in any API version."""
    if any(serves(version, subresource) for version in resource._versions.values()):
        return True
    match subresource:
        case "":
            return True
        case "status":
            return resource.has_status
        case "scale":
            return resource.has_scale
        case "approval":
            return is_request(resource.type)
        case "binding" | "ephemeralcontainers" | "eviction" | "resize":
            return resource.type is Pod
        case _:
            return resource.type is Namespace and subresource == "finalize"


@cache
def route(kind: type[Object], verb: str, subresource: str) -> Verb:
    """Return the function that serves a request.

    Raises:
        NotFound: There is no such kind or subresource.
        MethodNotSupported: The resource does not support the verb.
    """
    resource = BY_TYPE.get(kind)
    if resource is None or not serves(resource, subresource):
        raise NotFound("the server could not find the requested resource")
    if resource.group_resource == "subjectaccessreviews.authorization.k8s.io" and verb == "create":
        from kcm_lite.apiserver.auth.reviews import review_access  # few simulations need RBAC

        return review_access
    serve = VERBS.get((verb, subresource))
    if serve is None or (kind is Namespace and verb == "deletecollection"):
        what = resource.group_resource
        raise MethodNotSupported(f'{verb} is not supported on resources of kind "{what}"')
    return serve


ON_LEAVING.append(route.cache_clear)


# %% book/kubernetes/05_api_server.ipynb#dcb1b1d8
def serve(reg: Registry, request: Request) -> Any:
    """Handle a request. Writes are recorded in the trace even if they are rejected."""
    if request.dry_run and request.verb not in ("get", "list"):
        return _dry_run(reg, request)
    try:
        verb = route(request.type, request.verb, request.subresource)
        table = reg.store.tables[request.type]
        check_options(request)
        if request.field_selector is not None:
            request.field_selector.check(request.type, request.api_version)
        if request.resource_version and request.verb == "get":
            check_resource_version(reg.store, request.resource_version)
        if request.patch_type == "apply":
            check_manifest(request)
        if request.field_validation == "Strict":
            validate_fields(request, current_object(table, request))
        return verb(reg, table, request)
    except StatusError as error:
        if reg.trace is not None and request.verb not in ("get", "list"):
            reg.trace.write(refusal(reg.clock.time(), request, error))
        raise


def refusal(t: float, request: Request, error: StatusError) -> ApiWrite:
    """Return the trace record for a rejected write."""
    name, resource = request.name, BY_TYPE.get(request.type)
    if not name and isinstance(request.body, Object):
        name = request.body.metadata.name or request.body.metadata.generate_name
    return ApiWrite(
        t,
        request.agent,
        request.verb,
        resource.name if resource else request.type.KIND,
        request.subresource,
        request.namespace,
        name,
        error.code,
        error.message,
        patch=request.body if request.verb == "patch" else None,
        options=request.options,
    )


# %% book/kubernetes/05_api_server.ipynb#dry-run
class _TableCopies(dict[type[Object], Table]):
    """Tables that are copied on first access, without their watchers."""

    def __init__(self, tables: dict[type[Object], Table]) -> None:
        self.tables = tables

    def __missing__(self, kind: type[Object]) -> Table:
        table = self.tables[kind]
        self[kind] = Table(table.resource, deque(maxlen=1), dict(table.objects))
        return self[kind]


def _dry_run(reg: Registry, request: Request) -> Any:
    """Return the result of a write without changing the store, trace or random generator."""
    scratch = copy.copy(reg)
    scratch.store = Store(_TableCopies(reg.store.tables), reg.store.revision)
    scratch.rng, scratch.trace = copy.copy(reg.rng), None
    result = serve(scratch, replace(request, dry_run=False))

    def with_stored_version(obj: Object) -> Object:  # the new version exists only in the copy
        old = reg.store.tables[request.type].objects.get(object_key(obj))
        version = old.metadata.resource_version if old is not None else ""
        return replace(obj, metadata=replace(obj.metadata, resource_version=version))

    if isinstance(result, tuple):
        return tuple(map(with_stored_version, result))
    return None if result is None else with_stored_version(result)


# %% book/kubernetes/05_api_server.ipynb#cead22d6
class Verbs:
    """Convenience methods that wrap ``handle``. Extra keyword arguments go to `Request`."""

    def handle(self, request: Request) -> Any:
        """Handle a request."""
        raise NotImplementedError

    def create(self, obj: T, **more: Any) -> T:
        """Create an object in the namespace given in its metadata."""
        return self._put("create", obj, **more)

    def update(self, obj: T, **more: Any) -> T:
        """Replace an object. Pass ``subresource="status"`` to update its status."""
        return self._put("update", obj, **more)

    def get(self, type: type[T], namespace: str, name: str, **more: Any) -> T:
        """Return one object."""
        return self._ask("get", type, namespace, name, **more)

    def list(self, type: type[T], namespace: str = "", **more: Any) -> ObjectList[T]:
        """Return the objects that ``label_selector`` and ``field_selector`` select."""
        request = Request(verb="list", type=type, namespace=namespace, **more)
        found: ObjectList[T] = self.handle(request)
        return found

    def patch(self, type: type[T], namespace: str, name: str, body: Any, **more: Any) -> T:
        """Patch an object. ``patch_type`` defaults to a JSON merge patch."""
        return self._ask(
            "patch", type, namespace, name, body=body, **{"patch_type": "merge", **more}
        )

    def delete(
        self,
        type: type[T],
        namespace: str,
        name: str,
        options: DeleteOptions | None = None,
        **more: Any,
    ) -> T:
        """Delete an object or mark it for deletion, and return its latest state."""
        return self._ask("delete", type, namespace, name, options=options, **more)

    def _put(self, verb: str, obj: T, **more: Any) -> T:
        meta = obj.metadata
        return self._ask(verb, type(obj), meta.namespace, meta.name, body=obj, **more)

    def _ask(self, verb: str, type: type[T], namespace: str, name: str, **more: Any) -> T:
        request = Request(verb=verb, type=type, namespace=namespace, name=name, **more)
        result: T = self.handle(request)
        return result


# %% book/kubernetes/05_api_server.ipynb#ab787323
class APIServer(Verbs):
    """An in-memory API server that handles each request atomically and without latency.

    Args:
        clock: The source of timestamps.
        trace: Records every write, including rejected ones.
        rng: The source of UIDs and generated names.
        history: The number of changes to keep per kind for resuming watches, or None for all.
        admission: The admission plugins, in the order in which they run.

    Attributes:
        kinds: All kinds that the server supports, including custom resources.
    """

    def __init__(
        self,
        clock: Clock,
        *,
        trace: Trace | None = None,
        rng: random.Random | None = None,
        history: int | None = 10_000,
        admission: Sequence[Plugin] = ADMISSION,
    ) -> None:
        self.store = new_store(history=None if history is None else int(history))
        rng = rng or random.Random(0)
        self.registry = Registry(clock, self.store, rng, trace, tuple(admission))
        self.kinds = Kinds(in_process=True)
        for name in NAMESPACES:
            self.create(Namespace(metadata=ObjectMeta(name=name)), agent="kube-apiserver")

    def handle(self, request: Request) -> Any:
        """Handle a request.

        Returns:
            The object, an `ObjectList`, None for a binding, or a tuple for a deletecollection.

        Raises:
            StatusError: The request was rejected. The subclass, such as `NotFound` or
                `Conflict`, gives the reason.
        """
        result = serve(self.registry, request)
        # Controllers watch a built-in kind without a class only once it has objects.
        stored = isinstance(result, OpenObject) and result.metadata.uid and not request.dry_run
        if stored and (resource := plain(result.API_VERSION, result.KIND)):
            self.kinds.add(resource)
        return result

    def subscribe(self, type: type[Object], sink: Sink, **more: Any) -> Callable[[], None]:
        """Watch a kind; the arguments are those of `kcm_lite.apiserver.store.subscribe`."""
        if type not in BY_TYPE:
            raise NotFound("the server could not find the requested resource")
        return subscribe(self.store, self.store.tables[type], sink, **more)

    def send_bookmarks(self) -> None:
        """Send a bookmark to every watcher that enabled bookmarks."""
        send_bookmarks(self.store)
