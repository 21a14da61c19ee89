"""The command that installs an optional extra, for error messages.

kcm-lite is not on PyPI, so the command names the path or URL that this copy came from.
"""

import json
import re
import shlex
import sys
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

_NAME = "kcm-lite"


def install_hint(extra: str) -> str:
    """Return the command that adds an extra, such as ``serve``, to this installation."""
    root, command = Path(__file__).resolve().parents[2], _install_command()
    if _is_checkout(root):
        hint = command.format(f"-e {_quoted(f'{root}[{extra}]')}")
    elif requirement := _recorded_requirement(extra):
        hint = command.format(_quoted(requirement))
    else:
        hint = command.format(f'".[{extra}]"') + f" in a checkout of {_NAME}"
    if extra == "cel" and sys.version_info >= (3, 15):  # as in the extra's marker
        hint += " with Python 3.14, because the library has no wheels for later versions"
    return hint


def _install_command() -> str:
    """Return the command of the tool that manages this environment, which may have no pip."""
    prefix = Path(sys.prefix)
    if (prefix / "pipx_metadata.json").exists():
        return "pipx install --force {}"
    if (prefix / "uv-receipt.toml").exists():
        return "uv tool install {}"
    if _metadata("INSTALLER").strip() != "uv":
        return "pip install {}"
    in_cache = re.fullmatch(r"archive-v\d+", prefix.resolve().parent.name)
    return f"uvx --from {{}} {_NAME}" if in_cache else "uv pip install {}"


def _metadata(file: str) -> str:
    """Return a file that the installer wrote, or an empty string."""
    from importlib import metadata  # slow to import, and only needed after an error

    try:
        return metadata.distribution(_NAME).read_text(file) or ""
    except metadata.PackageNotFoundError, OSError, ValueError:
        return ""


def _is_checkout(directory: Path) -> bool:
    try:
        return f'name = "{_NAME}"'.encode() in (directory / "pyproject.toml").read_bytes()
    except OSError:
        return False


def _recorded_requirement(extra: str) -> str | None:
    """Return a requirement for the source that the installer recorded (PEP 610), if any."""
    try:
        return _requirement(json.loads(_metadata("direct_url.json")), extra)
    except OSError, ValueError, KeyError, TypeError:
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
    if url.scheme == "file":
        host = host or "localhost"  # pip 23 rejects a git+file URL without a host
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
