"""Check the expressions of webhooks and admission policies, and evaluate match conditions.

Every variable is dynamic here, so most type errors are not found.
See: k8s.io/apiserver ``pkg/admission/plugin/cel``.
"""

import re
from collections.abc import Mapping, Sequence
from functools import lru_cache
from typing import Any, NamedTuple

from kcm_lite.api.custom.cel import is_installed, unavailable_warning
from kcm_lite.api.custom.cel.compiler import CompileError, parse
from kcm_lite.api.custom.cel.program import EvaluationError, Program
from kcm_lite.api.custom.cel.values import Unsupported, to_cel
from kcm_lite.api.golang import quote
from kcm_lite.api.kinds.notices import skip
from kcm_lite.api.validation.field import Causes, invalid
from kcm_lite.util.extras import install_hint

_VARIABLES = ("object", "oldObject", "request", "namespaceObject")
_NOT_BUILT = frozenset(
    (
        *("path", "group", "serviceAccount", "resource", "subresource", "namespace", "name"),
        *("fieldSelector", "labelSelector", "check", "allowed", "reason", "errored", "error"),
        *("jsonpatch", "escapeKey", "JSONPatch", "Object"),
    )
)
"""The functions and types for authorization checks and mutations."""
_SCALARS = ("bool", "int", "uint", "double", "string", "bytes")


def validate_expression(
    source: str, path: str, variables: tuple[str, ...], result: str = ""
) -> Causes:
    """Check an expression.

    Args:
        variables: The variables that it can use, besides those that describe the request.
        result: The type of its result, or an empty string for any type.
    """
    if warning := unavailable_warning("the CEL expressions in a webhook or an admission policy"):
        skip(warning)
        return []
    try:
        _, found = parse(source, _VARIABLES + variables, _NOT_BUILT)
    except CompileError as error:
        return [invalid(path, source, f"compilation failed: {error}")]
    except Unsupported as error:
        skip(f"kcm-lite did not check the CEL expression {quote(source)}: {error}")
        return []
    is_dynamic = re.fullmatch(r"\s*(object|oldObject|params)(\.\w+)*\s*", source)
    if result and found != result and (found in _SCALARS or is_dynamic):
        return [invalid(path, source, f"must evaluate to {result} but got {found}")]
    return []


class Conditions(NamedTuple):
    """The result of a webhook's match conditions.

    Attributes:
        may_hold: Whether no condition is false.
        errors: The errors that Kubernetes would report too.
        unsupported: Why a condition was not evaluated, if one was not.
    """

    may_hold: bool
    errors: Sequence[str] = ()
    unsupported: str = ""


def evaluate_conditions(
    conditions: Sequence[Mapping[str, str]], request: Mapping[str, Any]
) -> Conditions:
    """Evaluate match conditions for the request of an AdmissionReview."""
    if not is_installed():
        missing = f"its match conditions need cel-expr-python; {install_hint('cel')}"
        return Conditions(True, unsupported=missing)
    objects = {"object": request["object"], "oldObject": request["oldObject"]}
    variables = {**objects, "request": request, "namespaceObject": None}
    errors, unsupported = [], ""
    for source in (condition["expression"] for condition in conditions):
        try:
            if _program(source).evaluate(to_cel(variables, {})) is False:
                return Conditions(False)
        except EvaluationError as error:
            errors.append(f"expression '{source}' resulted in error: {error}")
        except CompileError, Unsupported:  # for example, it uses the authorizer
            unsupported = f"it cannot evaluate the match condition {quote(source)}"
    return Conditions(True, errors, unsupported)


@lru_cache(maxsize=1024)
def _program(source: str) -> Program:
    return Program(source, {}, variables=_VARIABLES)
