"""Tools that rewrite a notebook's file. Those that we do not install are imitated."""

import codecs
import json
import subprocess

import jupytext
import nbformat
from nbstripout import strip_output
from ruff import find_ruff_bin


def changing(change):
    def tool(path):
        notebook = json.loads(path.read_bytes())
        for cell in notebook["cells"]:
            change(notebook, cell)
        path.write_text(json.dumps(notebook))

    return tool


def ruff(command, *options):
    arguments = [find_ruff_bin(), command, "--isolated", "--no-cache", "--quiet", *options]
    return lambda path: subprocess.run([*arguments, path], check=True)


def through_text(kind):
    def tool(path):
        text = jupytext.writes(nbformat.read(path, 4), kind)
        nbformat.write(jupytext.reads(text, kind), path)

    return tool


def nbstripout(path):
    nbformat.write(strip_output(nbformat.read(path, 4), False, False, keep_id=False), path)


def black(path):
    ruff("format", "--line-length=60", "--config=format.quote-style='single'")(path)
    path.write_bytes(path.read_bytes().replace(b'"#|', b'"# |'))


@changing
def nb_clean(notebook, cell):
    notebook["metadata"] = {}
    cell["metadata"] = {}


@changing
def old_format(notebook, cell):
    notebook["nbformat_minor"] = 0
    del cell["id"]


def windows(path):
    changing(lambda _, c: c.update(source="".join(c["source"]).replace("\n", "\r\n")))(path)
    path.write_bytes(codecs.BOM_UTF8 + path.read_bytes())


def several(path):
    for tool in black, nbstripout, nb_clean:
        tool(path)


TOOLS = {
    "nbstripout": nbstripout,
    "black": black,
    "isort": ruff("check", "--select=I", "--fix", "--config=lint.isort.force-single-line=true"),
    "nb-clean": nb_clean,
    "Jupytext script": through_text("py:percent"),
    "Jupytext MyST": through_text("md:myst"),
    "format 4.0": old_format,
    "CRLF and BOM": windows,
    "several": several,
}
