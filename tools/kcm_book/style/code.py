"""Run ruff on the code, and on the pages that the tools maintain."""

import subprocess

from ruff import find_ruff_bin

from kcm_book.page_lists import CHAPTERS, OTHERS, ROOT, WITH_OUTPUTS, WITHOUT_OUTPUTS

AS_IN_AN_EXPORT = "--isolated", "--line-length=88", "--target-version=py314"


def lint() -> int:
    """Print the problems, and return the exit status."""
    return _ruff("check", "--extend-exclude=./book", ".", *WITH_OUTPUTS, *WITHOUT_OUTPUTS)


def reformat(check: bool) -> int:
    """Format the code or check its format, and return the exit status."""
    command = ["format", "--check"] if check else ["format"]
    status = max(
        _ruff(*command, "--exclude=./book", ".", *OTHERS),
        _ruff(*command, *AS_IN_AN_EXPORT, *CHAPTERS, "kcm_lite/mini"),
    )
    if status and check:
        print("To fix that, run: make format export")
    return status


def _ruff(*arguments: str) -> int:
    return abs(subprocess.call([find_ruff_bin(), *arguments], cwd=ROOT))  # negative after a signal
