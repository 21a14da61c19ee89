"""Validate the address of an admission or conversion webhook.

See: k8s.io/apiserver ``pkg/util/webhook/validation.go``.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any
from urllib.parse import urlsplit

from kcm_lite.api.errors import Cause
from kcm_lite.api.validation.content import is_dns1123_subdomain, is_valid_port_num
from kcm_lite.api.validation.field import invalid, required

_FORM = "desired format: https://host[/path]"


def validate_client_config(config: Mapping[str, Any], path: str) -> Iterator[Cause]:
    """Check a ``clientConfig``."""
    url, service = config.get("url"), config.get("service")
    if (url is None) == (service is None):
        yield required(path, "exactly one of url or service is required")
    elif url is not None:
        yield from _validate_url(url, f"{path}.url")
    else:
        yield from _validate_service(service or {}, f"{path}.service")


def _validate_url(text: str, path: str) -> Iterator[Cause]:
    try:
        url = urlsplit(text)
    except ValueError as error:
        yield required(path, f"url must be a valid URL: {error}; {_FORM}")
        return
    user, _, host = url.netloc.rpartition("@")
    if url.scheme != "https":
        yield invalid(path, url.scheme, f"'https' is the only allowed URL scheme; {_FORM}")
    if not host:
        yield invalid(path, host, f"host must be specified; {_FORM}")
    for part, subject in (
        (user, "user information is"),
        (url.fragment, "fragments are"),
        (url.query, "query parameters are"),
    ):
        if part:
            yield invalid(path, part, f"{subject} not permitted in the URL")


def _validate_service(service: Mapping[str, Any], path: str) -> Iterator[Cause]:
    yield from (required(f"{path}.{key}") for key in ("name", "namespace") if not service.get(key))
    if (port := service.get("port")) is not None:
        for message in is_valid_port_num(port):
            yield invalid(f"{path}.port", port, f"port is not valid: {message}")
    if (target := service.get("path") or "/") == "/":
        return
    if not target.startswith("/"):
        yield invalid(f"{path}.path", target, "must start with a '/'")
    for i, segment in enumerate(target[1:].removesuffix("/").split("/")):
        if not segment:
            yield invalid(f"{path}.path", target, f"segment[{i}] may not be empty")
        for message in is_dns1123_subdomain(segment) if segment else ():
            yield invalid(f"{path}.path", target, f"segment[{i}]: {message}")
