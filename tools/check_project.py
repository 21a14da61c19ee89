"""Check the types of the reader's package, because the toolkit imports the modules from cells."""

import argparse
import subprocess
import sys
import tempfile
from pathlib import Path

from kcm_lite.notebook.downloads import wheel
from kcm_lite.notebook.package import loading, toolkit
from kcm_lite.workbook.cells import read_cells


def main() -> int:
    """Run mypy on the package as it is downloaded, and return its exit status."""
    argparse.ArgumentParser(description=__doc__).parse_args()
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, loading.NAME).mkdir()
        for name, content in wheel.package_files(read_cells()).items():
            Path(folder, name).write_bytes(content)
        for module, text in toolkit.sources().items():
            Path(folder, loading.NAME, f"{module}.py").write_text(text, encoding="utf-8")
        command = [sys.executable, "-m", "mypy", "--strict", loading.NAME]
        return subprocess.run(command, cwd=folder, check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
