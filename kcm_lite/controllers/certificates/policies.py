"""What each built-in signer accepts. See: upstream ``pkg/apis/certificates/helpers.go``."""

from collections.abc import Callable, Sequence

from cryptography import x509
from cryptography.x509.oid import NameOID

from kcm_lite.api.validation.builtin.certificates import subject_of

NODES, NODE_PREFIX = "system:nodes", "system:node:"
NAME_TYPES: dict[type[x509.GeneralName], str] = {
    x509.DNSName: "DNS",
    x509.RFC822Name: "Email",
    x509.IPAddress: "IP",
    x509.UniformResourceIdentifier: "URI",
}
"""The types of subject alternative names that a signer copies, in order."""

NOT_NODES = "subject organization is not system:nodes"
NOT_A_NODE = "subject common name does not begin with system:node:"

Request = x509.CertificateSigningRequest
type Policy = Callable[[Request, Sequence[str]], str]
"""Maps a request and its usages to the reason why a signer rejects it, or an empty string."""


def common_name(request: Request) -> str:
    """Return the subject's common name. If there are several, the last one counts."""
    names = subject_of(request).get_attributes_for_oid(NameOID.COMMON_NAME)
    return str(names[-1].value) if names else ""


def alternative_names(request: Request) -> list[x509.GeneralName]:
    """Return the requested DNS names, email addresses, IP addresses and URIs."""
    try:
        names = request.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        return []
    return [name for kind in NAME_TYPES for name in names if isinstance(name, kind)]


def _name_types(request: Request) -> list[str]:
    return [NAME_TYPES[type(name)] for name in alternative_names(request)]


def _is_of_nodes(request: Request) -> bool:
    groups = subject_of(request).get_attributes_for_oid(NameOID.ORGANIZATION_NAME)
    return [group.value for group in groups] == [NODES]


def _check_kubelet_usages(usages: Sequence[str], purpose: str) -> str:
    """Key encipherment is optional, because only RSA keys support it."""
    expected = {"digital signature", "key encipherment", purpose}
    if {*usages, "key encipherment"} == expected:
        return ""
    return f"usages did not match [{' '.join(sorted(expected))}]"


def check_kubelet_serving(request: Request, usages: Sequence[str]) -> str:
    """Require a node's identity, and only DNS names and IP addresses as alternative names."""
    types = _name_types(request)
    if not _is_of_nodes(request):
        return NOT_NODES
    if "DNS" not in types and "IP" not in types:
        return "DNS or IP subjectAltName is required"
    if others := [kind for kind in types if kind not in ("DNS", "IP")]:
        return f"{others[0]} subjectAltNames are not allowed"
    if problem := _check_kubelet_usages(usages, "server auth"):
        return problem
    return "" if common_name(request).startswith(NODE_PREFIX) else NOT_A_NODE


def check_kubelet_client(request: Request, usages: Sequence[str]) -> str:
    """Require a node's identity, and no alternative names."""
    if not _is_of_nodes(request):
        return NOT_NODES
    if types := _name_types(request):
        return f"{types[0]} subjectAltNames are not allowed"
    if not common_name(request).startswith(NODE_PREFIX):
        return NOT_A_NODE
    return _check_kubelet_usages(usages, "client auth")


def check_client(request: Request, usages: Sequence[str]) -> str:
    """Require a certificate that is only good for authenticating a client."""
    for usage in usages:
        if usage not in ("client auth", "digital signature", "key encipherment"):
            return f"invalid usage for client certificate: {usage}"
    if "client auth" not in usages:
        return "missing required usage for client certificate: client auth"
    return ""


POLICIES: dict[str, Policy] = {
    "kubernetes.io/kubelet-serving": check_kubelet_serving,
    "kubernetes.io/kube-apiserver-client-kubelet": check_kubelet_client,
    "kubernetes.io/kube-apiserver-client": check_client,
    "kubernetes.io/legacy-unknown": lambda request, usages: "",
}
