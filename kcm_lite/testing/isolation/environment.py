"""Restrict the Kubernetes clients in this process and its subprocesses to a served cluster.

If no cluster is being served, the clients cannot reach any cluster.
"""

import json
import os
import tempfile
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, ExitStack, contextmanager
from pathlib import Path

from kcm_lite.client.kubeconfig import read_access
from kcm_lite.testing.isolation.clients import MODULES, ClientGuard, ClientPatcher
from kcm_lite.testing.isolation.imports import when_imported
from kcm_lite.testing.isolation.network import (
    block_configured_servers,
    cluster_variables,
    rejecting_own_clusters,
    require_served,
)

_NOT_RUNNING = "The kcm_served cluster is not running."

_our_kubeconfigs: set[str] = set()


def set_cluster_variables(variables: Mapping[str, str]) -> None:
    """Replace the environment variables that select a cluster."""
    os.environ.update(variables)
    for name in cluster_variables().keys() - variables.keys():
        del os.environ[name]


@contextmanager
def isolated(
    kubeconfig: Path | None, on_use: Callable[[], None] = lambda: None, ca_file: Path | None = None
) -> Iterator[None]:
    """Keep clients away from the user's clusters until the block ends.

    Args:
        kubeconfig: The served cluster's kubeconfig. If None, clients fail before sending anything.
        on_use: Called whenever the official Python client is used.
        ca_file: Where to write the CA bundle, if clients need it after the block.
    """
    with tempfile.TemporaryDirectory(prefix="kcm-lite-") as directory, ExitStack() as patches:
        ca_file, access = ca_file or Path(directory, "ca.crt"), None
        if kubeconfig is None:
            kubeconfig = _write_unusable_kubeconfig(directory, _NOT_RUNNING)
        else:
            access = read_access(kubeconfig)
            if not ca_file.exists():  # a client in another thread may be reading it
                ca_file.write_bytes(access.authority)
        paths = str(kubeconfig), _own_kubeconfig()
        _confine(ClientPatcher(patches, *paths, require_served, access, ca_file, on_use))
        yield


@contextmanager
def without_cluster(reason: str) -> Iterator[None]:
    """Give clients a kubeconfig without a cluster until the block ends.

    Unlike with `isolated`, the block can choose any cluster by setting ``KUBECONFIG``.

    Args:
        reason: The sentences that a client's error quotes.
    """
    with tempfile.TemporaryDirectory(prefix="kcm-lite-") as directory, ExitStack() as patches:
        paths = str(_write_unusable_kubeconfig(directory, reason)), _own_kubeconfig()
        _confine(ClientGuard(patches, *paths, rejecting_own_clusters(reason)))
        yield


def _own_kubeconfig() -> str:
    return os.environ.get("KUBECONFIG", os.path.expanduser("~/.kube/config"))


def _write_unusable_kubeconfig(directory: str, reason: str) -> Path:
    # Invalid on purpose: with a missing or empty kubeconfig, kubectl connects to localhost:8080.
    # Go clients quote the kind in their error, and Python clients the context.
    config = {"apiVersion": "v1", "kind": reason, "current-context": reason}
    path = Path(directory, "kubeconfig")
    path.write_text(json.dumps(config | {"clusters": [], "contexts": [], "users": []}), "utf-8")
    return path


def _confine(guard: ClientGuard) -> None:
    """Point all clients to the guard's kubeconfig, until its patches are undone."""
    _our_kubeconfigs.add(guard.kubeconfig)
    block_configured_servers(guard.patches, guard.check)
    guard.patches.callback(set_cluster_variables, cluster_variables())
    set_cluster_variables({"KUBECONFIG": guard.kubeconfig})
    guard.patches.enter_context(when_imported(MODULES, guard))


@contextmanager
def isolated_teardown(isolation: AbstractContextManager[None]) -> Iterator[None]:
    """Apply `isolated` or `without_cluster` to the teardown of a fixture that outlives its test.

    Its changes to the environment are kept, because they usually undo those of its setup.
    """
    saved = cluster_variables()
    with isolation:
        # Emptied instead of removed, so that the fixture can still delete them.
        os.environ.update(dict.fromkeys(saved.keys() - {"KUBECONFIG"}, ""))
        yield
        after = cluster_variables()
    ours = {name for name, value in after.items() if not value or value in _our_kubeconfigs}
    restored = {name: saved[name] for name in ours if name in saved}
    set_cluster_variables({name: after[name] for name in after.keys() - ours} | restored)
