"""Register and find stories."""

import pkgutil
from collections.abc import Callable
from importlib import import_module
from typing import NamedTuple

from tests.fidelity.controllers import stories

_REGISTERED = {}


class Story(NamedTuple):
    name: str
    module: str
    controllers: tuple[str, ...]
    ci: bool
    exclusive: bool
    play: Callable

    @property
    def namespace(self):
        return self.name.replace("_", "-")[:50].rstrip("-")


def story(*controllers, ci=False, exclusive=False):
    """Register a story. The first line of its docstring appears on the Fidelity page.

    Args:
        controllers: The canonical names of the controllers that the story exercises.
        ci: Run the story with the normal tests too. It must be quick, and never flaky.
        exclusive: Run the story while no other runs, for example to restart the manager.
    """

    def register(play):
        module = play.__module__.rpartition(".")[2]
        new = Story(play.__name__, module, controllers, ci, exclusive, play)
        assert play.__doc__, f"the story {new.name} needs a docstring"
        assert new.namespace not in _REGISTERED, f"two stories use the namespace {new.namespace}"
        _REGISTERED[new.namespace] = new
        return play

    return register


def all_stories():
    for module in pkgutil.iter_modules(stories.__path__):
        import_module(f"{stories.__name__}.{module.name}")
    return sorted(_REGISTERED.values(), key=lambda found: found.module)
