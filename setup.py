"""List the packages to install. All other metadata is in pyproject.toml.

``examples/`` is installed as ``kcm_lite/examples/``, and the images of the book's first part as
``kcm_lite/chapters/``, so that a loaded chapter can show them. pyproject.toml cannot combine these
mappings with package discovery, and a symlink would not survive a ZIP download.

Readers keep their own files in both folders, so only the files in a committed list are installed.
"""

import shutil
from pathlib import Path

from setuptools import find_namespace_packages, setup
from setuptools.command.bdist_wheel import bdist_wheel
from setuptools.command.build_py import build_py

LISTS = {
    "kcm_lite.chapters": Path("kcm_lite/workbook/data/images.txt"),
    "kcm_lite.examples": Path("kcm_lite/sim/manifests/examples.txt"),
}


class BuildListedFiles(build_py):
    """Takes only the listed files from ``book/`` and ``examples/``."""

    def find_data_files(self, package: str, src_dir: str) -> list[str]:
        """Return the listed files that this clone still has."""
        if package not in LISTS:
            return super().find_data_files(package, src_dir)
        names = LISTS[package].read_text(encoding="utf-8").splitlines()
        return [str(Path(src_dir, name)) for name in names if Path(src_dir, name).exists()]

    def find_package_modules(self, package: str, package_dir: str) -> list[tuple[str, str, str]]:
        """Leave out the scripts in those folders. The listed ones are copied as data."""
        return [] if package in LISTS else super().find_package_modules(package, package_dir)

    def run(self) -> None:
        """Remove an earlier build's files, which the wheel would pack."""
        shutil.rmtree(Path(self.build_lib, "kcm_lite"), ignore_errors=True)
        super().run()


class BuildCleanWheel(bdist_wheel):
    """Starts from an empty folder."""

    def run(self) -> None:
        """Remove the files that an interrupted build has left in ``build/bdist.*``."""
        shutil.rmtree(self.bdist_dir, ignore_errors=True)
        super().run()


setup(
    cmdclass={"build_py": BuildListedFiles, "bdist_wheel": BuildCleanWheel},
    packages=[*find_namespace_packages(include=["kcm_lite", "kcm_lite.*"]), *LISTS],
    package_dir={
        "kcm_lite": "kcm_lite",
        "kcm_lite.chapters": "book",
        "kcm_lite.examples": "examples",
    },
)
