"""Turn the values of ``--fail-on`` into the checks that decide the exit code."""

from collections.abc import Sequence

from kcm_lite.sim.input.check import BadInput, Problem

REGRESSION = "regression"
_ANY = ("stuck", "rejected", "outage")
_DAMAGE = "damage"
_UPGRADE_CHECKS = (REGRESSION, _DAMAGE)
CHECKS = (REGRESSION, *_ANY, _DAMAGE)


def selected_checks(names: Sequence[str], *, is_upgrade: bool) -> tuple[str, ...]:
    """Return the checks that the names select, or the default if there are no names.

    ``any`` leaves out ``damage``, which also fails for problems that the old version has.

    Raises:
        BadInput: The names contradict each other, or one of them requires an upgrade.
    """
    if "none" in names:
        if other := next((name for name in names if name != "none"), None):
            text = f"none cannot be combined with {other}; remove one of them"
            raise BadInput([Problem("--fail-on", text)])
        return ()
    for name in () if is_upgrade else _UPGRADE_CHECKS:
        if name in names:
            text = f"the check {name} compares two versions, so it requires --apply"
            raise BadInput([Problem("--fail-on", text)])
    default = (REGRESSION,) if is_upgrade else ()
    checks = (check for name in names for check in ((*default, *_ANY) if name == "any" else [name]))
    return tuple(dict.fromkeys(checks)) or default
