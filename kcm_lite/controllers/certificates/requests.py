"""What the certificate controllers share: a CSR's status, and the control loop over CSRs."""

from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from importlib.util import find_spec
from typing import Any

from kcm_lite.api.errors import Conflict, NotFound
from kcm_lite.api.kinds.lookup import untyped
from kcm_lite.api.meta import OpenObject, replace
from kcm_lite.api.validation.builtin.certificates import conditions_of, status_of
from kcm_lite.client.ratelimit import RateLimiter
from kcm_lite.clock import Clock
from kcm_lite.controllers.certificates.settings import AGENT, QUEUE
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop
from kcm_lite.reconcile.retry import backoff_limiter
from kcm_lite.util.extras import install_hint

CSR = untyped("certificates.k8s.io/v1", "CertificateSigningRequest")
WORKERS = 5

type Handle = Callable[[ControlLoop, OpenObject], Awaitable[None]]


def require_cryptography() -> None:
    """Raise ``ValueError`` with the remedy if the ``tls`` extra is not installed."""
    if find_spec("cryptography") is None:
        raise ValueError(f"certificates need cryptography; {install_hint('tls')}")


def condition_types(csr: OpenObject) -> set[str]:
    """Return the types of a CSR's conditions. Approved, Denied and Failed are never false."""
    return {condition.get("type", "") for condition in conditions_of(csr)}


def with_status(csr: OpenObject, **fields: Any) -> OpenObject:
    """Return a CSR with these status fields changed."""
    return replace(csr, status={**status_of(csr), **fields})


def with_condition(csr: OpenObject, type: str, reason: str, message: str) -> OpenObject:
    """Return a CSR with one more true condition. The API server adds the timestamps."""
    new: Mapping[str, str] = {"type": type, "status": "True", "reason": reason, "message": message}
    return with_status(csr, conditions=[*conditions_of(csr), new])


def new_limiter(clock: Clock) -> RateLimiter[str]:
    """Return the backoff for retries: from 200 ms to 1,000 s, and at most 10 per second."""
    return backoff_limiter(clock, 0.2, 1000)


def new_loop(context: ControllerContext, handle: Handle) -> ControlLoop:
    """Return a loop that calls ``handle`` for each CSR that has no certificate yet."""
    loop = ControlLoop(context, AGENT, queue=QUEUE, limiter=new_limiter(context.clock))
    requests = loop.reconciles(CSR, on=("add", "update"))

    async def sync(name: str) -> None:
        csr = requests.indexer.get(name)
        if csr is not None and not status_of(csr).get("certificate"):
            with suppress(NotFound, Conflict):  # stale cache; the next event triggers another sync
                await handle(loop, csr)

    loop.add_workers(sync, WORKERS)
    return loop
