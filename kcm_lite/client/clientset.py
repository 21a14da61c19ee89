"""A typed, rate-limited client for the Kubernetes API.

See: chapter *Options in depth*; upstream ``k8s.io/client-go/rest`` and ``kubernetes``.
"""

from collections.abc import Coroutine, Mapping, Sequence
from typing import Any, Protocol, cast

from kcm_lite.api.autoscaling import Scale
from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import DeleteOptions, Object
from kcm_lite.api.request import ObjectList, Request
from kcm_lite.client.ratelimit import TokenBucket
from kcm_lite.client.transport import Transport, Watch
from kcm_lite.clock import Clock
from kcm_lite.util.values import plain_arguments

type Patch = Mapping[str, Any] | Sequence[Mapping[str, Any]]
"""A merge patch, a strategic merge patch, or a list of JSON Patch operations."""


class RequestMetrics(Protocol):
    """The interface through which a client reports request metrics."""

    def request(self, verb: str, code: int) -> None:
        """Record a request's HTTP status code, or 0 if there was no response."""

    def retried(self, verb: str, code: int) -> None:
        """Record that a request failed and will be retried."""

    def throttled(self, verb: str, seconds: float) -> None:
        """Record how long a request waited for the rate limiter, which may be 0 seconds."""

    def took(self, verb: str, seconds: float) -> None:
        """Record a request's total latency, including throttling and retries."""


MAX_RETRIES = 10


def pause_before_retry(request: Request, error: Exception) -> float:
    """Return the retry delay in seconds, or 0 if the error should be raised to the caller.

    The server sets the delay with Retry-After. Reads are also retried after a connection reset.
    """
    if isinstance(error, StatusError):
        return error.retry_after if error.code == 429 or error.code >= 500 else 0.0
    retriable = isinstance(error, ConnectionResetError) and request.verb in ("get", "list")
    return 1.0 if retriable else 0.0


async def counted(transport: Transport, request: Request, metrics: RequestMetrics) -> Any:
    """Send a request and record its status code."""
    try:
        response = await transport.call(request)
    except (StatusError, OSError) as error:
        metrics.request(request.verb, code_of(error))
        raise
    metrics.request(request.verb, 201 if request.verb == "create" else 200)
    return response


def code_of(error: Exception) -> int:
    """Return an error's HTTP status code, or 0 if the server did not respond."""
    return error.code if isinstance(error, StatusError) else 0


async def timed(
    sent: Coroutine[Any, Any, Any], verb: str, clock: Clock, metrics: RequestMetrics
) -> Any:
    """Await a request and record its latency, whether it succeeds or fails."""
    start = clock.time()
    try:
        return await sent
    finally:
        metrics.took(verb, round(clock.time() - start, 9))


async def send(caller: Client, request: Request) -> Any:
    """Send a request, retrying if appropriate. Each attempt waits for the rate limiter."""
    left, metrics = MAX_RETRIES, caller.metrics
    while True:
        delay = caller.bucket.reserve() if caller.bucket is not None else 0.0
        if caller.bucket is not None and metrics is not None:
            metrics.throttled(request.verb, delay)
        if delay:
            await caller.clock.sleep(delay)
        try:
            if metrics is None:
                return await caller.transport.call(request)
            return await counted(caller.transport, request, metrics)
        except (StatusError, OSError) as error:
            pause = pause_before_retry(request, error)
            if not (left and pause):
                raise
            if metrics is not None:
                metrics.retried(request.verb, code_of(error))
        left -= 1
        await caller.clock.sleep(pause)


class Client:
    """An API client for one user agent. All requests except watches share one token bucket.

    Args:
        transport: The connection to the API server.
        agent: The user agent, usually the controller's name.
        qps: The sustained rate, in requests per second. Zero or less disables rate limiting.
        burst: How many requests can be sent without delay after an idle period. At least 1.
        metrics: Where to record request metrics, if anywhere.
    """

    @plain_arguments
    def __init__(
        self,
        transport: Transport,
        clock: Clock,
        *,
        agent: str = "",
        qps: float = 20.0,
        burst: int = 30,
        metrics: RequestMetrics | None = None,
    ) -> None:
        if qps > 0 and burst < 1:
            raise ValueError(f"burst must be at least 1, got {burst}")
        self.transport, self.clock, self.agent = transport, clock, agent
        self.qps, self.burst, self.metrics = qps, burst, metrics
        self.bucket = TokenBucket(qps, burst, clock) if qps > 0 else None

    def call(self, verb: str, kind: type[Object], **rest: Any) -> Coroutine[Any, Any, Any]:
        """Wait for a token, send a request and return the response.

        Additional keyword arguments are passed to `Request`.

        Raises:
            StatusError: The server rejected the request.
            OSError: The server could not be reached.
        """
        request = Request(verb=verb, type=kind, agent=self.agent, **rest)
        sent = send(self, request)
        return sent if self.metrics is None else timed(sent, verb, self.clock, self.metrics)

    async def get[T: Object](self, kind: type[T], namespace: str, name: str) -> T:
        """Fetch the current state of an object from the API server.

        Raises:
            NotFound: The object does not exist.
        """
        return cast(T, await self.call("get", kind, namespace=namespace, name=name))

    async def list[T: Object](
        self,
        kind: type[T],
        namespace: str = "",
        *,
        label_selector: Any = None,
        field_selector: Any = None,
    ) -> ObjectList[T]:
        """List the objects in a namespace, or in all namespaces if ``namespace`` is empty.

        The result includes the list's ``resourceVersion``.
        """
        selectors = {"label_selector": label_selector, "field_selector": field_selector}
        found = await self.call("list", kind, namespace=namespace, **selectors)
        return cast(ObjectList[T], found)

    def watch(
        self, kind: type[Object], namespace: str = "", *, resource_version: str = "", **rest: Any
    ) -> Watch:
        """Start a watch, bypassing the rate limiter. See `Transport.watch` for more arguments."""
        return self.transport.watch(
            kind,
            namespace=namespace,
            resource_version=resource_version,
            client=self.agent,
            **rest,
        )

    async def create[T: Object](self, obj: T) -> T:
        """Create an object.

        Raises:
            AlreadyExists: An object with this name already exists.
            Forbidden: Admission rejected the object, for example because of a quota or a
                terminating namespace.
            Invalid: The object failed validation.
        """
        meta = obj.metadata
        created = await self.call(
            "create", type(obj), namespace=meta.namespace, name=meta.name, body=obj
        )
        return cast(T, created)

    async def update[T: Object](self, obj: T, *, subresource: str = "") -> T:
        """Replace an object.

        Raises:
            Conflict: The stored object has changed since ``obj`` was read.
            NotFound: The object does not exist.
        """
        meta = obj.metadata
        rest = {"namespace": meta.namespace, "name": meta.name, "subresource": subresource}
        return cast(T, await self.call("update", type(obj), body=obj, **rest))

    async def update_status[T: Object](self, obj: T) -> T:
        """Replace only an object's status. Raises the same errors as `update`."""
        return await self.update(obj, subresource="status")

    async def patch[T: Object](
        self,
        kind: type[T],
        namespace: str,
        name: str,
        patch: Patch,
        *,
        patch_type: str = "merge",
        subresource: str = "",
    ) -> T:
        """Patch an object. ``patch_type`` is ``merge``, ``strategic`` or ``json``."""
        rest = {"body": patch, "patch_type": patch_type, "subresource": subresource}
        return cast(T, await self.call("patch", kind, namespace=namespace, name=name, **rest))

    async def delete(
        self, kind: type[Object], namespace: str, name: str, options: DeleteOptions | None = None
    ) -> None:
        """Delete an object, or mark it for deletion if it has finalizers or a grace period.

        Raises:
            NotFound: The object does not exist.
            Conflict: A precondition in ``options`` failed.
        """
        await self.call("delete", kind, namespace=namespace, name=name, options=options)


async def get_scale(client: Client, kind: type[Object], namespace: str, name: str) -> Scale:
    """Return the replica counts of a workload."""
    found = await client.call("get", kind, namespace=namespace, name=name, subresource="scale")
    return cast(Scale, found)


async def update_scale(client: Client, kind: type[Object], scale: Scale) -> Scale:
    """Set the desired replica count of the workload that ``scale`` was read from."""
    meta = scale.metadata
    rest = {"namespace": meta.namespace, "name": meta.name, "subresource": "scale"}
    return cast(Scale, await client.call("update", kind, body=scale, **rest))
