"""Find the controllers and flags that the command line asks for, but that will have no effect."""

import logging
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from kcm_lite.client.log import WRITES, logger
from kcm_lite.controllers.setup.builtin import ALL_REGISTERED
from kcm_lite.manager.registry import new_controller_descriptors
from kcm_lite.manager.start import NOT_BUILT, ManagerContext, build_controllers

MANAGER_FLAGS = frozenset(
    """
    controllers controller-start-interval controller-shutdown-timeout enable-garbage-collector
    kubeconfig master kube-api-qps kube-api-burst min-resync-period use-service-account-credentials
    root-ca-file service-account-private-key-file cloud-provider
    leader-elect leader-elect-lease-duration leader-elect-renew-deadline leader-elect-retry-period
    leader-elect-resource-lock leader-elect-resource-name leader-elect-resource-namespace
    enable-leader-migration leader-migration-config emulated-version feature-gates
    secure-port bind-address cert-dir tls-cert-file tls-private-key-file profiling
    authentication-kubeconfig authorization-kubeconfig client-ca-file
    authorization-always-allow-paths v logging-format help version
    """.split()  # noqa: SIM905
)
"""The flags that the manager itself implements. Any other has effect if a controller reads it."""


class RecordedSettings(Mapping[str, Any]):
    """Flag values that remember which of them were read."""

    def __init__(self, values: Mapping[str, Any]) -> None:
        self._values = values
        self.read: set[str] = set()

    def __getitem__(self, flag: str) -> Any:
        self.read.add(flag)
        return self._values[flag]

    def __iter__(self) -> Iterator[str]:
        return iter(self._values)

    def __len__(self) -> int:
        return len(self._values)


def effective_flags(context: ManagerContext) -> frozenset[str]:
    """Build the controllers in a context that will not run, and return the flags that are used.

    Raises:
        InvalidOptions: A controller cannot be built.
    """
    settings = RecordedSettings(context.controllers.settings)
    recording = replace(context, controllers=replace(context.controllers, settings=settings))
    built = [
        ALL_REGISTERED[name] for name in build_controllers(recording) if name in ALL_REGISTERED
    ]
    # A controller may read the flags that it has registered only once it is running.
    return MANAGER_FLAGS.union(settings.read, *(controller.flags for controller in built))


def log_omissions(context: ManagerContext, effective: frozenset[str]) -> None:
    """Log what the manager will not do, given a context that `effective_flags` has built."""
    descriptors = new_controller_descriptors()
    selected = context.config.component.generic.controllers
    missing = [name for name, reason in context.skipped.items() if reason == NOT_BUILT]
    if not context.config.feature_gates.enabled("StorageVersionMigrator"):
        # Upstream checks this gate while building the controller, so the descriptor lacks it.
        missing = [name for name in missing if name != "storage-version-migrator-controller"]
    for name, reason in context.skipped.items():
        if descriptors[name].cloud_provider and reason != "disabled":
            logger.info('"Skipping a cloud provider controller" controller="%s"', name)
        elif reason != NOT_BUILT:
            by_default = name not in selected and reason.startswith("disabled by a feature gate")
            level = WRITES if by_default or reason == "disabled" else logging.INFO
            logger.log(level, "%s: skipped: %s", name, reason)
    ignored = [f"--{flag}" for flag in context.config._given_flags if flag not in effective]
    if context.config._given_flags.get("bind-address") in ("0.0.0.0", "::"):
        ignored.append("--bind-address (only a specific address is used; the default is 127.0.0.1)")
    parts = {
        "controllers that kcm-lite does not implement": missing,
        "flags without effect": ignored,
    }
    if text := "; ".join(f"{what}: {', '.join(names)}" for what, names in parts.items() if names):
        logger.warning("%s", text)
