"""List the packages to install. All other metadata is in pyproject.toml.

``examples/`` is installed as ``kcm_lite/examples/``, and the notebooks of the book's first part as
``kcm_lite/chapters/``, so that a downloaded chapter can load the earlier ones. pyproject.toml
cannot combine these mappings with package discovery, and a symlink would not survive a ZIP
download.
"""

import runpy
from pathlib import Path

from setuptools import find_namespace_packages, setup
from setuptools.command.build_py import build_py


class BuildWithoutOutputs(build_py):
    """Leaves out the notebooks' saved outputs, because the package reads only their source."""

    def find_data_files(self, package: str, src_dir: str) -> list[str]:
        """Add the images that the chapters show, but not the README's."""
        files = super().find_data_files(package, src_dir)
        if package == "kcm_lite.chapters":
            files_for = runpy.run_path("kcm_lite/_workbook/images.py")["files_for"]
            notebooks = [Path(file).read_bytes() for file in files if file.endswith(".ipynb")]
            files += [str(Path(src_dir, path)) for path in files_for(notebooks, Path(src_dir))]
        return files

    def run(self) -> None:
        """Copy the files, and then rewrite the copies of the notebooks."""
        super().run()
        file_without_outputs = runpy.run_path("kcm_lite/_outputs.py")["file_without_outputs"]
        for path in Path(self.build_lib, "kcm_lite/chapters").glob("*.ipynb"):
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
