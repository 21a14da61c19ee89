"""Validate the options of API requests.

See: k8s.io/apimachinery ``pkg/apis/meta/v1/validation`` and ``pkg/apis/meta/internalversion``.
"""

from collections.abc import Iterable, Iterator

from kcm_lite.api.errors import Cause, Invalid
from kcm_lite.api.request import Request
from kcm_lite.api.validation.field import (
    aggregate,
    forbidden,
    invalid,
    not_supported,
    required,
    too_long,
)

MATCHES = ("Exact", "NotOlderThan", "")
FIELD_VALIDATION = ("", "Ignore", "Strict", "Warn")
MATCH = "resourceVersionMatch"
MAX_MANAGER_BYTES = 128


def reject_options(kind: str, causes: Iterable[Cause]) -> None:
    """Reject a request's options if ``causes`` contains any validation errors."""
    if causes := tuple(causes):
        raise Invalid(f'{kind}.meta.k8s.io "" is invalid: {aggregate(causes)}', causes=causes)


def check_options(request: Request) -> None:
    """Raise `Invalid` if a request's options are unsupported or contradict each other."""
    if request.resource_version_match:
        reject_options("ListOptions", _validate_list(request))
    if request.field_validation or request.force is not None or request.patch_type == "apply":
        reject_options(f"{request.verb.title()}Options", _validate_write(request))


def _validate_write(request: Request) -> Iterator[Cause]:
    if request.patch_type == "apply":
        if not request.field_manager:
            yield required("fieldManager", "is required for apply patch")
    elif request.verb == "patch" and request.force is not None:
        yield forbidden("force", "may not be specified for non-apply patch")
    if request.field_validation not in FIELD_VALIDATION:
        yield not_supported("fieldValidation", request.field_validation, FIELD_VALIDATION)


def validate_field_manager(name: str) -> Iterator[Cause]:
    """Validate the ``fieldManager`` parameter."""
    if not name.isprintable():
        yield invalid("fieldManager", name, "invalid character: all must be printable")
    elif len(name.encode()) > MAX_MANAGER_BYTES:
        yield too_long("fieldManager", MAX_MANAGER_BYTES)


def validate_propagation(policy: str | None, orphan_dependents: bool | None) -> Iterator[Cause]:
    """Validate ``propagationPolicy`` against the option that it has replaced."""
    if policy is not None and orphan_dependents is not None:
        why = "orphanDependents and deletionPropagation cannot be both set"
        yield invalid("propagationPolicy", policy, why)


def _validate_list(request: Request) -> Iterator[Cause]:
    match = request.resource_version_match
    if match not in MATCHES:
        yield not_supported(MATCH, match, MATCHES)
    elif request.continue_token:
        yield forbidden(MATCH, f"{MATCH} is forbidden when continue is provided")
    elif not request.resource_version:
        yield forbidden(MATCH, f"{MATCH} is forbidden unless resourceVersion is provided")
    elif match == "Exact" and request.resource_version == "0":
        yield forbidden(MATCH, f'{MATCH} "exact" is forbidden for resourceVersion "0"')


def validate_initial_events(is_set: bool, match: str, *, watch: bool) -> Iterator[Cause]:
    """Validate ``sendInitialEvents`` against the verb and ``resourceVersionMatch``."""
    option = "sendInitialEvents"
    if is_set and not watch:
        yield forbidden(option, f"{option} is forbidden for list")
    elif is_set and match != "NotOlderThan":
        yield forbidden(MATCH, f"{option} requires setting {MATCH} to NotOlderThan")
    elif watch and match and not is_set:
        yield forbidden(MATCH, f"{MATCH} is forbidden for watch unless {option} is provided")
