"""The entry point of the ``kcm-lite`` command and of ``python -m kcm_lite``.

Unlike `kcm_lite.cli.main`, which other programs may call, it has the process to itself.
"""

import gc
import os
import sys
from collections.abc import Sequence
from contextlib import suppress
from importlib import import_module


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command and return its exit code."""
    if argv is None and sys.argv[1:2] == ["serve"]:
        _preload_server()
    from kcm_lite import cli

    return cli.main(argv)


def _preload_server() -> None:
    """Import the server quickly. Imports take most of its startup time, which every test pays."""
    gc.disable()
    with suppress(ImportError):  # the command reports a missing dependency
        _import_aiohttp_without_ca_bundle()
        for name in ("cryptography.x509", "kcm_lite.cli.serve", "kcm_lite.serve.command"):
            import_module(name)
    gc.freeze()  # later collections skip the modules
    gc.enable()


def _import_aiohttp_without_ca_bundle() -> None:
    """Keep aiohttp from parsing the system's CA bundle twice, for a client that is never used."""
    before = os.environ.get("SSL_CERT_FILE")
    os.environ["SSL_CERT_FILE"] = os.devnull
    try:
        import_module("aiohttp")
    finally:
        if before is None:
            del os.environ["SSL_CERT_FILE"]
        else:
            os.environ["SSL_CERT_FILE"] = before


if __name__ == "__main__":
    sys.exit(main())
