"""Import the server quickly. Imports take most of its startup time, which every test pays."""

from __future__ import annotations

import gc
import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from importlib import import_module


def preload_server() -> None:
    """Import the modules of ``kcm-lite serve``, which itself reports a missing dependency."""
    with _without_garbage_collection(), suppress(ImportError):
        with _without_ca_bundle():
            import_module("aiohttp")
        for name in ("cryptography.x509", "kcm_lite.cli._serve", "kcm_lite.serve.command"):
            import_module(name)


@contextmanager
def _without_garbage_collection() -> Iterator[None]:
    enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        gc.freeze()  # with unfreeze, moves the new objects to the oldest generation without a scan
        gc.unfreeze()
        if enabled:
            gc.enable()


@contextmanager
def _without_ca_bundle() -> Iterator[None]:
    """Keep aiohttp from parsing the system's CA bundle twice, for a client that is never used."""
    before = os.environ.get("SSL_CERT_FILE")
    os.environ["SSL_CERT_FILE"] = os.devnull
    try:
        yield
    finally:
        if before is None:
            del os.environ["SSL_CERT_FILE"]
        else:
            os.environ["SSL_CERT_FILE"] = before
