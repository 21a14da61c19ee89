"""Read the server address, TLS settings and client credentials from a kubeconfig file.

>>> access = read_access("kubeconfig")                                      # doctest: +SKIP
>>> access.server
'https://127.0.0.1:6443'

The official Python client also reads kubeconfig files, but it takes seconds to import. See:
client-go ``tools/clientcmd``.
"""

import sys
from base64 import b64decode, b64encode
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Literal, NoReturn
from urllib.parse import quote

import msgspec

from kcm_lite.api.codec.yaml import ManifestError, load_documents


class BadKubeconfig(ValueError):
    """A kubeconfig is invalid. The message identifies the file and the field."""


@dataclass(frozen=True)
class ExecPlugin:
    """A command that prints credentials.

    Attributes:
        command: The executable and its arguments.
        env: Additional environment variables.
        api_version: The API version of the ExecCredential input and output.
        hint: Instructions for installing the command.
        cluster: The cluster information to pass to the command, if ``provideClusterInfo`` is set.
        interactive: Whether the command may read from the terminal.
    """

    command: tuple[str, ...]
    env: Mapping[str, str]
    api_version: str
    hint: str = ""
    cluster: Mapping[str, Any] | None = None
    interactive: bool = False


@dataclass(frozen=True)
class Access:
    """The connection settings for an API server.

    Attributes:
        server: The server's URL: scheme, host, port and optional path.
        authority: The PEM-encoded CA bundle. If empty, the system's trust store is used.
        verify: Whether to verify the server's certificate.
        server_name: The name to expect in the server's certificate, if it differs from the host.
        proxy: The URL of an HTTP or HTTPS proxy.
        certificate: The PEM-encoded client certificate.
        key: The client's private key.
        token: A bearer token.
        token_file: The path to a token file, which may be rotated at any time.
        basic: The username and password for basic authentication.
        plugin: An exec plugin that provides a token or certificate.
        headers: Impersonation headers to send with every request.
        disable_compression: Whether to ask for uncompressed responses.
    """

    server: str
    authority: bytes = b""
    verify: bool = True
    server_name: str = ""
    proxy: str = ""
    certificate: bytes = b""
    key: bytes = field(default=b"", repr=False)
    token: str = field(default="", repr=False)
    token_file: str = ""
    basic: tuple[str, str] | None = field(default=None, repr=False)
    plugin: ExecPlugin | None = None
    headers: tuple[tuple[str, str], ...] = ()
    disable_compression: bool = False


def read_access(path: str | Path, context: str = "") -> Access:
    """Read the connection settings from a kubeconfig.

    Args:
        path: The kubeconfig file. Relative paths in it are resolved against its directory.
        context: The context to use. Defaults to the current context.

    Raises:
        BadKubeconfig: The file is unreadable, invalid or incomplete.
    """
    return Kubeconfig(Path(path), context).access()


_EXEC_GROUP = "client.authentication.k8s.io"

# ---- the file format; unknown fields are ignored, as in client-go


class _EnvVar(msgspec.Struct, frozen=True):
    name: str = ""
    value: str = ""


class _Exec(msgspec.Struct, frozen=True, rename="camel"):
    command: str = ""
    args: tuple[str, ...] = ()
    env: tuple[_EnvVar, ...] = ()
    api_version: str = ""
    install_hint: str = ""
    interactive_mode: str = ""
    provide_cluster_info: bool = False


class _User(msgspec.Struct, frozen=True, rename="kebab"):
    client_certificate: str = ""
    client_certificate_data: str = ""
    client_key: str = ""
    client_key_data: str = ""
    token: str = ""
    token_file: str = msgspec.field(name="tokenFile", default="")
    username: str = ""
    password: str = ""
    as_user: str = msgspec.field(name="as", default="")
    as_uid: str = ""
    as_groups: tuple[str, ...] = ()
    as_user_extra: Mapping[str, list[str]] = {}
    auth_provider: Mapping[str, Any] | None = None
    exec: _Exec | None = None


class _Extension(msgspec.Struct, frozen=True):
    name: str = ""
    extension: Any = None


class _Cluster(msgspec.Struct, frozen=True, rename="kebab"):
    server: str = ""
    certificate_authority: str = ""
    certificate_authority_data: str = ""
    insecure_skip_tls_verify: bool = False
    tls_server_name: str = ""
    proxy_url: str = ""
    disable_compression: bool = False
    extensions: tuple[_Extension, ...] = ()


class _Context(msgspec.Struct, frozen=True):
    cluster: str = ""
    user: str = ""


class _Entry(msgspec.Struct, frozen=True):
    """An item of ``clusters``, ``users`` or ``contexts``, with the corresponding field set."""

    name: str = ""
    cluster: _Cluster = _Cluster()
    user: _User = _User()
    context: _Context = _Context()


class _Config(msgspec.Struct, frozen=True, rename="kebab"):
    api_version: Literal["v1", ""] = msgspec.field(name="apiVersion", default="")
    kind: Literal["Config", ""] = ""
    current_context: str = ""
    clusters: tuple[_Entry, ...] = ()
    users: tuple[_Entry, ...] = ()
    contexts: tuple[_Entry, ...] = ()


def _without_nulls(value: Any) -> Any:
    """Remove null values, which Go treats as unset."""
    if isinstance(value, dict):
        return {key: _without_nulls(item) for key, item in value.items() if item is not None}
    if isinstance(value, list):
        return [_without_nulls(item) for item in value if item is not None]
    return value


class Kubeconfig:
    """One context of a kubeconfig file.

    Args:
        file: The kubeconfig file.
        context: The context to use. Defaults to the current context.
        server: Overrides the cluster's server. If it is empty, the file must name a server;
            unlike kubectl, this class never falls back to localhost:8080.

    Raises:
        BadKubeconfig: The file is unreadable, invalid or incomplete.

    Attributes:
        server: The server's URL.
    """

    def __init__(self, file: Path, context: str = "", server: str = "") -> None:
        self._file = file
        config = self._parse()
        if config == _Config() and not server:
            self._fail("the file is empty, or is not a kubeconfig")
        name = context or config.current_context
        if not (name or server):
            self._fail("current-context: this key is missing; set it to select a cluster")
        chosen = self._find(config, "contexts", name, required=bool(name)).context
        self._cluster = self._find(config, "clusters", chosen.cluster, required=not server).cluster
        self._user = self._find(config, "users", chosen.user, required=False).user
        server = server or self._cluster.server
        if not server:
            self._fail("server: this key is missing; set it to the API server's URL")
        self.server = server if "://" in server else f"http://{server}"

    def access(self) -> Access:
        """Return the connection settings, reading the certificates that the context refers to."""
        cluster, user = self._cluster, self._user
        self._validate()
        anonymous = Access(
            self.server.rstrip("/"),
            proxy=cluster.proxy_url,
            headers=tuple(_impersonation(user)),
            disable_compression=cluster.disable_compression,
        )
        if not self.server.lower().startswith("https://"):  # never send credentials in plain text
            return anonymous
        if user.auth_provider is not None:
            self._fail("auth-provider: this mechanism is no longer part of Kubernetes; use exec")
        authority = self._data(cluster, "certificate-authority")
        if authority and cluster.insecure_skip_tls_verify:
            self._fail("insecure-skip-tls-verify: not allowed with a CA certificate; remove one")
        certificate = self._data(user, "client-certificate")
        return replace(
            anonymous,
            authority=authority,
            verify=not cluster.insecure_skip_tls_verify,
            server_name=cluster.tls_server_name,
            certificate=certificate,
            key=self._data(user, "client-key") if certificate else b"",
            token=user.token,
            token_file=user.token_file and str(self._file.parent / user.token_file),
            basic=(user.username, user.password) if user.username else None,
            plugin=self._plugin(user.exec, authority) if user.exec else None,
        )

    def _validate(self) -> None:
        """Reject SOCKS proxies, and the combinations of keys that client-go rejects."""
        user, proxy = self._user, self._cluster.proxy_url
        if proxy and not proxy.lower().startswith(("http://", "https://")):
            self._fail("proxy-url: use an http:// or https:// proxy; SOCKS is not supported")
        if user.token and (user.username or user.password):
            self._fail("token: not allowed with username and password; remove one")
        has_certificate = user.client_certificate or user.client_certificate_data
        if has_certificate and not (user.client_key or user.client_key_data):
            self._fail("client-key: this key is missing; set it to the certificate's private key")
        if (user.as_uid or user.as_groups or user.as_user_extra) and not user.as_user:
            self._fail("as: this key is missing; as-uid, as-groups and as-user-extra need it")

    def _fail(self, problem: str) -> NoReturn:
        raise BadKubeconfig(f"{self._file}: {problem}") from None

    def _parse(self) -> _Config:
        """Decode the first document, and ignore any others."""
        try:
            documents = load_documents(self._file.read_bytes(), str(self._file))
            return msgspec.convert(_without_nulls(documents[0].raw) if documents else {}, _Config)
        except OSError as error:
            raise BadKubeconfig(f"{self._file}: {error.strerror}") from error
        except ManifestError as error:
            raise BadKubeconfig(str(error)) from None
        except msgspec.ValidationError as error:
            self._fail(str(error))

    def _find(self, config: _Config, group: str, name: str, *, required: bool) -> _Entry:
        """Look up a context, cluster or user by name."""
        entries: dict[str, _Entry] = {}
        for entry in getattr(config, group):
            if entry.name in entries:
                self._fail(f'{group}: duplicate name "{entry.name}"')
            entries[entry.name] = entry
        if required and name not in entries:
            available = ", ".join(entries) or "none"
            self._fail(f'{group}: no entry named "{name}"; available: {available}')
        return entries.get(name, _Entry())

    def _data(self, owner: _Cluster | _User, key: str) -> bytes:
        """Return the inline data in ``<key>-data``, or the contents of the file at ``<key>``."""
        attribute = key.replace("-", "_")
        path: str = getattr(owner, attribute)
        if text := getattr(owner, f"{attribute}_data"):
            if path:
                self._fail(f"{key}-data: not allowed with {key}; remove one")
            try:
                return b64decode("".join(text.splitlines()), validate=True)
            except ValueError as error:
                self._fail(f"{key}-data: the value is not base64: {error}")
        try:
            return (self._file.parent / path).read_bytes() if path else b""
        except OSError as error:
            self._fail(f"{key}: {error.filename}: {error.strerror}")

    def _plugin(self, spec: _Exec, authority: bytes) -> ExecPlugin:
        if not spec.command:
            self._fail("exec.command: this key is missing; set it to the credential plugin to run")
        if spec.api_version not in (f"{_EXEC_GROUP}/v1", f"{_EXEC_GROUP}/v1beta1"):
            self._fail(f'exec.apiVersion: got "{spec.api_version}", want {_EXEC_GROUP}/v1')
        if not all(variable.name for variable in spec.env):
            self._fail("exec.env: a variable has no name")
        mode, terminal = spec.interactive_mode, sys.stdin is not None and sys.stdin.isatty()
        if mode not in ("", "Never", "IfAvailable", "Always"):
            self._fail(f'exec.interactiveMode: got "{mode}", want Never, IfAvailable or Always')
        if mode == "Always" and not terminal:
            self._fail("exec.interactiveMode: Always is not supported without a terminal on stdin")
        # The path is absolute, because pathlib would turn ./plugin into a name to find on PATH.
        folder = self._file.absolute().parent
        command = str(folder / spec.command) if "/" in spec.command else spec.command
        cluster = {
            "server": self.server,
            "tls-server-name": self._cluster.tls_server_name,
            "insecure-skip-tls-verify": self._cluster.insecure_skip_tls_verify,
            "certificate-authority-data": b64encode(authority).decode(),
            "proxy-url": self._cluster.proxy_url,
            "disable-compression": self._cluster.disable_compression,
        }
        extensions = {entry.name: entry.extension for entry in self._cluster.extensions}
        cluster = {key: value for key, value in cluster.items() if value}
        cluster["config"] = extensions.get(f"{_EXEC_GROUP}/exec")
        return ExecPlugin(
            (command, *spec.args),
            {variable.name: variable.value for variable in spec.env},
            spec.api_version,
            spec.install_hint,
            cluster if spec.provide_cluster_info else None,
            terminal and mode != "Never",
        )


def _impersonation(user: _User) -> list[tuple[str, str]]:
    headers = [("Impersonate-User", user.as_user)] if user.as_user else []
    headers += [("Impersonate-Uid", user.as_uid)] if user.as_uid else []
    headers += [("Impersonate-Group", group) for group in user.as_groups]
    for key, values in user.as_user_extra.items():
        name = "Impersonate-Extra-" + quote(key, safe="!#$&'*+^`|")  # what a header name allows
        headers += [(name, value) for value in values]
    return headers
