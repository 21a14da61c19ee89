"""Controller registration.

Startup has two phases. A controller is built first, so that it can request its informers, and it
runs after the informers have started. `register_controller` makes a controller available to
``--controllers``, clusters and scenarios. See: upstream ``cmd/kube-controller-manager/app``
(ControllerDescriptor).
"""

import re
from collections.abc import Iterable

from kcm_lite.api.meta import Object
from kcm_lite.api.scheme import BY_TYPE
from kcm_lite.controllers.setup.builtin import ALL_REGISTERED, Build
from kcm_lite.controllers.setup.builtin import CONTROLLERS as CONTROLLERS
from kcm_lite.controllers.setup.builtin import REGISTERED as REGISTERED
from kcm_lite.controllers.setup.builtin import Controller as Controller

_NAME = re.compile(r"[a-z][-a-z0-9]*")


def register_controller(
    name: str,
    build: Build,
    *,
    agent: str = "",
    kind: type[Object] | None = None,
    queue: str = "",
    flags: Iterable[str] = (),
) -> None:
    """Register a controller, so that later clusters and managers run it by default.

    To replace a built-in controller, call `unregister_controller` first.

    Args:
        name: The name for ``--controllers``, where the ``-controller`` suffix is optional.
        build: Builds the controller and returns a function that starts it. It must request its
            informers but not start anything. If the controller has nothing to do, it should request
            no informers and return `Idle`.
        agent: The controller's user agent and its name in traces. Defaults to ``name``.
        kind: The kind that the controller reconciles.
        queue: The name of its work queue, which ``explain`` uses to account for delays.
        flags: The command-line flags that affect the controller. Scenarios can also set them.

    Raises:
        ValueError: The name is invalid or already in use, or the kind is not registered.
    """
    if not _NAME.fullmatch(name):
        raise ValueError(f'controller "{name}": use a lowercase name, such as "backup-controller"')
    taken = next((other for other in CONTROLLERS if short_name(other) == short_name(name)), "")
    if taken:
        remedy = f'call unregister_controller("{taken}") first'
        raise ValueError(f'controller "{name}": {taken} is already registered; {remedy}')
    if kind is not None and kind not in BY_TYPE:
        remedy = "call kcm_lite.api.scheme.register first"
        raise ValueError(f'controller "{name}": {kind.__name__} is not registered; {remedy}')
    REGISTERED[name] = Controller(name, agent or name, kind, queue, tuple(flags))
    CONTROLLERS[name] = build


def unregister_controller(name: str) -> None:
    """Unregister a controller. Running instances are not affected.

    Raises:
        ValueError: No controller has that name.
    """
    if name not in REGISTERED:
        raise ValueError(f'controller "{name}" is not registered')
    del REGISTERED[name], CONTROLLERS[name]


def short_name(name: str) -> str:
    """Return a controller's name without the ``-controller`` suffix, such as ``replicaset``."""
    return name.removesuffix("-controller")


def agent_of(name: str) -> str:
    """Return a controller's user agent."""
    found = ALL_REGISTERED.get(name)
    return name if found is None else found.agent
