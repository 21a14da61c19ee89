"""The controllers that approve, sign and delete CertificateSigningRequests (CSRs).

See: upstream ``pkg/controller/certificates``.
"""

from kcm_lite.controllers.certificates.settings import DEFAULT_FILES, configured_signers, file_flags
from kcm_lite.reconcile.lazy import LazyBuild, Trigger
from kcm_lite.reconcile.loop import ControllerContext, Idle, Run

_REQUESTS = Trigger("certificates.k8s.io/v1", "CertificateSigningRequest")


def build(context: ControllerContext) -> Run:
    """Build the signer from the files in the flags.

    A simulated cluster without a command line has no such files, so it generates a CA.
    """
    if configured_signers(context):
        from kcm_lite.controllers.certificates import signer

        return signer.build(context)
    if context.kinds.in_process and file_flags(DEFAULT_FILES)[0] not in context.settings:
        return LazyBuild(f"{__name__}.signer:build_simulated", _REQUESTS)(context)
    return Idle("disabled because no CSR signing certificate and key were specified")
