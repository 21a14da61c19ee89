"""Approve a kubelet's request for a client certificate, if RBAC allows its requester to have one.

Other CSRs wait for a person or another controller. See: upstream ``certificates/approver``.
"""

from collections.abc import Mapping
from typing import Any

from kcm_lite.api.kinds.lookup import untyped
from kcm_lite.api.meta import OpenObject
from kcm_lite.api.validation.builtin.certificates import parse_request
from kcm_lite.client.cache import key_of
from kcm_lite.client.clientset import Client
from kcm_lite.controllers.certificates.requests import (
    CSR,
    condition_types,
    new_limiter,
    new_loop,
    require_cryptography,
    with_condition,
)
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run

SIGNER = "kubernetes.io/kube-apiserver-client-kubelet"
REVIEW = untyped("authorization.k8s.io/v1", "SubjectAccessReview")
MESSAGES = {
    "selfnodeclient": "Auto approving self kubelet client certificate after SubjectAccessReview.",
    "nodeclient": "Auto approving kubelet client certificate after SubjectAccessReview.",
}


def permissions(spec: Mapping[str, Any]) -> list[str]:
    """Return the subresources of which the requester must be allowed to create at least one.

    A node that renews its own certificate needs only ``selfnodeclient``. The list is empty if the
    request is not for a kubelet's client certificate.
    """
    if spec["signerName"] != SIGNER:
        return []
    require_cryptography()
    from kcm_lite.controllers.certificates.policies import check_kubelet_client, common_name

    request = parse_request(spec["request"])
    if check_kubelet_client(request, spec.get("usages") or ()):
        return []
    renewal = spec.get("username") == common_name(request)
    return ["selfnodeclient", "nodeclient"] if renewal else ["nodeclient"]


async def is_allowed(client: Client, spec: Mapping[str, Any], subresource: str) -> bool:
    """Ask the API server whether a CSR's requester may create a subresource of CSRs."""
    review = {field: spec[field] for field in ("uid", "groups", "extra") if spec.get(field)}
    review["user"] = spec.get("username", "")
    review["resourceAttributes"] = {
        "verb": "create",
        "group": "certificates.k8s.io",
        "version": "*",
        "resource": "certificatesigningrequests",
        "subresource": subresource,
    }
    answer = await client.create(REVIEW(extra={"spec": review}))
    return bool(answer.status.get("allowed"))


def build(context: ControllerContext) -> Run:
    """Build the approver."""
    denials = new_limiter(context.clock)

    async def handle(loop: ControlLoop, csr: OpenObject) -> None:
        if condition_types(csr) & {"Approved", "Denied"}:
            return
        spec, name = csr.extra["spec"], csr.metadata.name
        candidates = permissions(spec)
        for subresource in candidates:
            if await is_allowed(loop.client, spec, subresource):
                approved = with_condition(csr, "Approved", "AutoApproved", MESSAGES[subresource])
                await loop.client.update(approved, subresource="approval")
                return
        if candidates:  # not an error, but the permission may be granted later
            loop.decide(name, "wait", f"the requester may not create {' or '.join(candidates)}")
            loop.queue.add_after(name, denials.when(name))

    loop = new_loop(context, handle)
    loop.informer(CSR).add_event_handler(on_delete=lambda csr: denials.forget(key_of(csr)))
    return loop.run
