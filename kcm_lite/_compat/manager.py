"""Released functions of the controller manager's process."""

from __future__ import annotations

import threading
from contextlib import AbstractContextManager

from kcm_lite.manager._runtime.process import on_shutdown
from kcm_lite.manager._security.pki import load_root_ca, load_token_signer
from kcm_lite.manager.config import Config
from kcm_lite.reconcile.loop import Sign


def signals(stop: threading.Event) -> AbstractContextManager[None]:
    """Set the ``stop`` event when the process receives SIGINT or SIGTERM."""
    return on_shutdown(stop.set)


def read_root_ca(config: Config) -> bytes:
    """Return the root CA certificates in PEM format, or empty bytes if none are configured."""
    return load_root_ca(config.component.sa_controller.root_ca_file, config.client.authority)


def token_signer(config: Config) -> Sign | None:
    """Return a function that signs tokens, or None if no key file is configured."""
    return load_token_signer(config.component.sa_controller.service_account_key_file)
