"""The released constructors, ``run`` functions and event handlers that `ControlLoop` replaced.

A constructor calls the controller's build function and returns the state that it created. A ``run``
function needs only that state, because programs can also create the state themselves.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import fields
from functools import partial
from typing import Any

from kcm_lite.api.batch import CronJob, Job
from kcm_lite.api.meta import Object
from kcm_lite.client.cache import Tombstone, key_of, last_state
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import Cache, SharedInformerFactory
from kcm_lite.clock import Clock
from kcm_lite.controllers._standalone import standalone_context
from kcm_lite.controllers.cronjob import handlers as cronjob
from kcm_lite.controllers.cronjob import sync as cronjob_sync
from kcm_lite.controllers.cronjob import types as cronjob_types
from kcm_lite.controllers.registry import Build
from kcm_lite.reconcile._owners import controlling_owner, enqueue_owners
from kcm_lite.reconcile.worker import start_workers

_Informers = SharedInformerFactory


def _state(run: Any) -> Any:
    """Return the state that a build function bound to its sync function or start hook."""
    loop = run.__self__
    return (loop._pools[0].sync if loop._pools else loop._start_hooks[0]).args[0]


def _constructor(build: Build, **flags: str) -> Callable[..., Any]:
    """Return a constructor. ``flags`` maps its keyword arguments to the flags that they set."""

    def new(client: Client, informers: _Informers, clock: Clock, **options: Any) -> Any:
        settings = {flag: options.pop(name) for name, flag in flags.items() if name in options}
        context = standalone_context(client, informers, clock, settings=settings, **options)
        return _state(build(context))

    return new


def _start(state: Any, name: str, workers: int, **syncs: Callable[..., Any]) -> None:
    """Start workers. Each keyword is the field of a queue, and its value is the sync function."""
    start = partial(start_workers, clock=state.clock, trace=state.trace, controller=name)
    for queue, sync in syncs.items():
        start(getattr(state, queue), partial(sync, state), workers)


async def _run(state: Any, name: str, workers: int, **syncs: Callable[..., Any]) -> None:
    for field in fields(state):
        if isinstance(cache := getattr(state, field.name), Cache):
            await cache.processor.synced.wait()
    _start(state, name, workers, **syncs)


# ---- constructors

new_cron_job_controller = _constructor(cronjob.build)

# ---- run functions


async def run_cronjob(cc: Any, workers: int = 5) -> None:
    await _run(cc, cronjob_types.AGENT, workers, queue=cronjob_sync.sync)


# ---- event handlers and helpers


def add_cron_job(cc: Any, cron_job: CronJob, initial: bool = False) -> None:
    cc.queue.add(key_of(cron_job))


def delete_cron_job(cc: Any, obj: CronJob | Tombstone[CronJob]) -> None:
    cc.queue.add(key_of(obj))


def add_job(cc: Any, job: Job, initial: bool = False) -> None:
    enqueue_owners(cc.queue, cc.cron_jobs, job)


def update_job(cc: Any, old: Job, cur: Job) -> None:
    enqueue_owners(cc.queue, cc.cron_jobs, cur, old)


def delete_job(cc: Any, obj: Job | Tombstone[Job]) -> None:
    enqueue_owners(cc.queue, cc.cron_jobs, last_state(obj))


def owner_of(obj: Object, kind: type[Object], cache: Cache[Any]) -> Any:
    return controlling_owner(obj, cache) if kind.KIND == cache.kind.KIND else None
