"""Choose the strategy for a request."""

from __future__ import annotations

from typing import Any

from kcm_lite.api._certificates import csr
from kcm_lite.api._kinds.strategy import STRATEGIES, strategy_of
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import BY_TYPE, Strategy
from kcm_lite.apiserver._auth.users import UserRequest
from kcm_lite.clock import Clock

CRD_FINALIZER = "customresourcecleanup.apiextensions.k8s.io"
"""Deleting a CRD adds this finalizer, which stays until its custom resources are gone."""


def kind_strategy(request: Request) -> Strategy[Any]:
    """Return the kind's strategy. A custom resource has one for each API version."""
    if request.api_version:
        version = BY_TYPE[request.type]._versions.get(request.api_version)
        if version is not None:
            return strategy_of(version)
    return STRATEGIES[request.type]


def strategy_for(request: Request, clock: Clock) -> Strategy[Any]:
    """Return the kind's strategy, with the rules that depend on the user and the time."""
    strategy = kind_strategy(request)
    if csr.is_request(request.type):
        user = request.user.info() if isinstance(request, UserRequest) else None
        return csr.strategy(strategy, request.subresource, user, clock.timestamp())
    return strategy
