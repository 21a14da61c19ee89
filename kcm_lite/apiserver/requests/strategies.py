"""Choose the strategy for a request."""

import dataclasses
from functools import partial
from typing import Any

from kcm_lite.api.core import Pod
from kcm_lite.api.kinds.strategy import STRATEGIES, strategy_of
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import BY_TYPE, Strategy
from kcm_lite.api.validation.builtin import certificates
from kcm_lite.apiserver.apply.fieldmanager import POD_SUBRESOURCES, FieldManager
from kcm_lite.apiserver.auth.users import UserRequest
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
    if certificates.is_request(request.type):
        user = request.user.info() if isinstance(request, UserRequest) else None
        return certificates.strategy(strategy, request.subresource, user, clock.timestamp())
    if request.subresource in POD_SUBRESOURCES:
        return _pod_subresource(strategy, request, clock)
    return strategy


def _pod_subresource(strategy: Strategy[Pod], request: Request, clock: Clock) -> Strategy[Pod]:
    from kcm_lite.api.validation.builtin.core import podchanges  # few clusters need it

    def prepare(new: Pod, old: Pod) -> Any:
        new = podchanges.prepare(request.subresource, new, old)
        if not (request.field_manager and old.metadata.managed_fields):
            return new
        return FieldManager(request, clock.timestamp()).update(old, new)

    validate = partial(podchanges.validate, request.subresource)
    return dataclasses.replace(strategy, prepare_for_update=prepare, validate_update=validate)
