"""``make lab`` gives the kernels of its own environment the startup file."""

import shutil
import subprocess

from tests.support.programs import unavailable
from tests.support.tools import ROOT


def test_the_startup_file_is_in_place_before_jupyterlab_starts(tmp_path):
    if not shutil.which("make"):
        unavailable("make is not on PATH")
    shutil.copy(ROOT / "Makefile", tmp_path)
    shutil.copytree(ROOT / "binder", tmp_path / "binder")
    (jupyter := tmp_path / ".venv/bin/jupyter").parent.mkdir(parents=True)
    jupyter.write_text("#!/bin/sh\ncat .venv/etc/ipython/startup/*\n")
    jupyter.chmod(0o755)
    command = ["make", "--assume-old=.venv/book-ready", "lab"]
    for _ in range(2):  # the folder exists the second time
        output = subprocess.check_output(command, cwd=tmp_path, text=True)
        assert output.count("kcm_lite.workbook.run_order") == 1
