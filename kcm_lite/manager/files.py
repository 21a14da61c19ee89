"""Load the files that options refer to: kubeconfigs and leader migration config.

Any problem with a file raises `InvalidOptions`, which identifies the flag.

See: chapter *Options in depth*; upstream ``client-go/tools/clientcmd``,
``controller-manager/pkg/leadermigration/config``.
"""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Annotated, Any, Literal, NoReturn

import msgspec

from kcm_lite.api.codec.yaml import ManifestError, load_documents
from kcm_lite.api.golang import quote
from kcm_lite.client.kubeconfig import BadKubeconfig, Kubeconfig
from kcm_lite.manager.checks import os_error
from kcm_lite.manager.groups import DelegatingAuthenticationOptions, DelegatingAuthorizationOptions
from kcm_lite.manager.validation import InvalidOptions, Problem


def refuse(message: str, flag: str) -> NoReturn:
    """Raise `InvalidOptions` with one problem."""
    raise InvalidOptions([Problem(message, flag)]) from None


def read(path: str, flag: str) -> bytes:
    """Read the file specified by a flag."""
    try:
        return Path(path).read_bytes()
    except OSError as error:
        refuse(os_error(error), flag)


def read_document(path: str, flag: str, problem: str) -> Mapping[str, Any]:
    """Read the first YAML document in the file specified by a flag."""
    try:
        return load_documents(Path(path).read_bytes(), path)[0].raw
    except OSError as error:
        refuse(f"{problem}: {os_error(error)}", flag)
    except ManifestError as error:
        refuse(f"{problem}: {error}", flag)
    except IndexError:
        refuse(f"{problem}: the file is empty", flag)


# ---- the API server


def server_address(master: str, kubeconfig: str) -> str:
    """Return the API server URL from the flags, or an empty string for the in-process server."""
    host = _server_of(kubeconfig, "kubeconfig", master=master) if kubeconfig else ""
    if master:
        host = master if "://" in master else f"http://{master}"
        name = re.split("[/?#]", host.partition("://")[2])[0].rpartition("@")[2]
        if not name.startswith("[") and not re.fullmatch(r"[^:]*(:\d*)?", name, re.A):
            port = quote(name[name.index(":") :])
            refuse(f"parse {quote(host)}: invalid port {port} after host", "master")
    return host


def _server_of(path: str, flag: str, prefix: str = "", master: str = "") -> str:
    """Return the server of a kubeconfig's current context."""
    if not Path(path).exists():
        refuse(f"{prefix}stat {path}: no such file or directory", flag)
    try:
        return Kubeconfig(Path(path), server=master).server
    except BadKubeconfig as error:
        reason = str(error).removeprefix(f"{Path(path)}: ")
        if isinstance(error.__cause__, OSError):
            reason = os_error(error.__cause__)
        refuse(f"{prefix}error loading config file {quote(path)}: {reason}", flag)


def check_delegation(
    authentication: DelegatingAuthenticationOptions, authorization: DelegatingAuthorizationOptions
) -> None:
    """Check that the authentication and authorization files are readable."""
    for what, group in (("authentication", authentication), ("authorization", authorization)):
        if path := group.remote_kubeconfig_file:
            prefix = f"failed to get delegated {what} kubeconfig: "
            _server_of(path, f"{what}-kubeconfig", prefix)
    for flag, purpose, path in (
        ("client-ca-file", "client-ca-bundle", authentication.client_ca),
        ("requestheader-client-ca-file", "request-header", authentication.request_header_ca),
    ):
        if path and not read(path, flag):
            refuse(f"missing content for CA bundle {quote(f'{purpose}::{path}')}", flag)


# ---- leader migration


Name = Annotated[str, msgspec.Meta(min_length=1)]


class ControllerLeader(msgspec.Struct, frozen=True, rename="camel", forbid_unknown_fields=True):
    """The component that runs a controller during leader migration.

    ``*`` means whichever component holds the lease.
    """

    name: Name
    component: Name


class LeaderMigration(msgspec.Struct, frozen=True, rename="camel", forbid_unknown_fields=True):
    """The configuration for migrating controllers between managers under a separate lease."""

    leader_name: Name
    resource_lock: Literal["leases", "endpoints"]
    controller_leaders: tuple[ControllerLeader, ...] = ()
    kind: Literal["LeaderMigrationConfiguration"] = "LeaderMigrationConfiguration"
    api_version: str = "controllermanager.config.k8s.io/v1"


CLOUD_LOOPS = ("route-controller", "service-controller", "cloud-node-lifecycle-controller")

DEFAULT_MIGRATION = LeaderMigration(
    "cloud-provider-extraction-migration",
    "leases",
    tuple(ControllerLeader(name, "*") for name in CLOUD_LOOPS),
)


def read_leader_migration(path: str) -> LeaderMigration:
    """Read a leader migration config.

    If the path is empty, return upstream's default, which covers the cloud provider controllers.
    """
    if not path:
        return DEFAULT_MIGRATION
    flag = "leader-migration-config"
    problem = f"unable to read leader migration configuration from {quote(path)}"
    try:
        return msgspec.convert(read_document(path, flag, problem), LeaderMigration)
    except msgspec.ValidationError as error:
        refuse(f"{problem}: {error}", flag)
