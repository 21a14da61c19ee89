"""Delete old CSRs, once an hour. See: upstream ``pkg/controller/certificates/cleaner``."""

import warnings
from base64 import b64decode
from collections.abc import Iterator
from contextlib import suppress
from datetime import datetime, timedelta

from kcm_lite.api.codec.scalars import parse_time
from kcm_lite.api.errors import Conflict, NotFound
from kcm_lite.api.meta import DeleteOptions, OpenObject, Preconditions
from kcm_lite.api.validation.builtin.certificates import conditions_of, status_of
from kcm_lite.controllers.certificates.requests import CSR
from kcm_lite.controllers.certificates.settings import AGENT
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run

PERIOD = 3600.0
FINISHED, UNFINISHED = timedelta(hours=1), timedelta(hours=24)
"""How long a CSR is kept if it is issued, denied or failed, and how long otherwise."""


def is_old(csr: OpenObject, now: datetime) -> bool:
    """Return whether a CSR has been kept long enough, or its certificate has expired."""
    return any(now - since > kept for since, kept in _retention(csr))


def _retention(csr: OpenObject) -> Iterator[tuple[datetime, timedelta]]:
    """Yield each time from which the CSR is kept, with how long."""
    conditions, certificate = conditions_of(csr), status_of(csr).get("certificate")
    if not conditions and csr.metadata.creation_timestamp:
        yield csr.metadata.creation_timestamp, UNFINISHED
    for condition in conditions:
        kind, updated = condition.get("type"), condition.get("lastUpdateTime")
        if updated and kind in ("Approved", "Denied", "Failed"):
            unissued = kind == "Approved" and not certificate
            yield parse_time(updated), UNFINISHED if unissued else FINISHED
        if kind == "Approved" and certificate and (expiry := _expiry(certificate)):
            yield expiry, timedelta()


def _expiry(certificate: str) -> datetime | None:
    """Return when a certificate expires. If that is unknown, its CSR is deleted an hour later."""
    with suppress(ImportError, ValueError), warnings.catch_warnings(action="ignore"):
        from cryptography import x509

        return x509.load_pem_x509_certificate(b64decode(certificate)).not_valid_after_utc
    return None


def build(context: ControllerContext) -> Run:
    """Build the CSR cleaner."""
    loop = ControlLoop(context, AGENT, queue="csrcleaner")
    requests = loop.informer(CSR)

    async def scan() -> None:
        while True:
            for csr in requests.indexer.list():
                if is_old(csr, loop.clock.now()):
                    loop.queue.add(csr.metadata.name)
            await loop.clock.sleep(PERIOD, background=True)

    async def delete(name: str) -> None:
        csr = requests.indexer.get(name)
        if csr is not None and is_old(csr, loop.clock.now()):
            options = DeleteOptions(preconditions=Preconditions(uid=csr.metadata.uid))
            with suppress(NotFound, Conflict):  # deleted already, or replaced by a new request
                await loop.client.delete(CSR, "", name, options)

    loop.add_workers(delete)
    loop.on_start(scan)
    return loop.run
