# Generated from book/kubernetes/04_controller_selection.ipynb by tools/tangle.py; edit it there.

"""The known controllers, their current and v1.22 names, and the rule that enables them.

See: chapter *Controller selection and feature gates*; upstream ``controller_descriptor.go``,
``controllermanager.go``.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass

from kcm_lite.controllers.context import CONTROLLERS
from kcm_lite.controllers.registry import short_name
from kcm_lite.controllers.setup.builtin import ALL_BUILDS
from kcm_lite.manager.descriptors import TABLE
from kcm_lite.manager.featuregates import FeatureGates
from kcm_lite.manager.validation import Names
from kcm_lite.reconcile.loop import ControllerContext, Run


# %% book/kubernetes/04_controller_selection.ipynb#d2b59a74
@dataclass(frozen=True)
class ControllerDescriptor:
    """Information about a controller that is available before it is built.

    Attributes:
        name: The name used in ``--controllers``, health checks and logs.
        aliases: Older names that are still accepted.
        required_feature_gates: The gates that must be enabled for the controller to be built.
        disabled_by_default: Whether the controller must be listed explicitly to run.
        cloud_provider: Whether this is a cloud provider's controller, which is never built.
        special_handling: Whether the controller is built first, regardless of ``--controllers``.
            This applies to the service account token controller.
    """

    name: str
    aliases: tuple[str, ...] = ()
    required_feature_gates: tuple[str, ...] = ()
    disabled_by_default: bool = False
    cloud_provider: bool = False
    special_handling: bool = False

    @property
    def constructor(self) -> Callable[[ControllerContext], Run] | None:
        """The function that builds the controller, or None if it is not implemented."""
        return ALL_BUILDS.get(self.name)


# %% book/kubernetes/04_controller_selection.ipynb#35958e5f
MARKS = {"off": "disabled_by_default", "cloud": "cloud_provider", "special": "special_handling"}


def read_row(line: str) -> ControllerDescriptor:
    """Parse one row of the descriptor table."""
    name, alias, *rest = line.split()
    return ControllerDescriptor(
        name,
        () if alias == "-" else (alias.lstrip("+"),),
        tuple(word for word in rest if word not in MARKS),
        **{MARKS[word]: True for word in rest if word in MARKS},
    )


def new_controller_descriptors() -> dict[str, ControllerDescriptor]:
    """Return the descriptors by name, in upstream's order, with custom controllers last."""
    rows = {row.name: row for row in map(read_row, TABLE)}
    own = (name for name in CONTROLLERS if name not in rows)
    return rows | {name: ControllerDescriptor(name, (short_name(name),)) for name in own}


def names_of(descriptors: Mapping[str, ControllerDescriptor]) -> Names:
    """Return the names and aliases of the given descriptors."""
    aliases = {alias: name for name, d in descriptors.items() for alias in d.aliases}
    return Names(tuple(sorted(descriptors)), aliases)


def known_names() -> Names:
    """Return the names that ``--controllers`` accepts, including custom controllers."""
    return names_of(new_controller_descriptors())


KNOWN_NAMES = known_names()
"""The names and aliases of the built-in controllers."""


def disabled_by_default(descriptors: Mapping[str, ControllerDescriptor]) -> list[str]:
    """Return the controllers that run only if they are listed explicitly."""
    return sorted(name for name, d in descriptors.items() if d.disabled_by_default)


# %% book/kubernetes/04_controller_selection.ipynb#cbfe9fdc
def is_controller_enabled(
    name: str, off_by_default: Iterable[str], controllers: Iterable[str]
) -> bool:
    """Whether a controller is enabled. The first ``--controllers`` entry that names it wins.

    Args:
        name: The controller's canonical name in the release being used.
        off_by_default: The controllers that ``*`` does not enable.
        controllers: The entries of the flag, with aliases already resolved.
    """
    star = False
    for entry in controllers:
        if entry == f"-{name}":
            return False
        if entry == name:
            return True
        if entry == "*":
            star = True
    return star and name not in off_by_default


# %% book/kubernetes/04_controller_selection.ipynb#c35bc64c
def new_controller_initializers(
    gates: FeatureGates, *, cloud_loops: bool = True
) -> dict[str, ControllerDescriptor]:
    """Return the controllers of v1.22, keyed by their names in that release.

    Args:
        gates: The feature gates. Controllers that require a disabled gate are omitted.
        cloud_loops: Whether to include the cloud controllers. With an external cloud provider,
            1.22 did not start them, but still accepted their names.
    """
    out = {}
    for line in TABLE:
        row, old = read_row(line), line.split()[1]
        available = all(map(gates.enabled, row.required_feature_gates)) and (
            cloud_loops or not row.cloud_provider
        )
        if available and old[0] not in "-+":
            out[old] = row
    return out
