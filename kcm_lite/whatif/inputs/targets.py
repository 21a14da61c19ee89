"""Choose the workload that the what-if options apply to."""

from collections.abc import Iterable, Sequence

from kcm_lite.api.apps import Deployment, ReplicaSet
from kcm_lite.api.batch import Job
from kcm_lite.api.core import ReplicationController
from kcm_lite.api.meta import Object
from kcm_lite.sim.input.check import BadInput, Problem, nearest, show
from kcm_lite.sim.manifests.kinds import Unknown, resource_named
from kcm_lite.sim.manifests.workloadkinds import (
    ROLLING,
    WORKLOADS,
    Workload,
    name_of,
)
from kcm_lite.whatif.inputs.questions import (
    SUPPORTED_KINDS,
    WhatIf,
    flag,
    options_set,
)

PREFERRED_TARGETS: tuple[type[Object], ...] = (Deployment, ReplicaSet, ReplicationController, Job)
"""The preferred kinds when several workloads match and ``--target`` is not set."""


def find_target(objects: Sequence[Object], questions: WhatIf, namespace: str) -> Workload:
    """Return the workload that the what-if options apply to.

    Raises:
        BadInput: No workload matches, or the target is ambiguous.
    """
    workloads = [o for o in objects if isinstance(o, Workload) and not o.metadata.owner_references]
    found = {name_of(o, namespace): o for o in workloads}  # deduplicates repeated manifests
    workloads = [*found.values()]
    first, have = flag(options_set(questions)[0]), ", ".join(found)
    if not found:
        kinds = kind_names(WORKLOADS)
        raise BadInput([Problem(first, f"the manifests contain no workload ({kinds})")])
    if questions.target is None:
        fit = [o for o in workloads if not unsupported_options(o, options_set(questions))]
        if questions.set_image:  # a CronJob beside an application is rarely the one that is meant
            fit = [o for o in fit if isinstance(o, ROLLING)] or fit
        fit = [o for o in fit if isinstance(o, PREFERRED_TARGETS)] or fit
        if len(workloads) > 1 and len(fit) != 1:
            have = ", ".join(name_of(o, namespace) for o in fit or workloads)
            text = f"found several workloads; set --target to one of {have}"
            raise BadInput([Problem(first, text)])
        return (fit or workloads)[0]
    kind, _, name = questions.target.partition("/")
    try:
        requested = f"{resource_named(kind).kind.lower()}/{name}"
    except Unknown:
        requested = questions.target
    if requested in found:
        return found[requested]
    if len(alike := [o for o in workloads if name_of(o) == requested]) == 1:
        return alike[0]  # in another namespace, but the name is unambiguous
    hint = nearest(requested, found)
    text = f"workload {show(questions.target)} was not found{hint}; available: {have}"
    raise BadInput([Problem("--target", text)])


def unsupported_options(target: Workload, names: Sequence[str]) -> list[Problem]:
    """Return a problem for each option that the target's kind does not support."""
    text = f"this option cannot be used with {name_of(target)}; supported kinds: "
    unsupported = (name for name in names if not isinstance(target, SUPPORTED_KINDS[name]))
    return [Problem(flag(name), text + kind_names(SUPPORTED_KINDS[name])) for name in unsupported]


def kind_names(kinds: Iterable[type[Object]]) -> str:
    """List kinds for a message."""
    return ", ".join(kind.KIND for kind in kinds)
