"""Read the server address, TLS settings and client credentials from a kubeconfig file.

>>> access = read_access("kubeconfig")                                      # doctest: +SKIP
>>> access.server
'https://127.0.0.1:6443'

The official Python client also reads kubeconfig files, but it takes seconds to import. See:
client-go ``tools/clientcmd``.
"""

from __future__ import annotations

from base64 import b64decode, b64encode
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NoReturn

from kcm_lite.api.yaml import ManifestError, load_documents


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
    """

    command: tuple[str, ...]
    env: Mapping[str, str]
    api_version: str
    hint: str = ""
    cluster: Mapping[str, Any] | None = None


@dataclass(frozen=True)
class Access:
    """The connection settings for an API server.

    Attributes:
        server: The server's URL: scheme, host, port and optional path.
        authority: The PEM-encoded CA bundle. If empty, the system's trust store is used.
        verify: Whether to verify the server's certificate.
        server_name: The name to expect in the server's certificate, if it differs from the host.
        proxy: The proxy URL.
        certificate: The PEM-encoded client certificate.
        key: The client's private key.
        token: A bearer token.
        token_file: The path to a token file, which may be rotated at any time.
        basic: The username and password for basic authentication.
        plugin: An exec plugin that provides a token or certificate.
        headers: Impersonation headers to send with every request.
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


def read_access(path: str | Path, context: str = "") -> Access:
    """Read the connection settings from a kubeconfig.

    Args:
        path: The kubeconfig file. Relative paths in it are resolved against its directory.
        context: The context to use. Defaults to the current context.

    Raises:
        BadKubeconfig: The file is unreadable, invalid or incomplete.
    """
    reader = _Reader(Path(path))
    raw = reader.document()
    name = context or raw.get("current-context") or ""
    if not name:
        reader.fail("current-context", "this key is missing; set it to select a cluster")
    chosen = reader.entry(raw, "contexts", name, "context")
    cluster = reader.entry(raw, "clusters", chosen.get("cluster"), "cluster")
    user: Mapping[str, Any] = {}
    if chosen.get("user"):
        user = reader.entry(raw, "users", chosen["user"], "user")
    if not isinstance(server := cluster.get("server"), str) or "://" not in server:
        reader.fail("server", f"got {server!r}, want an address such as https://127.0.0.1:6443")
    if "auth-provider" in user:
        reader.fail("auth-provider", "this mechanism is no longer part of Kubernetes; use exec")
    authority = reader.data(cluster, "certificate-authority")
    return Access(
        server.rstrip("/"),
        authority,
        not cluster.get("insecure-skip-tls-verify"),
        cluster.get("tls-server-name", ""),
        cluster.get("proxy-url", ""),
        reader.data(user, "client-certificate"),
        reader.data(user, "client-key"),
        user.get("token", ""),
        reader.path(user["tokenFile"]) if user.get("tokenFile") else "",
        (user["username"], user.get("password", "")) if user.get("username") else None,
        reader.plugin(user["exec"], cluster, authority) if user.get("exec") else None,
        tuple(_impersonation(user)),
    )


def _impersonation(user: Mapping[str, Any]) -> list[tuple[str, str]]:
    out = [("Impersonate-User", user["as"])] if user.get("as") else []
    out += [("Impersonate-Uid", user["as-uid"])] if user.get("as-uid") else []
    out += [("Impersonate-Group", group) for group in user.get("as-groups") or ()]
    for key, values in (user.get("as-user-extra") or {}).items():
        out += [(f"Impersonate-Extra-{key}", value) for value in values]
    return out


@dataclass(frozen=True)
class _Reader:
    """Reads one kubeconfig and includes its path in error messages."""

    file: Path

    def fail(self, place: str, problem: str) -> NoReturn:
        where = f"{self.file}: {place}" if place else str(self.file)
        raise BadKubeconfig(f"{where}: {problem}") from None

    def document(self) -> Mapping[str, Any]:
        """Return the whole file."""
        try:
            documents = load_documents(self.file.read_text(encoding="utf-8"), str(self.file))
        except OSError as error:
            self.fail("", error.strerror or str(error))
        except (ManifestError, UnicodeDecodeError) as error:
            raise BadKubeconfig(str(error)) from None
        if len(documents) != 1 or not isinstance(documents[0].raw, Mapping):
            self.fail("", f"the file holds {len(documents)} documents, want one kubeconfig")
        return documents[0].raw

    def entry(self, raw: Mapping[str, Any], group: str, name: Any, key: str) -> Mapping[str, Any]:
        """Look up a context, cluster or user by name."""
        entries = [e for e in raw.get(group) or () if isinstance(e, Mapping)]
        for entry in entries:
            if entry.get("name") == name and isinstance(found := entry.get(key), Mapping):
                return found
        names = ", ".join(str(entry.get("name")) for entry in entries) or "none"
        self.fail(group, f'no entry named "{name}"; available: {names}')

    def path(self, text: str) -> str:
        """Resolve a path relative to the kubeconfig's directory."""
        return str(self.file.parent / text)

    def data(self, raw: Mapping[str, Any], key: str) -> bytes:
        """Return the inline data in ``<key>-data``, or the contents of the file at ``<key>``."""
        if text := raw.get(f"{key}-data"):
            try:
                return b64decode(text, validate=True)
            except (ValueError, TypeError) as error:
                self.fail(f"{key}-data", f"the value is not base64: {error}")
        if not raw.get(key):
            return b""
        try:
            return Path(self.path(raw[key])).read_bytes()
        except OSError as error:
            self.fail(key, f"{error.filename}: {error.strerror}")

    def plugin(
        self, raw: Mapping[str, Any], cluster: Mapping[str, Any], authority: bytes
    ) -> ExecPlugin:
        """Return the plugin that an ``exec`` describes."""
        command, version = raw.get("command"), raw.get("apiVersion", "")
        if not command:
            self.fail("exec.command", "this key is missing; set it to the credential plugin to run")
        if not version.startswith("client.authentication.k8s.io/v1"):
            want = "client.authentication.k8s.io/v1"
            self.fail("exec.apiVersion", f'got "{version}", want {want}')
        if raw.get("interactiveMode") == "Always":
            self.fail("exec.interactiveMode", "Always is not supported; use Never or IfAvailable")
        if "/" in command:
            command = self.path(command)
        about = None
        if raw.get("provideClusterInfo"):
            about = {
                "server": cluster["server"],
                "tls-server-name": cluster.get("tls-server-name", ""),
                "insecure-skip-tls-verify": bool(cluster.get("insecure-skip-tls-verify")),
                "certificate-authority-data": b64encode(authority).decode(),
            }
        return ExecPlugin(
            (command, *(raw.get("args") or ())),
            {entry["name"]: entry["value"] for entry in raw.get("env") or ()},
            version,
            raw.get("installHint", ""),
            about,
        )
