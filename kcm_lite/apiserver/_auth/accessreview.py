"""Answer the SubjectAccessReviews of controllers, which do not go through HTTP."""

from __future__ import annotations

from kcm_lite.api.meta import OpenObject, replace
from kcm_lite.api.request import Request
from kcm_lite.apiserver.registry import Registry
from kcm_lite.apiserver.store import Table

ACCESS_REVIEW = ("authorization.k8s.io/v1", "SubjectAccessReview")


def review_access(reg: Registry, table: Table, request: Request) -> OpenObject:
    """Return the review with the decision of the stored RBAC objects. Nothing is stored."""
    from kcm_lite.apiserver._auth.reviews import access_status  # few simulations need it

    review: OpenObject = request.body
    return replace(review, status=access_status(reg.store, review.extra.get("spec") or {}))
