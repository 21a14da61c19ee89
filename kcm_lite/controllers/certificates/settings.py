"""The names and the flags that the controllers for CertificateSigningRequests share."""

from kcm_lite.reconcile.loop import ControllerContext

AGENT, QUEUE = "certificate-controller", "certificate"
DURATION, DEFAULT_FILES = "cluster-signing-duration", "cluster-signing"
SIGNER_FILES = {
    "kubernetes.io/kubelet-serving": "cluster-signing-kubelet-serving",
    "kubernetes.io/kube-apiserver-client-kubelet": "cluster-signing-kubelet-client",
    "kubernetes.io/kube-apiserver-client": "cluster-signing-kube-apiserver-client",
    "kubernetes.io/legacy-unknown": "cluster-signing-legacy-unknown",
}
"""How each signer's two file flags begin."""


def file_flags(prefix: str) -> tuple[str, str]:
    """Return the flags for a CA's certificate file and key file."""
    return f"{prefix}-cert-file", f"{prefix}-key-file"


def configured_signers(context: ControllerContext) -> dict[str, str]:
    """Return the flag prefix of each signer that has a certificate and a key."""

    def given(prefix: str) -> bool:
        return all(context.setting(flag, "") for flag in file_flags(prefix))

    if given(DEFAULT_FILES):
        return dict.fromkeys(SIGNER_FILES, DEFAULT_FILES)
    return {signer: prefix for signer, prefix in SIGNER_FILES.items() if given(prefix)}
