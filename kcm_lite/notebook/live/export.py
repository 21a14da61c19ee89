"""Build a wheel from the saved notebooks, in a temporary copy of the repository."""

import hashlib
import importlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from kcm_lite.controllers.setup.builtin import ALL_BUILDS
from kcm_lite.notebook.live import SESSION
from kcm_lite.notebook.live.modules import shipped_source
from kcm_lite.notebook.live.source import parse, undefined_globals
from kcm_lite.util.edits import EDITED_MODULES
from kcm_lite.util.files import write_file
from kcm_lite.workbook.moves import REMEDY, migrated
from kcm_lite.workbook.transfer import decode

FOLDERS = ("book", "examples", "kcm_lite", "tools")
FILES = ("LICENSE", "NOTICE", "README.md", "_toc.yml", "pyproject.toml", "setup.py")
ZIP_EPOCH = "315532800"  # 1980, so that the same notebooks give the same wheel


class ExportError(RuntimeError):
    """The notebooks do not make a working package."""

    def _render_traceback_(self) -> list[str]:
        """Make IPython show the message alone, because it already says where the problem is."""
        return [str(self)]


def build_wheel(directory: Path) -> tuple[Path, list[str]]:
    """Write the wheel, and return its path and the names of the edited modules."""
    root = _find_repository()
    try:
        return _build_in_copy(root, directory)
    except ExportError as error:
        if outdated := ", ".join(_outdated_notebooks(root / "book")):
            reason = f"These notebooks name modules that have moved: {outdated}"
            raise ExportError(f"{error}\n{reason}\n{REMEDY}") from None
        raise


def _outdated_notebooks(folder: Path) -> Iterator[str]:
    for path in sorted(folder.glob("kubernetes/*.ipynb")):
        if (notebook := decode(path.read_bytes())) and migrated(notebook) != notebook:
            yield path.name


def _build_in_copy(root: Path, directory: Path) -> tuple[Path, list[str]]:
    with tempfile.TemporaryDirectory() as scratch:
        copy = Path(scratch)
        ignored = shutil.ignore_patterns("__pycache__", ".*", "dist")
        for name in FOLDERS:
            shutil.copytree(root / name, copy / name, ignore=ignored)
        for name in FILES:
            shutil.copy(root / name, copy)
        log = _python(copy, "The notebooks cannot be exported", "tools/tangle.py")
        print(re.sub(r"(?m)^(wrote|removed) .*\n", "", log), end="")  # the rest are warnings
        written = re.findall(r"^wrote (.+)\.py$", log, re.MULTILINE)
        edited = [".".join(Path(path).parts) for path in written]
        _check_saved(copy)
        verify = f"from {__name__} import check_modules; check_modules()"
        _python(copy, "The edited package does not work", "-c", verify)
        _set_local_version(copy / "kcm_lite")
        build = "from setuptools.build_meta import build_wheel; build_wheel('dist')"
        _python(copy, "The wheel cannot be built", "-c", build)
        directory.mkdir(parents=True, exist_ok=True)
        (wheel,) = (copy / "dist").glob("*.whl")
        write_file(directory / wheel.name, wheel.read_bytes())
        return directory / wheel.name, edited


def check_modules() -> None:
    """Exit with a message if a generated module fails to import or uses an undefined name."""
    importlib.import_module("kcm_lite.sim.cluster")
    for build in ALL_BUILDS.values():
        importlib.import_module(build.__module__)
    for path in sorted(Path("kcm_lite").rglob("*.py")):
        if not path.read_text(encoding="utf-8").startswith("# Generated from"):
            continue
        module = importlib.import_module(".".join(path.with_suffix("").parts))
        source = shipped_source(module)
        for name, line in undefined_globals(compile(source, path, "exec"), vars(module)):
            markers = [text for text in source.split("\n")[:line] if text.startswith("# %% ")]
            cell = markers[-1] if markers else path.as_posix()  # mini does not mark its cells
            sys.exit(
                f"{cell.removeprefix('# %% ')}: {name!r} is not defined in {module.__name__}. "
                "Define or import it in a cell that exports to that module."
            )


def _find_repository() -> Path:
    for folder in (Path.cwd(), *Path.cwd().parents):
        if all((folder / name).exists() for name in FOLDERS + FILES):
            return folder
    raise ExportError(
        f"{Path.cwd()} is not inside a copy of the kcm-lite repository, and an export needs all "
        "notebooks. Copy your edited notebooks over the originals in a clone, and export there."
    )


def _check_saved(copy: Path) -> None:
    """Reject an export that would lack an edit that is live in this kernel."""
    for name in sorted(EDITED_MODULES):
        path = copy.joinpath(*name.split(".")).with_suffix(".py")
        source = path.read_text(encoding="utf-8") if path.exists() else ""
        saved = {_without_spaces(statement.fingerprint) for statement in parse(source, name)}
        if any(
            _without_spaces(s.fingerprint) not in saved for s in SESSION.edits(sys.modules[name])
        ):
            raise ExportError(
                f"This kernel has an edit to {name} that is not in the saved notebooks. Save the "
                "notebook, or call restore() to export what is saved, and then export again."
            )


def _without_spaces(fingerprint: str) -> str:
    return re.sub(r"\s|\\n", "", fingerprint)  # the exporter reformats docstrings


def _set_local_version(package: Path) -> None:
    """Give each edit its own version, because pip skips a version that is already installed."""
    digest = hashlib.sha256()
    for path in sorted(package.rglob("*.py")):
        digest.update(path.read_bytes())
    init = package / "__init__.py"
    suffix = rf"\g<0>+edit.{digest.hexdigest()[:7]}"
    source = re.sub(r'__version__ = "[^"]+', suffix, init.read_text(encoding="utf-8"))
    init.write_text(source, encoding="utf-8")


def _python(copy: Path, failure: str, *arguments: str) -> str:
    settings = {"PYTHONPATH": str(copy), "PYTHONUTF8": "1", "SOURCE_DATE_EPOCH": ZIP_EPOCH}
    result = subprocess.run(
        [sys.executable, "-B", *arguments],
        cwd=copy,
        env=os.environ | settings,
        capture_output=True,
        encoding="utf-8",
    )
    if result.returncode:
        raise ExportError(f"{failure}:\n{result.stderr.replace(f'{copy}{os.sep}', '').strip()}")
    return result.stdout
