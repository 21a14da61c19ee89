"""Name the generated files that are damaged, as after a merge conflict, or a missing library.

This module imports nothing from the package, because importing that reads a generated file.
"""

import json
import sys
from pathlib import Path
from types import TracebackType

ROOT = Path(__file__).resolve().parents[2]
EXPORT = "run make export, with ADOPT=1 if either branch has added a cell to a released chapter"
REGENERATE = "repeat your change; see 'Generated files' in CONTRIBUTING.md"


def damage() -> str:
    """Return a message with the remedy for each file that is not valid JSON."""
    problems = []
    for path in sorted(ROOT.glob("kcm_lite/**/*.json")):
        if ".ipynb_checkpoints" in path.parts:
            continue
        try:
            json.loads(path.read_bytes())
        except ValueError as error:
            name = path.relative_to(ROOT).as_posix()
            problems.append(
                f"{name} is damaged, perhaps by a merge conflict ({error}).\n"
                f"Restore an intact version, as in: git checkout HEAD -- {name}\n"
                f"Then {EXPORT if path.parent.match('workbook/data') else REGENERATE}."
            )
    return "\n".join(problems)


def require_intact() -> None:
    """Exit if a file is damaged."""
    if message := damage():
        sys.exit(message)


def _is_for_development(module: str | None) -> bool:
    pins = ROOT / "requirements-dev.txt"  # the copy in which a reader exports has none
    return pins.exists() and f"\n{module}==" in pins.read_text(encoding="utf-8")


def explain_crash(
    kind: type[BaseException], error: BaseException, traceback: TracebackType | None
) -> None:
    """Serve as ``sys.excepthook``. A check at startup would stop the tool that repairs a file."""
    if isinstance(error, json.JSONDecodeError | UnicodeDecodeError) and (message := damage()):
        sys.stderr.write(f"{message}\n")
    elif isinstance(error, ModuleNotFoundError) and _is_for_development(error.name):
        sys.stderr.write(
            f"This command needs {error.name}, which is not installed. "
            "Run: pip install -r requirements-dev.txt\n"
        )
    else:
        sys.__excepthook__(kind, error, traceback)
