"""The command that installs an optional extra, for error messages.

kcm-lite is not on PyPI, so the command names the path or URL that this copy came from.
"""

from __future__ import annotations

import json
import re
import shlex
import sys
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

_NAME = "kcm-lite"


def install_hint(extra: str) -> str:
    """Return the pip command that adds an extra, such as ``serve``, to this installation."""
    root = Path(__file__).resolve().parents[1]
    if _is_checkout(root):
        return f"pip install -e {_quoted(f'{root}[{extra}]')}"
    if requirement := _recorded_requirement(extra):
        return f"pip install {_quoted(requirement)}"
    return f'pip install ".[{extra}]" in a checkout of {_NAME}'


def _is_checkout(directory: Path) -> bool:
    try:
        return f'name = "{_NAME}"'.encode() in (directory / "pyproject.toml").read_bytes()
    except OSError:
        return False


def _recorded_requirement(extra: str) -> str | None:
    """Return a requirement for the source that the installer recorded (PEP 610), if any."""
    from importlib import metadata  # slow to import, and only needed after an error

    try:
        record = metadata.distribution(_NAME).read_text("direct_url.json")
        return _requirement(json.loads(record), extra) if record else None
    except (metadata.PackageNotFoundError, OSError, ValueError, KeyError, TypeError):
        return None


def _requirement(record: dict[str, Any], extra: str) -> str | None:
    from urllib.request import url2pathname

    url, vcs = urlsplit(record["url"]), record.get("vcs_info")
    subdirectory = record.get("subdirectory")
    if url.query:  # it may hold an access token, and the URL may not work without it
        return None
    if url.scheme == "file":
        path = Path(url2pathname(url.path))
        if not path.exists():
            return None
        if not vcs and not subdirectory:
            return f"{path}[{extra}]"
    user, _, host = url.netloc.rpartition("@")
    # SSH needs the well-known user "git". Any other user name may be a token.
    source = f"{url.scheme}://{'git@' if user == 'git' else ''}{host}{url.path}"
    if vcs:
        source = f"{vcs['vcs']}+{source}@{vcs['commit_id']}"
    if subdirectory:
        source += f"#subdirectory={subdirectory}"
    return f"{_NAME}[{extra}] @ {source}"


def _quoted(argument: str) -> str:
    """Prefer double quotes, which every shell accepts, unless a POSIX shell would expand them."""
    if sys.platform != "win32" and re.search(r'["$`\\!]', argument):
        return shlex.quote(argument)
    return f'"{argument}"'
