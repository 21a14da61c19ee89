"""The CEL validation rules of a CRD (``x-kubernetes-validations``).

The optional library cel-expr-python parses and evaluates the rules. This package adds what is
specific to Kubernetes: types from the schema, cost limits and functions.
See: k8s.io/apiextensions-apiserver ``pkg/apiserver/schema/cel`` and k8s.io/apiserver ``pkg/cel``.
"""

from functools import cache
from importlib.util import find_spec

from kcm_lite.util.extras import install_hint


@cache
def is_installed() -> bool:
    """Whether the library is installed. It is not imported, because that is slow."""
    return find_spec("cel_expr_python") is not None


_RULES = "the CEL validation rules (x-kubernetes-validations) in a CustomResourceDefinition"


def unavailable_warning(what: str = _RULES) -> str:
    """Return the warning that expressions are skipped, or an empty string if they are not."""
    return "" if is_installed() else _warning(what)


@cache
def _warning(what: str) -> str:
    return (
        f"kcm-lite skipped {what}, because cel-expr-python is not installed; to check them,"
        f" {install_hint('cel')}"
    )
