"""Confine the official Kubernetes client and its asyncio variants to the served cluster.

They read ``KUBECONFIG`` only once, on import, and keep a process-wide default configuration, so
changing the environment is not enough.
"""

import os
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from functools import wraps
from pathlib import Path
from typing import Any
from unittest.mock import patch

from kcm_lite.client.kubeconfig import Access
from kcm_lite.testing.isolation.network import Check, address_of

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
class ClientGuard:
    """Patches the modules in `MODULES`. Names that a client version lacks are skipped.

    Attributes:
        patches: Undoes the changes.
        kubeconfig: The file that clients load by default.
        own_kubeconfig: The file that clients would load if they were not patched.
        check: Checks the address of each request.
    """

    patches: ExitStack
    kubeconfig: str
    own_kubeconfig: str
    check: Check

    def __call__(self, module: Any) -> None:
        """Patch one module."""
        match MODULES[module.__name__]:
            case "config":
                self._set_location(module)
            case "config.kube_config":
                self._set_location(module)
                self._intercept(module.KubeConfigLoader, "__init__")
            case "client.rest":
                self._intercept(module.RESTClientObject, "__init__")
                self._intercept(module.RESTClientObject, "request", url_index=2)
            case "stream.ws_client":  # exec, attach and port forwarding bypass client.rest
                self._intercept(module, "get_websocket_url", url_index=0)

    def _set(self, owner: Any, name: str, value: Any) -> None:
        self.patches.enter_context(patch.object(owner, name, value, create=True))

    def _set_location(self, module: Any) -> None:
        if getattr(module, _LOCATION, None) == self.kubeconfig:
            # It was imported during the test, and must not keep our path afterwards.
            setattr(module, _LOCATION, self.own_kubeconfig)
        self._set(module, _LOCATION, self._location())

    def _location(self) -> str:
        return os.environ.get("KUBECONFIG") or self.kubeconfig  # the test may have set it

    def _used(self) -> None:
        """Observe that a kubeconfig is loaded, a client is created, or a request is sent."""

    def _intercept(self, owner: Any, name: str, url_index: int | None = None) -> None:
        """Report calls of a function, and check its ``url`` argument if it has one."""
        original = getattr(owner, name, None)
        if original is None:
            return

        @wraps(original)
        def intercepted(*args: Any, **kwargs: Any) -> Any:
            self._used()
            if url_index is not None:
                self.check(*address_of(kwargs["url"] if "url" in kwargs else args[url_index]))
            return original(*args, **kwargs)

        self._set(owner, name, intercepted)


@dataclass
class ClientPatcher(ClientGuard):
    """Also makes the served cluster the clients' default.

    Attributes:
        access: The served cluster, if one is running.
        ca_file: Its CA bundle.
        on_use: Called when a kubeconfig is loaded, a client is created, or a request is sent.
    """

    access: Access | None
    ca_file: Path
    on_use: Callable[[], None]

    def __call__(self, module: Any) -> None:
        """Patch one module."""
        super().__call__(module)
        match MODULES[module.__name__]:
            case "client.configuration":
                default = self._configuration(module.Configuration)
                self._set(module.Configuration, "_default", default)
            case "client.api_client":
                self._set(module.ApiClient, "_default", None)

    def _location(self) -> str:
        return self.kubeconfig

    def _used(self) -> None:
        self.on_use()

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
