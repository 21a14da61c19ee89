# Generated from the book's first part by tools/tangle.py; edit it there.
"""A small controller manager for ReplicaSets, Jobs and Deployments."""

import logging
from importlib import import_module
from typing import TYPE_CHECKING

# These names are imported on first use, because their modules need `log` from here.
if TYPE_CHECKING:
    from .client import API_VERSIONS as API_VERSIONS
    from .client import APIError as APIError
    from .client import Client as Client
    from .client import ignoring as ignoring
    from .controller import Controller as Controller
    from .controller import update_status as update_status
    from .expectations import Expectations as Expectations
    from .informer import Informer as Informer
    from .manager import run as run
    from .objects import changed as changed
    from .objects import is_terminating as is_terminating
    from .objects import key_of as key_of
    from .options import CONTROLLERS as CONTROLLERS
    from .options import new_config as new_config
    from .ownership import is_owned_by as is_owned_by
    from .ownership import watch_children as watch_children
    from .ownership import with_owner as with_owner
    from .workqueue import WorkQueue as WorkQueue
else:
    _HOMES = {
        "client": ["API_VERSIONS", "APIError", "Client", "ignoring"],
        "controller": ["Controller", "update_status"],
        "expectations": ["Expectations"],
        "informer": ["Informer"],
        "manager": ["run"],
        "objects": ["changed", "is_terminating", "key_of"],
        "options": ["CONTROLLERS", "new_config"],
        "ownership": ["is_owned_by", "watch_children", "with_owner"],
        "workqueue": ["WorkQueue"],
    }
    _HOME = {name: home for home, names in _HOMES.items() for name in names}

    def __getattr__(name):
        if name not in _HOME:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module(f".{_HOME[name]}", __name__), name)

    def __dir__():
        return sorted({*globals(), *_HOME})

    __all__ = ["log", *_HOME]

log = logging.getLogger("controller-manager")
