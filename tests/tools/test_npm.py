"""Packages for the site, from a registry that the test serves itself."""

import base64
import functools
import hashlib
import io
import json
import tarfile
import threading
from collections.abc import Iterator
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from sphinx.errors import ExtensionError

from kcm_book.assets import npm

pytestmark = pytest.mark.slow


class Registry:
    """A folder of packages, served as npm asks for them."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.asked: list[str] = []
        registry = self

        class Handler(SimpleHTTPRequestHandler):
            def log_message(self, format: str, *args: object) -> None:
                registry.asked.append(self.path)

        handler = functools.partial(Handler, directory=str(root))
        self.server = ThreadingHTTPServer(("127.0.0.1", 0), handler)
        self.address = f"http://127.0.0.1:{self.server.server_address[1]}"

    def publish(self, name: str, **files: str) -> npm.Package:
        """Offer version 1.0.0 of a package."""
        packed = io.BytesIO()
        with tarfile.open(fileobj=packed, mode="w:gz") as archive:
            for path, text in {"package/package.json": "{}", **files}.items():
                entry = tarfile.TarInfo(path)
                entry.size = len(text)
                archive.addfile(entry, io.BytesIO(text.encode()))
        digest = base64.b64encode(hashlib.sha512(packed.getvalue()).digest()).decode()
        dist = {"tarball": f"{self.address}/{name}.tgz", "integrity": f"sha512-{digest}"}
        version = {"name": name, "version": "1.0.0", "dist": dist}
        about = {"name": name, "dist-tags": {"latest": "1.0.0"}, "versions": {"1.0.0": version}}
        (self.root / f"{name}.tgz").write_bytes(packed.getvalue())
        (self.root / name).write_text(json.dumps(about), encoding="utf-8")
        return npm.Package(name, "1.0.0", dist["integrity"])


@pytest.fixture
def registry(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Registry]:
    (tmp_path / "registry").mkdir()
    registry = Registry(tmp_path / "registry")
    monkeypatch.setenv("npm_config_registry", registry.address)
    monkeypatch.setenv("npm_config_cache", str(tmp_path / "cache"))
    with registry.server as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield registry
        server.shutdown()


@pytest.fixture
def said(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    lines: list[str] = []
    monkeypatch.setattr(npm, "report", lines.append)
    return lines


def test_a_package_is_fetched_once(registry: Registry, tmp_path: Path, said: list[str]) -> None:
    package = registry.publish("small", **{"package/lib/a.js": "let a"})
    folder = npm.fetch(package, tmp_path)
    assert folder is not None and (folder / "lib/a.js").read_text() == "let a"
    registry.asked.clear()
    assert npm.fetch(package, tmp_path) == folder
    assert registry.asked == said == []


def test_a_package_that_is_not_available_is_one_line(
    registry: Registry, tmp_path: Path, said: list[str]
) -> None:
    assert npm.fetch(npm.Package("absent", "1.0.0", "sha512-"), tmp_path) is None
    assert said == ["absent is not available: npm error code E404"]


def test_another_file_than_the_pinned_one_is_refused(registry: Registry, tmp_path: Path) -> None:
    registry.publish("small")
    with pytest.raises(ExtensionError, match="is not the pinned file"):
        npm.fetch(npm.Package("small", "1.0.0", "sha512-AAAA"), tmp_path)
    assert list((tmp_path / ".npm").iterdir()) == []


def test_a_package_stays_in_its_folder(registry: Registry, tmp_path: Path) -> None:
    package = registry.publish("small", **{"../../outside.js": "let a"})
    with pytest.raises(tarfile.FilterError):
        npm.fetch(package, tmp_path)
    assert not list(tmp_path.rglob("outside.js"))
