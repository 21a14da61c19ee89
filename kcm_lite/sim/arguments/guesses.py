"""The methods and arguments that users expect a cluster to have, and what to use instead."""

from collections.abc import Callable
from functools import wraps
from inspect import Parameter, signature
from typing import Any

from kcm_lite.sim.input.check import nearest
from kcm_lite.util.spelling import closest

_SYNONYMS = {"lag": "latency", "version": "release", "count": "nodes"}

_NO_CONTAINERS = "there is no such call, because pods run no containers; try cluster.explain(ref)"
_ROLLOUT = ("history", "pause", "restart", "resume", "status", "undo")

REMEDIES = {
    "plot": "use kcm_lite.plot(cluster, ref)",
    "events": 'use cluster.get("events") or kcm_lite.to_pandas(cluster, "events")',
    "describe": "use cluster.explain(ref), or cluster.read(ref) for the object",
    "drain": "there is no such call; use the drain action of a scenario file",
    "cordon": 'use cluster.patch("node/NAME", {"spec": {"unschedulable": True}})',
    "uncordon": 'use cluster.patch("node/NAME", {"spec": {"unschedulable": False}})',
    "rollback": "use cluster.rollout.undo(ref)",
    "logs": _NO_CONTAINERS,
    "exec": _NO_CONTAINERS,
    **dict.fromkeys(("to_pandas", "to_dataframe"), "use kcm_lite.to_pandas(cluster, ref)"),
    **dict.fromkeys(("list", "pods", "get_pods"), 'use cluster.read_all(kind), as with "pods"'),
    **dict.fromkeys(("wait_for", "wait_until"), "use cluster.wait(ref, condition)"),
    **dict.fromkeys(
        ("run", "advance", "sleep", "step"), "use cluster.run_for(seconds) or cluster.wait(ref)"
    ),
    **{
        prefix + verb: f"use cluster.rollout.{verb}(ref)"
        for verb in _ROLLOUT
        for prefix in ("", "rollout_")
    },
}


def suggests_arguments[**P](init: Callable[P, None]) -> Callable[P, None]:
    """Make a constructor's error about an unknown argument name the nearest one."""
    accepted = signature(init).parameters

    @wraps(init)
    def checked_init(*args: P.args, **kwargs: P.kwargs) -> None:
        for name in kwargs:
            if name not in accepted:
                raise TypeError(_unknown_argument(type(args[0]), name))
        init(*args, **kwargs)

    return checked_init


def _unknown_argument(cls: Any, name: str) -> str:
    known = {
        parameter.name
        for base in cls.__mro__
        for parameter in signature(base.__init__).parameters.values()
        if parameter.default is not Parameter.empty and not parameter.name.startswith("_")
    }
    known.discard(name)  # a subclass has passed its own argument on
    guesses = [close] if (close := closest(name, known, cutoff=0.8)) else []
    for word in reversed(name.split("_")):  # the subject comes last, as in kube_api_qps
        guesses += [guess for guess in (word, _SYNONYMS.get(word, word)) if guess in known]
    hint = nearest(guesses[0] if guesses else name, known)
    problem = f"{cls.__name__}() got an unexpected keyword argument {name!r}"
    return problem + (hint or f"; the arguments are {', '.join(sorted(known))}")
