"""The site's scripts for drafts, saving and loading, under Node."""

import json
import os
import subprocess
from contextlib import contextmanager
from functools import partial

import nbformat

from kcm_book.assets import bundle, work
from kcm_book.in_pyodide import saved_work
from kcm_book.pages import cell_names, checks, part_one
from kcm_lite.workbook import editions, transfer
from kcm_lite.workbook.cells import FOLDER, NOTEBOOKS, read_cells
from tests.support.programs import require, unavailable
from tests.support.saved_work import (
    zipped,
)
from tests.support.tools import ROOT


def faults_in(report):
    """Return a load's warnings, except that an edit of an earlier edition does not fit ours."""
    return [each for each in report["warnings"] if "does not fit the current edition" not in each]


class Site:
    """Has a method for each call in browser.mjs."""

    def __init__(self, process):
        self.process = process
        self.other_storage = {}

    def __getattr__(self, name):
        return partial(self.call, name)

    def call(self, *values):
        print(json.dumps(values, default=str), file=self.process.stdin, flush=True)
        answer = json.loads(self.process.stdout.readline())
        if "error" in answer:
            raise ValueError(answer["error"])
        return answer.get("result")

    def load(self, *paths):
        return self.call("load", saved_work.read(paths, json.dumps(self.notes())))

    def save(self, path):
        return zipped(path, self.files()["files"])

    def state(self):
        return {i: (d["code"], d["base"], bool(d.get("reset"))) for i, d in self.drafts().items()}

    def switch_browser(self):
        """Close this browser, and open the other one."""
        entries, self.other_storage = self.other_storage, self.storage()
        self.clear(entries)

    def send(self, path):
        """Save, and load that file in the other browser."""
        self.save(path)
        self.switch_browser()
        return self.load(path)

    def move_to_an_empty_browser(self, path):
        """Save and load, check that every draft arrives, and return the notebooks."""
        before = self.state()
        self.save(path)
        self.clear()
        assert faults_in(self.load(path)) == []
        assert self.state() == before
        notebooks = transfer.read_work(path).notebooks
        for notebook in notebooks.values():
            nbformat.validate(notebook)
        return notebooks


@contextmanager
def started_site(folder, notebooks=FOLDER):
    node = require("node")
    packages = bundle.install(ROOT / "_build")
    if packages is None:
        unavailable("the site's libraries cannot be installed: no package registry")
    work.pack(notebooks, folder)
    cells = read_cells(notebooks)
    book = {
        "pages": NOTEBOOKS,
        "edition": editions.edition_id(cells),
        "cells": part_one.index_of(cells),
    }
    runnable = [cell for cell in cells if part_one.is_runnable(cell)]
    book |= {"titles": NOTEBOOKS, "omitted": [], "names": cell_names.names_of(runnable, notebooks)}
    book["sections"] = cell_names.section_starts(runnable, notebooks)
    book["checks"] = list(checks.checks_in(runnable))
    (folder / "book.json").write_text(json.dumps(book))
    script = folder / "browser.mjs"
    command = [
        f"{packages}/esbuild/bin/esbuild",
        f"{ROOT}/tests/book/saved_work/browser.mjs",
        "--bundle",
    ]
    command += ["--platform=node", "--format=esm", f"--outfile={script}", "--log-level=warning"]
    subprocess.check_call([node, *command], env=os.environ | {"NODE_PATH": str(packages)})
    command = [node, script, folder]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(command, encoding="utf-8", **pipes) as process:
        yield Site(process)
