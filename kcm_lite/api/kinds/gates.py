"""The feature gates of the current request, which defaulting and validation read.

Upstream keeps them in a global. Here, one process can run API servers of different versions.
"""

from collections.abc import Callable
from contextlib import AbstractContextManager
from contextvars import ContextVar

from kcm_lite.api.errors import Cause
from kcm_lite.api.kinds.releases import using

ENABLED_BY_DEFAULT = frozenset({"JobManagedBy", "RetryGenerateName", "StrictIPCIDRValidation"})
"""Of the gates that `is_enabled` is called with, those that the default release enables."""

_LOOKUP: ContextVar[Callable[[str], bool]] = ContextVar("feature gates")


def is_enabled(gate: str) -> bool:
    """Whether the API server that handles the current request enables a feature gate."""
    return _LOOKUP.get(ENABLED_BY_DEFAULT.__contains__)(gate)


class GatedCause(Cause, frozen=True, kw_only=True):
    """A validation error about a value that a disabled feature gate would allow.

    Public validation functions return it, so it compares and hashes like the plain `Cause`.
    """

    gate: str

    def _plain(self) -> Cause:
        return Cause(reason=self.reason, message=self.message, field=self.field)

    def __eq__(self, other: object) -> bool:
        return self._plain() == other

    def __ne__(self, other: object) -> bool:  # a struct does not derive it from __eq__
        return self._plain() != other

    def __hash__(self) -> int:
        return hash(self._plain())


def gated(cause: Cause, gate: str) -> Cause:
    """Record in a validation error which feature gate would allow the value."""
    return GatedCause(reason=cause.reason, message=cause.message, field=cause.field, gate=gate)


def feature_gates(enabled: Callable[[str], bool]) -> AbstractContextManager[None]:
    """Make `is_enabled` use the given function in this block.

    An enclosing block takes precedence, so a cluster's gates override its release's defaults.
    """
    return using(_LOOKUP, _LOOKUP.get(enabled))
