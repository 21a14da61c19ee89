"""Grade one student in a separate process, which their code can crash or block."""

import json
import os
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from kcm_lite.notebook.grading.grade import Grade
from kcm_lite.util.files import DISK_FULL


def grade_in_process(path: Path, timeout: float) -> Grade:
    """Return the grade, or as much of it as the process has saved within ``timeout`` seconds.

    Raises:
        OSError: The temporary folder is full.
    """
    with TemporaryDirectory(prefix="kcm-lite-", ignore_cleanup_errors=True) as folder:
        result = Path(folder, "grade.json")
        try:
            process = subprocess.run(
                [sys.executable, "-P", "-m", str(__spec__.parent), path.absolute(), result],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
                env=os.environ | {"PYTHONBREAKPOINT": "0", "PYTHONHASHSEED": "0"},
                timeout=timeout,
                check=False,
            )
            if process.returncode in DISK_FULL:
                raise OSError(process.returncode, os.strerror(process.returncode))
            ending = f"The process exited with status {process.returncode}"
        except subprocess.TimeoutExpired:
            ending = f"The --timeout of {timeout:g} s expired"
        grade = Grade(**json.loads(result.read_bytes())) if result.exists() else Grade()
    if grade.step and not grade.error:
        grade.error = f"{ending} during the check of {grade.step}."
    return grade
