"""List the packages to install. All other metadata is in pyproject.toml.

``examples/`` is installed as ``kcm_lite/examples/``, and the notebooks of the book's first part as
``kcm_lite/chapters/``, so that a downloaded chapter can load the earlier ones. pyproject.toml
cannot combine these mappings with package discovery, and a symlink would not survive a ZIP
download.
"""

import json
import runpy
import shutil
from pathlib import Path

from setuptools import find_namespace_packages, setup
from setuptools.command.build_py import build_py


class BuildWithoutOutputs(build_py):
    """Leaves out the notebooks' saved outputs, because the package reads only their source."""

    def find_data_files(self, package: str, src_dir: str) -> list[str]:
        """Take only the chapters and their images from ``book/``, which can have private files."""
        if package != "kcm_lite.chapters":
            return super().find_data_files(package, src_dir)
        names = json.loads(Path("kcm_lite/workbook/data/chapters.json").read_bytes())
        # The list still has a deleted chapter until make export has run.
        notebooks = [path for path in sorted(Path(src_dir).glob("*.ipynb")) if path.stem in names]
        files_for = runpy.run_path("kcm_lite/workbook/images.py")["files_for"]
        images = files_for(map(Path.read_bytes, notebooks), Path(src_dir))
        return [*map(str, notebooks), *(str(Path(src_dir, path)) for path in images)]

    def find_package_modules(self, package: str, package_dir: str) -> list[tuple[str, str, str]]:
        """Leave out the scripts in ``book/``."""
        if package == "kcm_lite.chapters":
            return []
        return super().find_package_modules(package, package_dir)

    def run(self) -> None:
        """Copy the files, and then rewrite the copies of the notebooks."""
        package = Path(self.build_lib, "kcm_lite")
        shutil.rmtree(package, ignore_errors=True)  # the wheel would pack an earlier build's files
        super().run()
        file_without_outputs = runpy.run_path("kcm_lite/workbook/outputs.py")[
            "file_without_outputs"
        ]
        for path in package.glob("chapters/*.ipynb"):
            path.write_bytes(file_without_outputs(path.read_bytes()))


setup(
    cmdclass={"build_py": BuildWithoutOutputs},
    packages=[
        *find_namespace_packages(include=["kcm_lite", "kcm_lite.*"]),
        "kcm_lite.chapters",
        "kcm_lite.examples",
        *(f"kcm_lite.examples.{name}" for name in find_namespace_packages("examples")),
    ],
    package_dir={
        "kcm_lite": "kcm_lite",
        "kcm_lite.chapters": "book",
        "kcm_lite.examples": "examples",
    },
)
