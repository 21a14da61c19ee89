"""Names that released versions of the chapter *The API server* import."""

from __future__ import annotations

from datetime import datetime

from kcm_lite.api._certificates import csr
from kcm_lite.api._kinds.strategy import STRATEGIES
from kcm_lite.api.errors import Cause
from kcm_lite.api.meta import Object

ACCESS_REVIEW = ("authorization.k8s.io/v1", "SubjectAccessReview")


def update_request(
    new: Object, old: Object, subresource: str, now: datetime
) -> tuple[Object, list[Cause]]:
    """Return the result of an update of a CSR's ``approval`` or ``status``, and any errors."""
    strategy = csr.strategy(STRATEGIES[type(old)], subresource, None, now)
    new = strategy.prepare_for_status_update(new, old)
    return new, strategy.validate_status_update(new, old)
