"""Restrict the Kubernetes clients in this process and its subprocesses to a served cluster.

If no cluster is being served, the clients cannot reach any cluster.
"""

from __future__ import annotations

import os
import tempfile
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

import pytest

from kcm_lite.client._kubeconfig import read_access
from kcm_lite.testing._isolation.clients import MODULES, ClientPatcher
from kcm_lite.testing._isolation.imports import when_imported
from kcm_lite.testing._isolation.network import block_configured_servers, cluster_variables

# Invalid on purpose: with a missing or empty kubeconfig, kubectl connects to localhost:8080.
# Go clients quote the kind in their error, and Python clients the context.
_NO_CLUSTER = """\
apiVersion: v1
kind: TheKcmServedClusterIsNotRunning
current-context: the-kcm_served-cluster-is-not-running
clusters: []
contexts: []
users: []
"""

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
    saved = cluster_variables()
    own = saved.get("KUBECONFIG", os.path.expanduser("~/.kube/config"))
    with (
        tempfile.TemporaryDirectory(prefix="kcm-lite-") as directory,
        pytest.MonkeyPatch.context() as patch,
    ):
        ca_file, access = ca_file or Path(directory, "ca.crt"), None
        if kubeconfig is None:
            kubeconfig = Path(directory, "kubeconfig")
            kubeconfig.write_text(_NO_CLUSTER, encoding="utf-8")
        else:
            access = read_access(kubeconfig)
            if not ca_file.exists():  # a client in another thread may be reading it
                ca_file.write_bytes(access.authority)
        _our_kubeconfigs.add(path := str(kubeconfig))
        block_configured_servers(patch)
        set_cluster_variables({"KUBECONFIG": path})
        try:
            with when_imported(MODULES, ClientPatcher(patch, path, own, access, ca_file, on_use)):
                yield
        finally:
            set_cluster_variables(saved)


@contextmanager
def isolated_teardown(
    kubeconfig: Path | None = None, ca_file: Path | None = None
) -> Iterator[None]:
    """Isolate the teardown of a fixture that outlives its test. See `isolated`.

    Its changes to the environment are kept, because they usually undo those of its setup.
    """
    saved = cluster_variables()
    with isolated(kubeconfig, ca_file=ca_file):
        # Emptied instead of removed, so that the fixture can still delete them.
        os.environ.update(dict.fromkeys(saved.keys() - {"KUBECONFIG"}, ""))
        yield
        after = cluster_variables()
    ours = {name for name, value in after.items() if not value or value in _our_kubeconfigs}
    restored = {name: saved[name] for name in ours if name in saved}
    set_cluster_variables({name: after[name] for name in after.keys() - ours} | restored)
