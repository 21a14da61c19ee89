"""The process of one student. Its arguments are their work, and the file for the grade."""

import json
import os
import sys
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path

from kcm_lite.notebook.grading.attempt import Failure
from kcm_lite.notebook.grading.grade import Grade
from kcm_lite.notebook.grading.grader import Grader
from kcm_lite.notebook.grading.grouping import has_too_large_notebook
from kcm_lite.notebook.grading.submissions import has_chapter
from kcm_lite.notebook.guard.watchdog import without_real_sleep
from kcm_lite.notebook.package import loading
from kcm_lite.util.files import DISK_FULL, write_file
from kcm_lite.workbook.transfer import WorkError, read_work

MAX_BYTES = 900 * 2**20


def limit_memory() -> None:
    """The watchdog cannot interrupt a single operation, such as ``[pod] * 10**9``."""
    if sys.platform == "linux":
        import resource

        with suppress(ValueError):  # the teacher has set a lower limit
            resource.setrlimit(resource.RLIMIT_DATA, (MAX_BYTES, MAX_BYTES))


def _exit_if_disk_is_full(error: Exception) -> None:
    """Pass the error's number as the exit status, because no grade can be saved."""
    if isinstance(error, OSError) and error.errno in DISK_FULL:
        sys.exit(error.errno)


def main(path: Path, result: Path) -> None:
    grade = Grade()

    def save(step: str) -> None:
        grade.step = step
        write_file(str(result), json.dumps(asdict(grade)))

    limit_memory()
    os.chdir(result.parent)  # an answer may write files
    try:
        if not (path.is_dir() and has_chapter(path)) or has_too_large_notebook(path):
            work = read_work(path)  # it checks the size first
            path = result.parent / "notebooks"
            work.write(path)
        with without_real_sleep():  # early enough for `from time import sleep`
            Grader(path, grade, save).check_all()
    except (WorkError, Failure) as error:
        grade.error = str(error)
    except Exception as error:
        _exit_if_disk_is_full(error)
        grade.error = f"The check of {grade.step} has failed: {loading.describe(error)}"
    save("")


if __name__ == "__main__":
    try:
        main(*map(Path, sys.argv[1:]))
    except OSError as error:
        _exit_if_disk_is_full(error)
        raise
