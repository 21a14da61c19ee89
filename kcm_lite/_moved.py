"""Aliases that keep the import paths of earlier releases working.

Each row lists an old module, followed by the modules that now define its names. Using an old path
emits a ``DeprecationWarning``.
"""

from __future__ import annotations

import sys
import warnings
from collections.abc import Callable
from importlib import import_module, util
from importlib.abc import Loader
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Any

TABLE = """\
controllers.deployment            controllers.deployment.sync
controllers.deployment_handlers   controllers.deployment.handlers
controllers.deployment_history    controllers.deployment.history
controllers.deployment_revisions  controllers.deployment.revisions
controllers.deployment_rolling    controllers.deployment.rolling
controllers.deployment_scale      controllers.deployment.scale
controllers.deployment_sets       controllers.deployment.sets
controllers.deployment_status     controllers.deployment.status
controllers.deployment_templates  controllers.deployment.templates
controllers.deployment_types      controllers.deployment.types
controllers.garbageattempts       controllers.garbagecollector.attempts
controllers.garbagecollector      controllers.garbagecollector.sync
controllers.garbagedump           controllers.garbagecollector.dump
controllers.garbagegraph          controllers.garbagecollector.graph
controllers.job                   controllers.job.sync controllers.job.status
controllers.job_backoff           controllers.job.backoff
controllers.job_claims            controllers.job.claims
controllers.job_handlers          controllers.job.handlers
controllers.job_indexes           controllers.job.indexes
controllers.job_legacy            controllers.job.legacy
controllers.job_manage            controllers.job.manage
controllers.job_metrics           controllers.job.metrics
controllers.job_pods              controllers.job.pods
controllers.job_policies          controllers.job.policies
controllers.job_tracking          controllers.job.tracking controllers.job.status
controllers.job_types             controllers.job.types
controllers.proportions           controllers.deployment.proportions
controllers.replicaset            controllers.replicaset.sync
controllers.replicaset_handlers   controllers.replicaset.handlers
controllers.replicaset_manage     controllers.replicaset.manage
controllers.replicaset_status     controllers.replicaset.status
controllers.replicaset_types      controllers.replicaset.types
controllers.replication           controllers.replication.sync
controllers.rollout               controllers.deployment.limits
controllers.ttlafterfinished      controllers.ttlafterfinished.sync
controllers.victims               reconcile.victims
serve.misfits                     serve.patches
sim.actions                       sim.scenario.actions
sim.adapt                         sim.input.exported
sim.answers                       sim.command.workloads sim.command.holdups
sim.chance                        sim.input.chance
sim.check                         sim.input.check
sim.counted                       sim.scenario.filters
sim.course                        sim.report.deployments
sim.durations                     sim.input.durations
sim.endstate                      sim.checks.endstate
sim.expect                        sim.scenario.expect
sim.explain                       sim.report.explain
sim.faults                        sim.faults.types
sim.faultywire                    sim.faults.wire
sim.fields                        sim.input.fields
sim.injection                     sim.faults.injection
sim.invariants                    sim.checks.invariants sim.checks.world
sim.jobcourse                     sim.report.jobs
sim.kinds                         sim.input.kinds
sim.kubelet                       sim.nodes.kubelet
sim.live                          sim.manager.realtime
sim.managed                       sim.command.controllermanager
sim.managedcluster                sim.manager.cluster
sim.manifests                     sim.input.manifests
sim.measures                      sim.report.deployments
sim.nodedeath                     sim.faults.nodedeath
sim.nodes                         sim.nodes.machines
sim.olderreplica                  sim.faults.stalereplica
sim.parts                         sim.faults.target
sim.podchaos                      sim.faults.podchaos
sim.podstatus                     sim.nodes.podstatus
sim.process                       sim.faults.process
sim.profile                       sim.nodes.profile
sim.questions                     sim.command.questions
sim.replicas                      sim.manager.replicas
sim.restarts                      sim.faults.process
sim.rollout                       sim.kubectl
sim.scenario                      sim.scenario.parse sim.scenario.run
sim.scheduler                     sim.nodes.scheduler
sim.settings                      sim.scenario.sweep
sim.simulate                      sim.command.simulate sim.command.reading \
                                  sim.command.report sim.command.files
sim.steps                         sim.scenario.steps
sim.tables                        sim.report.tables
sim.timeline                      sim.report.timeline
sim.verdicts                      sim.report.verdicts
"""

MOVED = {
    f"kcm_lite.{old}": tuple(f"kcm_lite.{name}" for name in new)
    for old, *new in map(str.split, TABLE.splitlines())
}


def names_of(package: str) -> Callable[[str], Any]:
    """Return a ``__getattr__`` for a module that was split, to find names in their new modules."""

    def find(name: str) -> Any:
        if not name.startswith("_") and not _is_module(package, name):
            for new in MOVED[package]:
                module = import_module(new)
                if hasattr(module, name):
                    _warn(f"{package}.{name}", f"{new}.{name}")
                    return getattr(module, name)
        raise AttributeError(f"module {package!r} has no attribute {name!r}", name=name)

    return find


def tables_of(module: str, **tables: Callable[[], Any]) -> Callable[[str], Any]:
    """Return a ``__getattr__`` that builds legacy tables from the registry that replaced them."""

    def find(name: str) -> Any:
        if name in tables:
            return tables[name]()
        raise AttributeError(f"module {module!r} has no attribute {name!r}", name=name)

    return find


def _is_module(package: str, name: str) -> bool:
    """Return whether ``name`` is a submodule. The import system tries attribute lookup first."""
    is_package = hasattr(sys.modules[package], "__path__")
    return is_package and util.find_spec(f"{package}.{name}") is not None


def find_spec(name: str) -> ModuleSpec | None:
    """Return the module spec for an old path, or None if the path is unknown."""
    return ModuleSpec(name, _Alias()) if name in MOVED else None


class _Alias(Loader):
    """Load a module under its old name. Unless it was split, both names refer to one module."""

    def create_module(self, spec: ModuleSpec) -> None:
        """Use the default module object, which `exec_module` replaces."""

    def exec_module(self, module: ModuleType) -> None:
        """Redirect the old module to its replacement."""
        old = module.__name__
        new = MOVED[old]
        _warn(old, " and ".join(new))
        if len(new) == 1:
            sys.modules[old] = import_module(*new)
        else:
            module.__dict__["__getattr__"] = names_of(old)


def _warn(old: str, new: str) -> None:
    warnings.warn(f"{old} is now {new}", DeprecationWarning, stacklevel=3)
