"""Look up kinds and controllers by their full or short names."""

from collections.abc import Iterable

from kcm_lite.api.kinds.lookup import Kinds
from kcm_lite.api.scheme import Resource
from kcm_lite.controllers.context import CONTROLLERS
from kcm_lite.controllers.setup.builtin import ALL_BUILDS
from kcm_lite.sim.input.check import BadInput, Problem, choice, nearest
from kcm_lite.sim.manifests.reading import DEFINED
from kcm_lite.sim.manifests.reading import custom_kinds as custom_kinds


class Unknown(ValueError):
    """A kind that the cluster does not serve."""


class CustomKind(str):
    """The name of a custom kind, which is looked up on use because its CRD may come later."""


def resource_named(name: str, kinds: Kinds | None = None) -> Resource:
    """Look up a resource by kind, plural or short name, ignoring case.

    Args:
        name: The name, as you would give it to kubectl.
        kinds: The kinds of a cluster. By default, only built-in and registered kinds are known.

    Raises:
        Unknown: No kind has this name.
    """
    remedy = "; use a built-in kind, or " + ("apply its CRD first" if kinds else "add its CRD")
    if kinds is None:
        kinds = Kinds()
        kinds.own += DEFINED.get()
    found = kinds.named(name)
    if found is None:
        hint = nearest(name, sorted({entry.kind for entry in kinds.entries()}))
        raise Unknown(f'kind "{name}" is not simulated{hint or remedy}')
    return found


def check_kind(name: str, path: str, problems: list[Problem]) -> Resource | None:
    """Look up a resource by name, and record a problem if it is unknown."""
    try:
        return resource_named(name)
    except Unknown as error:
        problems.append(Problem(path, str(error)))
        return None


def controllers_named(names: Iterable[str] | None) -> list[str]:
    """Return full names of controllers; ``replicaset`` is short for ``replicaset-controller``.

    As in ``--controllers``, ``*`` stands for the default controllers, ``-name`` excludes one, and
    the names of Kubernetes 1.22, such as ``podgc``, are accepted. A string is split at commas.
    """
    if names is None:
        return list(CONTROLLERS)
    if isinstance(names, str):
        names = [name.strip() for name in names.split(",") if name.strip()]
    out: list[str] = []
    excluded: set[str] = set()
    problems: list[Problem] = []
    for i, entry in enumerate(names):
        name = entry.removeprefix("-")
        full = name if name == "*" else _full_name(name)
        if name != "*" and full not in ALL_BUILDS:
            choice(*ALL_BUILDS)(name, f"controllers[{i}]", problems)
        if entry == "*":
            out += CONTROLLERS
        elif entry == name:
            out.append(full)
        else:
            excluded.add(full)
    if problems:
        raise BadInput(problems)
    return [name for name in dict.fromkeys(out) if name not in excluded]


def _full_name(name: str) -> str:
    """A registered name comes first, because a custom controller can be named like an alias."""
    for full in (name, f"{name}-controller"):
        if full in ALL_BUILDS:
            return full
    # Most simulations need no alias, and this import loads the manager's options.
    from kcm_lite.manager.registry import KNOWN_NAMES

    return KNOWN_NAMES.aliases.get(name, name)
