"""Find each student's work among a teacher's files, and name it.

Each file ends up in a row, or among those that the command lists as left out. A ZIP file is
unpacked and searched like a folder, so a file has both its real path and one to show the teacher.
"""

import os
import unicodedata
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from tempfile import mkdtemp

from kcm_lite.notebook.grading import archives, grouping
from kcm_lite.workbook import transfer
from kcm_lite.workbook.cells import NOTEBOOKS, find_notebook

IGNORED = transfer.IGNORED | {"__pycache__", "node_modules", "dist", "kcm_lite", "tests"}
"""A clone has downloads and copies of the book in such folders."""
MIXED = (
    "It is unclear whose notebook this is. Give each student a folder with their name, or pass "
    "each notebook as an argument."
)
RIVALS = (
    "These are copies of a chapter, and it is unclear which counts: {}. Keep one, or give each "
    "student a folder."
)
UNDECODED = (
    "This name is not in {}. Pass the code page of the computer that made the ZIP file, as in "
    "--zip-encoding gbk, or cp850 for Western Europe."
)


@dataclass(frozen=True)
class Submission:
    """A folder, an archive or a notebook.

    Attributes:
        path: Where it is, which can be in a temporary folder.
        shown: Its path for the teacher, such as ``class.zip/ada``.
        problem: Why it cannot be graded.
        note: What the search has assumed about it.
        has_work: Whether the search has found a chapter or an unreadable archive in it.
        name: The name of its row.
    """

    path: Path
    shown: Path
    problem: str = ""
    note: str = ""
    has_work: bool = True
    name: str = ""


@dataclass
class Found:
    """The rows, and the files and folders that count for none of them."""

    rows: list[Submission] = field(default_factory=list)
    left_out: list[Path] = field(default_factory=list)


def find(paths: Sequence[Path], temporary: Path, zip_encoding: str = "utf-8") -> Found:
    """Return the work in some paths. A student's folder has a row even if it has none."""
    rows: dict[Path, Submission] = {}
    left_out: list[Path] = []
    for root in paths:
        search = _Search(temporary, zip_encoding, is_only_path=len(paths) == 1)
        found = search.visit(root, root, is_top=True)
        left_out += found.left_out if found.rows else []
        for row in found.rows or [Submission(root, root)]:
            rows.setdefault(
                Path(os.path.realpath(row.shown)), replace(row, name=_name(row.shown, root))
            )
    uses = Counter(row.name for row in rows.values())
    checked = (_check_name(row, zip_encoding) for row in rows.values())
    named = [r if uses[r.name] == 1 else replace(r, name=str(r.shown)) for r in checked]
    unused = [path for path in dict.fromkeys(left_out) if Path(os.path.realpath(path)) not in rows]
    return Found(named, unused)


def _check_name(row: Submission, encoding: str) -> Submission:
    """Ask for the encoding if a row's name needs it. ``ada/`` at its start names the student."""
    remedy = UNDECODED.format(encoding)
    if archives.PLACEHOLDER.search(row.name.partition("/")[0]):
        return replace(row, problem=remedy)
    if archives.PLACEHOLDER.search(row.name):
        return replace(row, note=f"{remedy} {row.note}".strip())
    return row


@dataclass(frozen=True)
class _Search:
    """The state of a search, within ``depth`` archives."""

    temporary: Path
    zip_encoding: str
    parents: tuple[Path, ...] = ()
    depth: int = 0
    allowance: archives.Allowance | None = None
    has_classmates: bool = False
    is_only_path: bool = False

    def visit(self, path: Path, shown: Path, is_top: bool = False) -> Found:
        if path.is_dir() and os.access(path, os.R_OK | os.X_OK):
            if path.resolve() in self.parents:  # a link can point upward
                return Found()
            inside = replace(self, parents=(*self.parents, path.resolve()))
            return inside._folder(path, shown, is_top)
        if path.suffix.lower() == ".zip":
            return self._archive(path, shown)
        return Found([_other_row(path, shown)] if is_top or path.is_dir() else [])

    def _folder(self, folder: Path, shown: Path, is_top: bool) -> Found:
        chapters = grouping.chapters_in(folder)
        owner = "".join(_own_parts(shown)[-1:]) if len(self.parents) > 1 else ""
        if grouping.are_mixed(chapters, owner, self.has_classmates):
            found = Found([Submission(path, shown / path.name, MIXED) for path in chapters])
        else:
            found = Found([_row_for(chapters, folder, shown)] if chapters else [])
        children = _children(folder)
        images = grouping.images_beside(chapters)
        others = [child for child in children if child.name not in images]
        places = sum(child.is_dir() or child.suffix.lower() == ".zip" for child in others)
        inside = replace(self, has_classmates=self.has_classmates or places > 1)
        rest = []
        for child in children:
            inner = Found() if child.name in IGNORED else inside.visit(child, shown / child.name)
            if inner.rows:
                found.rows += inner.rows
                found.left_out += inner.left_out
            elif child not in chapters and child.name not in images:
                rest.append(child)
        students = {p for row in found.rows for p in _own_parts(row.shown.relative_to(shown))[:1]}
        is_clone = (folder / "pyproject.toml").exists()
        if is_clone and not students:  # its other files belong to its row
            return Found(found.rows)
        labels = set(map(grouping.label, students)) - {""}
        is_section = not chapters and len(labels) > 1
        is_class = (is_top or is_section) and bool(students) and not is_clone
        is_labeled = bool(chapters) and all(grouping.label(path.stem) for path in chapters)
        is_personal = bool(found.rows) and not students and not is_labeled
        is_shared = bool(students) or (is_top and not is_personal)
        for child in rest:
            if child.is_dir():
                is_student = is_class and child.name not in IGNORED
            else:
                is_student = is_shared and _is_unreadable_work(child)
            if is_student:
                found.rows.append(_other_row(child, shown / child.name))
            else:
                found.left_out.append(shown / child.name)
        if (
            is_class and is_labeled and labels
        ):  # one student's notebooks among classmates' ZIP files
            found.rows[0] = replace(found.rows[0], shown=shown / min(chapters).name)
        found.rows.sort(key=lambda row: row.shown)
        return found

    def _archive(self, path: Path, shown: Path) -> Found:
        folder = Path(mkdtemp(dir=self.temporary), path.name)
        allowance = self.allowance or archives.Allowance()
        try:
            archives.unpack(path, folder, allowance, self.depth + 1, self.zip_encoding)
        except transfer.WorkError as error:
            return Found([Submission(path, shown, str(error))])
        inside = replace(self, depth=self.depth + 1, allowance=allowance)
        while len(children := _children(folder)) == 1 and children[0].is_dir():
            folder = children[0]  # the folder that was zipped names no student
        found = inside.visit(folder, shown, is_top=True)
        direct = []
        for row in found.rows:
            if row.has_work and row.path.is_relative_to(folder) and has_chapter(row.path):
                direct.append(row)
        if found.rows and not self._is_one_student(found.rows, direct, shown):
            return found
        notes = [row.note for row in direct if row.note]
        if len(direct) > 1:
            folders = ", ".join(str(row.shown) for row in direct)
            notes.append(f"Counted as one student's folders: {folders}")
        others = [row.shown for row in found.rows if row not in direct]
        whole = Submission(path, shown, note=" ".join(notes), has_work=bool(direct))
        return Found([whole], found.left_out + others)

    def _is_one_student(
        self, rows: list[Submission], direct: list[Submission], archive: Path
    ) -> bool:
        """Return whether an archive's rows are one student's, as ``ch3/`` and ``ch4/`` can be.

        ``direct`` has the rows that are folders with chapters, and not in another archive.
        """
        work = [row for row in rows if row.has_work]
        owners = set()
        for row in work:
            owners.add(grouping.label(" ".join(_own_parts(row.shown.relative_to(archive)))))
        if not direct or len(owners) > 1:
            return False
        if grouping.share_a_chapter([row.path for row in direct]):
            return False
        if self.parents or not self.is_only_path:
            return True
        # The command's only argument is probably a whole class, so a merge needs more evidence.
        if len(direct) > 1 and not all(grouping.names_its_chapter(row.path) for row in direct):
            return False
        if owners == {""}:  # beside homework/, a folder without work is no classmate
            return direct == work
        return direct == rows


def has_chapter(folder: Path) -> bool:
    """Return whether a path is a folder that itself has a chapter, under any name."""
    return bool(grouping.chapters_in(folder))


def _row_for(chapters: dict[Path, int], folder: Path, shown: Path) -> Submission:
    """Return the row for one student's chapters."""
    if grouping.has_too_large_notebook(folder):
        return Submission(folder, shown)  # looking for copies of a chapter would read that file
    if rivals := [path.name for path, n in chapters.items() if not find_notebook(folder, n)]:
        return Submission(folder, shown, RIVALS.format(", ".join(rivals)))
    used = [path for path, chapter in chapters.items() if path == find_notebook(folder, chapter)]
    if len({grouping.label(path.stem) for path in used}) > 1:
        renamed = ", ".join(path.name for path in used if grouping.label(path.stem))
        return Submission(folder, shown, note=f"Counted as this student's: {renamed}")
    return Submission(folder, shown)


def _is_unreadable_work(file: Path) -> bool:
    """Return whether a file that is no chapter has the name of one, or of an archive."""
    if file.suffix == ".ipynb":
        return any(title in file.name for title in NOTEBOOKS)
    return file.suffix.lower() in archives.OTHER_FORMATS


def _other_row(path: Path, shown: Path) -> Submission:
    """Return the row for a path in which the search has found no chapter."""
    if path.is_dir() and not os.access(path, os.R_OK | os.X_OK):
        return Submission(path, shown, f"{shown}: Permission denied", has_work=False)
    for file in [path, *sorted(path.glob("*"))]:
        if file.suffix.lower() in archives.OTHER_FORMATS:
            problem = f"{file.name} is not a ZIP file. Unpack it into the student's folder."
            return Submission(path, shown, problem)
    return Submission(path, shown, has_work=False)


def _children(folder: Path) -> list[Path]:
    return sorted(path for path in folder.iterdir() if not archives.is_hidden(path.name))


def _name(path: Path, root: Path) -> str:
    name = "/".join(_own_parts(path.relative_to(root)) or _own_parts(root)[-1:]) or str(path)
    return unicodedata.normalize("NFC", name)  # macOS stores a letter and its accent separately


def _own_parts(path: Path) -> list[str]:
    parts = (part.removesuffix(".zip") for part in path.parts)
    return [part for part in parts if part not in grouping.USUAL_NAMES]
