"""Python for the reader's browser: download Pyodide, and pack the modules that run in it.

The modules that match ``RARE_IN_PACKAGE`` or ``RARE_IN_STDLIB`` are packed apart, so that a page
starts sooner. The browser downloads them when one of them is imported. If the first part starts to
import one, ``tests/browser/test_loading.py`` fails, and you should remove it from the pattern.

The site, Binder and the operator's image use the same version of Python. If you upgrade Pyodide to
another Python, also change these, or ``tests/tools/test_python_version.py`` fails:

- ``.ci/run``, which stands in for Binder with that Python
- ``binder/runtime.txt``
- ``kcm_lite/notebook/template/Dockerfile.txt``
- ``OLDEST_PYTHON`` in ``kcm_lite/workbook/pythons.py``, because work from the site must run on it
- ``.python-version``, and the Python that the package and the downloads require

After any upgrade of Pyodide, check the copied licenses that ``licenses.py`` describes.
"""

import hashlib
import json
import os
import posixpath
import re
import shutil
import subprocess
import sys
import tempfile
import zipfile
from collections.abc import Iterable, Iterator
from importlib.resources import files
from pathlib import Path

import yaml
from sphinx.errors import ExtensionError

import kcm_lite
from kcm_book.assets import bundle, node, npm
from kcm_book.progress import report
from kcm_lite.reconcile.trackers import mirrors
from kcm_lite.sim.manifests import examples
from kcm_lite.workbook import editions, outlines

HERE = Path(__file__).parent
IN_PYODIDE = HERE.with_name("in_pyodide")
FOLDER = "_static/live"  # of the site

PYODIDE = npm.Package(
    "pyodide",
    "314.0.8",
    "sha512-74Wq1kXOC+CCEzAfxuRAO701nAcCMLjf8NrwvWpu8S41dVMXwXmLQ05dYB+F4e46AdnGo0oq7YHSVUpHsoarLQ==",
)
"""CPython 3.14, compiled for browsers."""
RUNTIME = (
    "pyodide.mjs",
    "pyodide.asm.mjs",
    "pyodide.asm.wasm",
    "pyodide-lock.json",
    "python_stdlib.zip",
)
"""What a browser needs of it."""

PLATFORM = ("--platform=pyemscripten_2026_0_wasm32", "--python-version=3.14", "--abi=cp314")
MSGSPEC = (
    "msgspec==0.23.0 --hash=sha256:1836f50ad87e7c56600b648a1b75c3bbcce62835cb1f489435fc5fee8d068831"
)
"""Its wheel for that Python."""
TIMEOUT = 300  # seconds
REQUIRED = "KCM_LITE_REQUIRE_LIVE_CELLS"
"""A build that is to be published sets this variable to 1."""

RARE_IN_PACKAGE = re.compile(
    r"""kcm_lite/(
        cli/ | remote/ | serve/ | whatif/ | apiserver/auth/(?!__init__|rbac|users)
        | controllers/(bootstrap|certificates|nodeipam|volume|disruption|endpoint)
        | controllers/cronjob/(?!__init__|schedule)
        | notebook/calls/(?!__init__|show) | notebook/exercises/full/
        | sim/diagnosis/ | sim/snapshots/(comparison|pendingpods|pods)
        | testing/(fixtures|isolation|server|plugin)
    )""",
    re.VERBOSE,
)
"""Matches the paths of modules that the first part imports only for ``plot``, if at all."""
RARE_IN_STDLIB = re.compile(
    r"""encodings/(cp(?!437)|iso|koi|mac) | (
        _pydatetime | _pyio | _pyrepl | bdb | configparser | ctypes | doctest | ftplib
        | http | imaplib | mailbox | multiprocessing | optparse | pdb | pickletools | plistlib
        | pydoc | smtplib | sqlite3 | tarfile | tomllib | wsgiref | xml | xmlrpc
    )[./]""",
    re.VERBOSE,
)
"""Matches the paths of large modules that neither Pyodide nor the book imports."""


def collect(build: Path, site: Path) -> bool:
    """Put what a browser needs into the site; return whether it was available.

    Args:
        build: The folder ``_build``; later builds find there what was downloaded.
        site: Where the pages go.
    """
    runtime = npm.fetch(PYODIDE, build)
    wheel = download_wheel(build / ".wheels" / MSGSPEC[-12:]) if runtime else None
    packages = bundle.install(build) if wheel else None
    target = site / FOLDER
    shutil.rmtree(target, ignore_errors=True)
    if runtime is None or wheel is None or packages is None:
        if os.environ.get(REQUIRED) == "1":
            raise ExtensionError(
                f"The site's cells could not run, because a download has failed, and {REQUIRED} "
                "is set. Build again when npm's registry and PyPI are reachable."
            )
        return False
    target.mkdir(parents=True)
    for name in RUNTIME:
        shutil.copy(runtime / name, target)
    pack(wheel, target / "packages.zip")
    for archive in target.glob("*.zip"):
        precompile(archive, runtime, build / ".compiled")
    pack_apart("tzdata", "*", target / "zones.zip")
    pack_apart("kcm_lite", "*.py", target / "sources.zip")
    pack_apart(
        "kcm_lite", f"workbook/{editions.FOLDER.name}/{editions.RELEASED}", target / "editions.zip"
    )
    pack_apart(
        "kcm_lite", f"workbook/{editions.FOLDER.name}/{outlines.FILES}", target / "outlines.zip"
    )
    modules = {
        "more_packages.zip": split(target / "packages.zip", RARE_IN_PACKAGE, "more_packages.zip"),
        "more_stdlib.zip": split(target / "python_stdlib.zip", RARE_IN_STDLIB, "more_stdlib.zip"),
    }
    sizes = {path.name: path.stat().st_size for path in sorted(target.iterdir())}
    contents = json.dumps({"sizes": sizes, "modules": modules})
    (target / "contents.json").write_text(contents, encoding="utf-8")
    bundle.write(packages, target)
    return True


def download_wheel(folder: Path) -> Path | None:
    """Return msgspec's wheel for the browser, or ``None`` if it is not available."""
    if found := [*folder.glob("*.whl")]:
        return found[0]
    with tempfile.TemporaryDirectory() as scratch:
        wanted = Path(scratch, "wanted.txt")
        wanted.write_text(MSGSPEC, encoding="utf-8")
        command = [sys.executable, "-m", "pip", "download", "--quiet", "--no-deps"]
        command += ["--disable-pip-version-check", "--only-binary=:all:", "--implementation=cp"]
        command += [*PLATFORM, f"--requirement={wanted}", f"--dest={folder}"]
        try:
            done = subprocess.run(
                command,
                capture_output=True,
                encoding="utf-8",
                errors="replace",
                timeout=TIMEOUT,
                check=False,
            )
            reason = done.stderr.strip().rpartition("\n")[2] if done.returncode else ""
        except (OSError, subprocess.TimeoutExpired) as error:
            reason = str(error)
    if reason:
        report(f"msgspec for the browser is not available: {reason}")
        return None
    return next(folder.glob("*.whl"))


def pack(wheel: Path, target: Path) -> None:
    """Write the packages into one archive: ours, msgspec, and of PyYAML what is Python."""
    package, reader = Path(kcm_lite.__file__).parent, Path(yaml.__file__).parent
    rare = {*editions.FOLDER.glob(editions.RELEASED), *editions.FOLDER.glob(outlines.FILES)}
    ours = dict(_files(package, set(package.rglob("*")) - rare))
    for path, name in _files(examples.FOLDER, examples.FOLDER.iterdir()):
        ours[path] = f"{package.name}/{name}"  # in a checkout, they are outside the package
    with zipfile.ZipFile(target, "w", zipfile.ZIP_DEFLATED) as archive:
        for path, name in [
            *ours.items(),
            *_files(reader, reader.glob("*.py")),
            # Without its __init__.py, which needs Sphinx, kcm_book is a namespace package.
            *_files(IN_PYODIDE.parent, IN_PYODIDE.rglob("*.py")),
        ]:
            archive.write(path, name)
        changed = mirrors.PRECOMPUTED.relative_to(package.parent).as_posix()
        # A fixed date keeps the archive the same between builds, so that `precompile` can reuse it.
        archive.writestr(zipfile.ZipInfo(changed), "\n".join(sorted(mirrors.changed_modules())))
        with zipfile.ZipFile(wheel) as content:
            for entry in content.infolist():
                archive.writestr(entry, content.read(entry))


def pack_apart(package: str, pattern: str, target: Path) -> None:
    """Write a package's matching files to a separate archive, which only some runs load."""
    folder = Path(str(files(package)))
    with zipfile.ZipFile(target, "w", zipfile.ZIP_DEFLATED) as archive:
        for path, name in _files(folder, folder.rglob(pattern)):
            archive.write(path, name)


def split(archive: Path, pattern: re.Pattern[str], name: str) -> list[str]:
    """Move the matching modules to a new archive with this name, and return their names.

    The browser downloads that archive when one of them is imported. Data files stay, because
    reading one would not trigger the download.
    """
    with zipfile.ZipFile(archive) as whole:
        entries = [(entry, whole.read(entry)) for entry in whole.infolist()]
    modules = []
    with (
        zipfile.ZipFile(archive, "w") as common,
        zipfile.ZipFile(archive.with_name(name), "w") as rare,
    ):
        for entry, content in entries:
            path, suffix = posixpath.splitext(entry.filename)
            is_rare = suffix in (".py", ".pyc") and pattern.match(entry.filename)
            (rare if is_rare else common).writestr(entry, content)
            if is_rare:
                modules.append(path.removesuffix("/__init__").replace("/", "."))
    return modules


def precompile(archive: Path, runtime: Path, cache: Path) -> None:
    """Compile the modules of an archive in place, which halves the time until Python has started.

    It takes seconds, so the result is kept for later builds. Where it fails the browser compiles.
    """
    digest = hashlib.sha256(archive.read_bytes()).hexdigest()[:12]
    made = cache / f"{archive.stem}-{PYODIDE.version}-{digest}.zip"
    if not made.exists():
        cache.mkdir(exist_ok=True)
        for old in cache.glob(f"{archive.stem}-*"):
            old.unlink()
        part = made.with_suffix(".part")
        words = [str(HERE / "compile.mjs"), str(runtime), str(archive), str(part)]
        done = node.run("node", *words)
        if done.returncode:
            report(f"Python for the browser is not compiled: node exited with {done.returncode}")
            return
        part.rename(made)
    shutil.copy(made, archive)


def _files(package: Path, paths: Iterable[Path]) -> Iterator[tuple[Path, str]]:
    for path in sorted(paths):
        if path.is_file() and "__pycache__" not in path.parts:
            yield path, path.relative_to(package.parent).as_posix()
