"""Build the reader's operator project: their package, its manifests, and the template's files."""

import importlib
import os
import re
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from kcm_lite.api.codec.yaml import ManifestError, load_documents
from kcm_lite.notebook.downloads import archives, delivery, library, names, shared_namespace, wheel
from kcm_lite.notebook.package import loading, toolkit
from kcm_lite.util.files import write_file
from kcm_lite.workbook.cells import Cell, CellError
from kcm_lite.workbook.editions import Edition, current
from kcm_lite.workbook.modules import assemble, imported_from

TEMPLATE = toolkit.FOLDER.parent
"""Apart from the toolkit, its files have placeholders for names, and the extra suffix ``.txt``."""
MANIFESTS = {
    "CRD": "manifests/1-crd.yaml",
    "RBAC": "manifests/2-rbac.yaml",
    "DEPLOYMENT": "manifests/3-deployment.yaml",
    "EXAMPLE": "example.yaml",
}
"""The file for each manifest in ``manifests.py``. kubectl applies a folder in this order."""
HIDDEN = {"gitignore": ".gitignore"}


def build(
    cells: Sequence[Cell],
    directory: Path,
    warn: Callable[[str], None] = print,
    edition: Edition | None = None,
    notebooks: Mapping[str, bytes] | None = None,
    book: Sequence[Cell] = (),
    **chosen: str | None,
) -> Path:
    """Write the project as a ZIP file, and return its path.

    Args:
        cells: The cells of all chapters.
        directory: Where to write the file.
        warn: Receives each warning.
        edition: The edition of the cells, which supplies the other files.
        notebooks: The files of the reader's folder of notebooks, by their paths.
        book: The cells without the reader's edits, which are those of the edition by default.
        chosen: The ``name``, ``group`` and ``namespace``, if they differ from those in the cells.

    Raises:
        Exception: The package does not load (see `loading.load`), or a manifest or name is bad.
    """
    folder = toolkit.folder_of(edition)
    if edition and all(cell.module != "names" for cell in edition.cells):
        constants = names.fixed(chosen)
    else:
        constants, cells = {}, names.renamed(cells, names.completed(cells, chosen, warn))
    toolkit.check_module_names(cells, folder)
    with loading.loaded(cells, folder):
        constants |= loading.namespace_of("names")
        manifests = loading.namespace_of("manifests")
        if "operator" in toolkit.sources(folder):
            _check_command(warn)
    delivery.check(book or (edition or current()).cells, cells, warn)
    values = {key: constants.get(constant, "") for key, constant in names.CONSTANTS.items()}
    for argument, value in values.items():
        names.check(argument, value)
    files = wheel.package_files(cells) | _manifests(manifests)
    if imported_from(assemble(cells), "manifests"):
        warn("your code imports manifests.py, which will not follow edits to the YAML files.")
    else:
        del files[f"{loading.NAME}/manifests.py"]
    for warning in names.outdated_mentions(files, values):
        warn(warning)
    if edition and edition.warning:
        warn(edition.warning)
    for module, text in toolkit.sources(folder).items():
        files[f"{loading.NAME}/{module}.py"] = text.encode()
    for name, text in read_template(folder.parent).items():
        text = constants["with_names"](text.replace("KCM_LITE_WHEEL", library.NAME))
        files.setdefault(HIDDEN.get(name, name), text.encode())  # a cell can replace a manifest
    for constant, name in MANIFESTS.items():
        if name not in files:
            raise CellError(
                f"manifests.py has no string named {constant}, so the project would lack {name}. "
                "Define it in a cell of page 8, or reset that cell."
            )
    if shared_namespace.is_shared(values):
        files |= shared_namespace.left_out(files, values["namespace"], warn)
    files |= {name: wheel.license_text(name).encode() for name in wheel.LICENSES}
    files |= {f"notebooks/{name}": content for name, content in (notebooks or {}).items()}
    files[f"wheels/{library.NAME}"] = library.build()
    directory = Path(os.path.expanduser(directory))
    directory.mkdir(parents=True, exist_ok=True)
    path = directory / f"{values['name']}.zip"
    content = {f"{path.stem}/{name}": data for name, data in sorted(files.items())}
    # Unpacked over an earlier download, files without a new date would run its cached bytecode.
    write_file(path, archives.zipped(content, compress=True, dated=True))
    return path


def read_template(folder: Path) -> dict[str, str]:
    """Return the text of each file, by its path without the extra suffix."""
    return {
        path.relative_to(folder).with_suffix("").as_posix(): path.read_text(encoding="utf-8")
        for path in sorted(folder.rglob("*.txt"))
    }


def _check_command(warn: Callable[[str], None]) -> None:
    """The command is a file, so it does not follow when the reader renames what it imports."""
    try:
        importlib.import_module(f"{loading.NAME}.operator")
    except ImportError as error:
        problem = str(error).partition(" (")[0]
        warn(f"the operator will not start until you edit my_manager/operator.py: {problem}.")


def _manifests(module: dict[str, object]) -> dict[str, bytes]:
    """Return a file for each manifest. Those that the reader has added come after the book's."""
    texts = {k: v for k, v in module.items() if k.isupper() and isinstance(v, str)}
    return {
        MANIFESTS.get(name, f"manifests/{name.lower()}.yaml"): text.encode()
        for name, text in texts.items()
        if _is_manifest(name, text)
    }


def _is_manifest(name: str, text: str) -> bool:
    """Tell a manifest from another string, such as an image, and reject a broken manifest."""
    problem = "has a document without an apiVersion or a kind"
    try:
        documents = load_documents(text, name)
    except ManifestError as error:
        documents, problem = [], f"is not a valid manifest ({error})"
    if documents and all({"apiVersion", "kind"} <= each.raw.keys() for each in documents):
        if not (placeholder := re.search(r"<(operator|group|namespace)>", text)):
            return True
        problem = f"has the placeholder {placeholder[0]}, but does not call with_names"
    elif name not in MANIFESTS and not re.search(r"^(apiVersion|kind):", text, re.MULTILINE):
        return False
    raise CellError(f"{name} in manifests.py {problem}. Correct its cell, or reset it.")
