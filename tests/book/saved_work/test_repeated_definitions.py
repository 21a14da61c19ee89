"""Page 7 of 0.14 repeated some of chapter 1's definitions, so readers edited them there."""

import base64
import inspect
import io
import json
import re
import zipfile

import pytest

from kcm_book.releases import archive
from kcm_lite.notebook import load_package, load_work
from kcm_lite.notebook.chapter import kernel
from kcm_lite.notebook.downloads import library
from kcm_lite.notebook.package import loading
from tests.support import on_site
from tests.support.saved_work import chapter, written, zipped
from tests.support.small_chapters import edition, released_source

pytestmark = pytest.mark.slow

RELEASE = "283eaeab"
EDITS = {
    "backoff": ("workqueue", ["first-retry-queue", "retry-queue"], "2.0**", "3.0**"),
    "Lease": ("leaderelection", ["first-elector", "elector"], "DURATION = 15", "DURATION = 20"),
    "error": ("client", ["first-client", "client"], 'get("reason")', 'get("reason", "?")'),
    "kind": ("client", ["first-paths", "connection-protocol"], '"Secret": "v1"', '"Secret": "v2"'),
}


@pytest.fixture(params=[(name, both) for name in EDITS for both in (False, True)], ids=str)
def edit(request, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(kernel, "opened", None)
    monkeypatch.setattr(library, "build", bytes)
    name, has_both = request.param
    module, ids, old, new = EDITS[name]
    return module, ids if has_both else ids[1:], old, new


def downloaded(drafts, module):
    fields = {"bases": "base", "editions": "edition"}
    old = {key: {i: each[field] for i, each in drafts.items()} for key, field in fields.items()}
    texts = {cell_id: each["code"] for cell_id, each in drafts.items()}
    output = on_site.run("closing-download", old=old, **texts)
    text = " ".join(output["text"].split())
    assert "earlier edition" not in text and "not in the package" not in text
    assert re.search(r"Make an edit to .* in <chapter 1, cell first-[\w-]+> instead", text)
    wheel = zipfile.ZipFile(io.BytesIO(base64.b64decode(output["content"])))
    return wheel.read(f"my_manager/{module}.py").decode()


def old_notebooks(ids, old, new):
    with zipfile.ZipFile(archive.notebooks_of(RELEASE)) as files:
        names = [name for name in files.namelist() if name.endswith(".ipynb")]
        notebooks = {name: json.loads(files.read(name)) for name in names}
    for cell in (cell for notebook in notebooks.values() for cell in notebook["cells"]):
        if cell["id"] in ids:
            cell["source"] = "".join(cell["source"]).replace(old, new)
    return notebooks


def test_the_browsers_drafts_keep_their_value(edit):
    module, ids, old, new = edit
    bases = {cell_id: released_source(cell_id, RELEASE) for cell_id in ids}
    drafts = {
        cell_id: {"code": base.replace(old, new), "base": base, "edition": edition(RELEASE).id}
        for cell_id, base in bases.items()
    }
    source = downloaded(drafts, module)
    assert new in source and old not in source


def test_saved_work_keeps_its_value_on_the_site(edit, site, tmp_path):
    module, ids, old, new = edit
    site.load(zipped(tmp_path / "my-work.zip", old_notebooks(ids, old, new)))
    source = downloaded(site.drafts(), module)
    assert new in source and old not in source


@pytest.mark.parametrize("is_zipped", [False, True])
def test_notebooks_keep_their_value_in_jupyter(edit, is_zipped, tmp_path):
    module, ids, old, new = edit
    notebooks = old_notebooks(ids, old, new)
    if is_zipped:
        for number, name in enumerate(sorted(notebooks), 1):
            written(tmp_path / name, chapter(number))
        load_work(zipped(tmp_path / "my-work.zip", notebooks))
    else:
        for name, notebook in notebooks.items():
            written(tmp_path / name, notebook)
    with loading.set_aside():
        source = inspect.getsource(getattr(load_package(tmp_path), module))
    assert new in source and old not in source
