"""Write the reader's manager as a plain Python project, with its tests and without the operator."""

import errno
import os
from collections.abc import Mapping
from pathlib import Path
from string import Template

from kcm_lite.notebook.downloads import library, project, wheel
from kcm_lite.notebook.downloads.distribution import Distribution
from kcm_lite.notebook.package import loading

TEMPLATE = Path(__file__).with_name("source_template")


def write(package: Mapping[str, bytes], folder: Path, chosen: Distribution) -> None:
    """Write a project around the files of a package. After an error, none of its files exists.

    Raises:
        OSError: One of the files exists already, or cannot be written.
    """
    contents = {**package, **_supporting_files(chosen)}
    files = {folder / name: content for name, content in contents.items()}
    for path in filter(os.path.lexists, files):
        problem = "this file exists, so nothing was written; choose another folder with --output"
        raise FileExistsError(errno.EEXIST, problem, str(path))
    written = []
    try:
        for path, content in files.items():
            path.parent.mkdir(parents=True, exist_ok=True)
            with path.open("xb") as file:
                written.append(path)
                file.write(content)
    except BaseException:
        for path in written:  # they would make the next attempt fail
            path.unlink()
        raise


def _supporting_files(chosen: Distribution) -> dict[str, bytes]:
    values = vars(chosen) | {"package": chosen.package, "simulator": library.NAME}
    templates = project.read_template(TEMPLATE)
    shared = project.read_template(project.TEMPLATE)  # with the operator's project
    texts = {name: Template(text).substitute(values) for name, text in templates.items()}
    texts[".gitignore"] = shared["gitignore"]
    tests = "tests/test_manager.py"
    texts[tests] = shared[tests].replace(loading.NAME, chosen.package)
    texts |= {name: wheel.license_text(name) for name in wheel.LICENSES}
    files = {name: text.encode() for name, text in texts.items()}
    return files | {f"wheels/{library.NAME}": library.build()}
