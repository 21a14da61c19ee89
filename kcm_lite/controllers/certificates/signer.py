"""Issue a certificate for each approved CSR that names one of the built-in signers."""

from __future__ import annotations

import random
from base64 import b64encode
from collections.abc import Callable, Mapping
from datetime import timedelta
from functools import cache
from typing import TYPE_CHECKING

from kcm_lite.api.meta import OpenObject
from kcm_lite.api.validation.builtin.certificates import MIN_SECONDS, parse_request
from kcm_lite.controllers.certificates.requests import (
    condition_types,
    new_loop,
    require_cryptography,
    with_condition,
    with_status,
)
from kcm_lite.controllers.certificates.settings import (
    DURATION,
    SIGNER_FILES,
    configured_signers,
    file_flags,
)
from kcm_lite.reconcile.flags import InvalidFlag
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run

if TYPE_CHECKING:
    from kcm_lite.controllers.certificates.authority import Authority

YEAR = 365 * 24 * 3600.0


def lifetime(requested: int | None, longest: float) -> timedelta:
    """Return how long a certificate is valid, given the CSR's ``expirationSeconds``."""
    if requested is None or requested > longest:
        return timedelta(seconds=longest)
    return timedelta(seconds=max(requested, MIN_SECONDS))


def _build(context: ControllerContext, signers: Mapping[str, Callable[[], Authority]]) -> Run:
    longest = context.setting(DURATION, YEAR)
    # A real CA's serial numbers must be unpredictable, and a simulation must be reproducible.
    rng = context.rng if context.kinds.in_process else random.SystemRandom()

    async def handle(loop: ControlLoop, csr: OpenObject) -> None:
        spec, conditions = csr.extra["spec"], condition_types(csr)
        signer, usages = spec["signerName"], spec.get("usages") or ()
        if signer not in signers or conditions & {"Approved", "Denied", "Failed"} != {"Approved"}:
            return
        require_cryptography()
        from kcm_lite.controllers.certificates.authority import issue
        from kcm_lite.controllers.certificates.policies import POLICIES

        request = parse_request(spec["request"])
        if problem := POLICIES[signer](request, usages):
            csr = with_condition(csr, "Failed", "SignerValidationFailure", problem)
        else:
            valid_for = lifetime(spec.get("expirationSeconds"), longest)
            now, serial_number = loop.clock.timestamp(), rng.randrange(1, 2**128)
            pem = issue(signers[signer](), request, usages, valid_for, now, serial_number)
            csr = with_status(csr, certificate=b64encode(pem).decode())
        await loop.client.update_status(csr)

    return new_loop(context, handle).run


def build(context: ControllerContext) -> Run:
    """Build the signers that have files.

    Raises:
        InvalidFlag: A signer's files are not a CA certificate and its key, or the ``tls`` extra is
            not installed.
    """
    signers: dict[str, Callable[[], Authority]] = {}
    loaded: dict[str, Callable[[], Authority]] = {}
    for signer, prefix in configured_signers(context).items():
        flags = file_flags(prefix)
        try:
            require_cryptography()
            from kcm_lite.controllers.certificates.authority import AuthorityFiles

            if prefix not in loaded:
                loaded[prefix] = AuthorityFiles(*(context.setting(f, "") for f in flags)).current
        except ValueError as error:
            problem = f"failed to init {signer} certificate controller: {error}"
            raise InvalidFlag(problem, flags[0]) from None
        signers[signer] = loaded[prefix]
    return _build(context, signers)


def build_simulated(context: ControllerContext) -> Run:
    """Build all signers with one generated CA."""

    @cache
    def authority() -> Authority:
        from kcm_lite.controllers.certificates.authority import generate_authority

        return generate_authority(context.rng.randbytes(32), context.clock.timestamp())

    return _build(context, dict.fromkeys(SIGNER_FILES, authority))
