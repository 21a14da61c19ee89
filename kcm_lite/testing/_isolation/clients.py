"""Confine the official Kubernetes client and its asyncio variants to the served cluster.

They read ``KUBECONFIG`` only once, on import, and keep a process-wide default configuration, so
changing the environment is not enough.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import wraps
from pathlib import Path
from typing import Any

import pytest

from kcm_lite.client._kubeconfig import Access
from kcm_lite.testing._isolation.network import check_url

MODULES = {
    f"{package}.{module}": module
    for package in ("kubernetes", "kubernetes.aio", "kubernetes_asyncio")
    for module in (
        "config",
        "config.kube_config",
        "client.configuration",
        "client.api_client",
        "client.rest",
        "stream.ws_client",
    )
}
"""The modules to patch, each with its name within its package."""

_LOCATION = "KUBE_CONFIG_DEFAULT_LOCATION"


@dataclass
class ClientPatcher:
    """Patches the modules in `MODULES`. Names that a client version lacks are skipped.

    Attributes:
        patch: Records the changes, so that they can be undone.
        kubeconfig: The file that clients load by default.
        own_kubeconfig: The file that clients would load if they were not patched.
        access: The served cluster, if one is running.
        ca_file: Its CA bundle.
        on_use: Called when a kubeconfig is loaded, a client is created, or a request is sent.
    """

    patch: pytest.MonkeyPatch
    kubeconfig: str
    own_kubeconfig: str
    access: Access | None
    ca_file: Path
    on_use: Callable[[], None]

    def __call__(self, module: Any) -> None:
        """Patch one module."""
        match MODULES[module.__name__]:
            case "config":
                self._set_location(module)
            case "config.kube_config":
                self._set_location(module)
                self._intercept(module.KubeConfigLoader, "__init__")
            case "client.configuration":
                default = self._configuration(module.Configuration)
                self.patch.setattr(module.Configuration, "_default", default, raising=False)
            case "client.api_client":
                self.patch.setattr(module.ApiClient, "_default", None, raising=False)
            case "client.rest":
                self._intercept(module.RESTClientObject, "__init__")
                self._intercept(module.RESTClientObject, "request", url_index=2)
            case "stream.ws_client":  # exec, attach and port forwarding bypass client.rest
                self._intercept(module, "get_websocket_url", url_index=0)

    def _set_location(self, module: Any) -> None:
        if getattr(module, _LOCATION, None) == self.kubeconfig:
            # It was imported during the test, and must not keep our path afterwards.
            setattr(module, _LOCATION, self.own_kubeconfig)
        self.patch.setattr(module, _LOCATION, self.kubeconfig, raising=False)

    def _configuration(self, cls: type) -> Any:
        """Build what ``load_kube_config`` would, which is a coroutine in the asyncio clients."""
        if self.access is None:
            return None
        configuration = type.__call__(cls)  # before version 12, cls() copies the default
        configuration.host = self.access.server
        configuration.ssl_ca_cert = str(self.ca_file)
        configuration.proxy = None
        keys = ("authorization", "BearerToken")  # which one is read depends on the version
        configuration.api_key = dict.fromkeys(keys, f"Bearer {self.access.token}")
        return configuration

    def _intercept(self, owner: Any, name: str, url_index: int | None = None) -> None:
        """Report calls of a function, and check its ``url`` argument if it has one."""
        original = getattr(owner, name, None)
        if original is None:
            return

        @wraps(original)
        def intercepted(*args: Any, **kwargs: Any) -> Any:
            self.on_use()
            if url_index is not None:
                check_url(kwargs["url"] if "url" in kwargs else args[url_index])
            return original(*args, **kwargs)

        self.patch.setattr(owner, name, intercepted)
