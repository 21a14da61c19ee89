"""What becomes of a notebook's cells: the badge of exported code, figures and Explorers."""

import json
import re
from copy import copy
from html import escape
from typing import Any

from docutils import nodes
from myst_nb.sphinx_ import HideCodeCellNode
from nbformat import NotebookNode
from sphinx.transforms.post_transforms import SphinxPostTransform

from kcm_book.pages import plot_values
from kcm_book.pages.folding import EXPORT, summary
from kcm_book.reference import go_names
from kcm_lite.notebook.calls.names import GoFunction

PLOTLY = "application/vnd.plotly.v1+json"
EXPLORER = "application/vnd.kcm-explorer.v1+json"
DATA = re.compile(r'<script type="application/json">[^<]*</script>')
"""Matches the output of `data_html`."""

EXPORT_PAGE = "book/guides/edit_and_export_the_code"
"""The page that explains exported cells."""

# "kcm_lite.", "apiserver.", "patch"; "send", "Initial", "Events"
NAME_PART = re.compile(r".+?(?:[._/](?=\w)|(?<=[a-z])(?=[A-Z])|$)", re.DOTALL)

TEMPLATE = ("autotypenumbers", "colorway", "colorscale", "hovermode", "title", "xaxis", "yaxis")


class FoldCode(SphinxPostTransform):
    """Fold the code of cells; myst-nb makes the fold, as it does for its own tags."""

    default_priority = 198  # right before myst-nb hides inputs
    formats = ("html",)

    def run(self, **kwargs: object) -> None:
        """Do so for every code cell of the document."""
        for cell in self.document.findall(nodes.container):
            block = next(cell.findall(nodes.literal_block), None)
            if cell.get("nb_element") != "cell_code" or block is None:
                continue
            line = summary(block.astext(), cell["cell_metadata"].get("tags", ()))
            if line:
                cell.setdefault("hide_mode", "input")
                cell["prompt_show"] = cell["prompt_hide"] = line


class ExportBadge(SphinxPostTransform):
    """Replace a cell's ``#| export module`` line by a caption with its file and Go functions."""

    default_priority = 210  # after myst-nb hides inputs (199): it looks at a cell's first child
    formats = ("html",)

    def run(self, **kwargs: object) -> None:
        """Do so for every code cell of the document."""
        for cell in self.document.findall(nodes.container):
            if cell.get("nb_element") != "cell_code":
                continue
            block = next(cell.findall(nodes.literal_block), None)
            match = EXPORT.match(block.astext()) if block is not None else None
            if block is None or match is None:
                continue
            code = block.astext()[match.end() :]
            block.rawsource = code
            block[:] = [nodes.Text(code)]
            path = f"kcm_lite/{match['module'].replace('.', '/')}.py"
            name: nodes.Node = nodes.literal(path, path)
            if repository := self.config.kcm_repository:
                address = repository.source(path)
                name = nodes.reference("", "", name, refuri=address)
            label: nodes.Node = nodes.Text("exported to")
            if EXPORT_PAGE in self.env.found_docs - {self.env.docname}:
                address = self.app.builder.get_relative_uri(self.env.docname, EXPORT_PAGE)
                title = self.env.titles[EXPORT_PAGE].astext()
                label = nodes.reference(
                    "", "", label, refuri=address, internal=True, reftitle=title
                )
            badge = nodes.paragraph("", "", label, nodes.Text(" "), name, classes=["kcm-export"])
            add_go_links(badge, match["module"], code)
            cell["classes"].append("kcm-exported")
            folded = next(cell.findall(HideCodeCellNode), None)
            (cell if folded is None else folded).insert(0, badge)


def add_go_links(badge: nodes.paragraph, module: str, code: str) -> None:
    """Link a cell's label to its Go functions, and make it the target of links from them."""
    whole = go_names.taught_by(module, code)
    badge["ids"] += dict.fromkeys(map(go_names.cell_anchor, whole))
    by_name: dict[str, GoFunction] = {}
    for function in [*whole, *go_names.partly_taught_by(module, code)]:
        if function.file:
            by_name.setdefault(function.name, function)
    for index, (name, function) in enumerate(by_name.items()):
        separator = ", " if index else " · in Go: "
        badge += nodes.Text(separator if function in whole else f"{separator}part of ")
        title = f"{function.full_name} in {function.file}"
        link_text = nodes.literal(name, name)
        badge += nodes.reference("", "", link_text, refuri=function.url, reftitle=title)


class BreakLongNames(SphinxPostTransform):
    """Let a phone break the long names in a table after their dots, not in the middle of a word."""

    default_priority = 211
    formats = ("html",)

    def run(self, **kwargs: object) -> None:
        """Do so for the code in every table of the document."""
        for entry in self.document.findall(nodes.entry):
            for code in list(entry.findall(nodes.literal)):
                first, *others = NAME_PART.findall(code.astext()) or [""]
                code[:] = [nodes.Text(first)]
                for part in others:
                    code += [nodes.raw("", "<wbr>", format="html"), nodes.Text(part)]


def join_streams(outputs: list[NotebookNode]) -> list[NotebookNode]:
    """Join pieces of one stream that follow each other, as they were written.

    The kernel cuts a stream where it likes, within a line too; myst-nb's own way of joining ends
    the line at every cut.
    """
    joined: list[NotebookNode] = []
    for output in outputs:
        last = joined[-1] if joined else None
        if last and output["output_type"] == "stream" and last.get("name") == output["name"]:
            joined[-1] = copy(last)
            joined[-1]["text"] += output["text"]
        else:
            joined.append(output)
    return joined


class FigureMime:
    """A myst-nb plugin: the JSON of a figure or an Explorer becomes HTML for ``kcm_book.js``."""

    mime_priority_overrides = (("html", PLOTLY, 1), ("html", EXPLORER, 1))

    @staticmethod
    def handle_mime(renderer: Any, data: Any, inline: bool) -> list[nodes.Node] | None:
        """Render one output, if it is of these types."""
        if inline or data.mime_type not in (PLOTLY, EXPLORER):
            return None
        html = figure_html if data.mime_type == PLOTLY else explorer_html
        return [nodes.raw(text=html(data.content), format="html")]


def figure_html(figure: dict[str, Any]) -> str:
    """A plotly figure; its ``layout.meta`` may carry ``alt`` and ``caption``."""
    layout = figure["layout"]
    layout = {**layout, "template": slim(layout.get("template"))}
    meta = layout.get("meta", {})
    alt = meta.get("alt") or layout.get("title", {}).get("text")
    height = layout.get("height")
    return (
        f'<figure class="kcm-figure">{plot_html(alt or "Figure", height)}'
        f"{caption_html(meta.get('caption', ''))}{data_html({**figure, 'layout': layout})}</figure>"
    )


def explorer_html(spec: dict[str, Any]) -> str:
    """An Explorer: labelled controls, the plot, the readout and the caption."""
    controls = "".join(control_html(control) for control in spec["controls"])
    points = [{**point, "alt": alt_text(spec, i)} for i, point in enumerate(spec["points"])]
    spec = {**spec, "template": slim(spec["template"]), "points": points}
    first = starting_point(spec)
    height = spec["layouts"][first["layout"]].get("height") if "layout" in first else None
    plot = plot_html(first["alt"], height) if "layout" in first else ""
    readout = (
        f'<pre class="kcm-readout" role="status">{escape(first["readout"])}</pre>'
        if "readout" in first
        else ""
    )
    text = spec.get("question", "")
    question = f'<p class="kcm-question">{escape(text)}</p>' if text else ""
    return (
        f'<figure class="kcm-explorer">{question}<div class="kcm-controls">{controls}</div>{plot}'
        f"{readout}{caption_html(spec['caption'])}{data_html(spec)}</figure>"
    )


def alt_text(spec: dict[str, Any], position: int) -> str:
    """Describe an Explorer's plot at one point. ``spec["alt"]`` can state the starting result."""

    def title(point: dict[str, Any]) -> str:
        layout = spec["layouts"][point["layout"]] if "layout" in point else {}
        return str(layout.get("title", {}).get("text", ""))

    alt, point = spec["alt"], spec["points"][position]
    if alt == spec["caption"]:
        return str(point.get("caption", alt)) or "Figure"
    if alt == title(starting_point(spec)):
        alt = title(point)
        if "layout" in point and "caption" not in point:  # a title can be the same at every point
            alt = f"{alt.removesuffix('.')}. {plot_values.describe(spec, position)}"
    return f"{alt} {point.get('caption', '')}".strip() or "Figure"


def starting_point(spec: dict[str, Any]) -> dict[str, Any]:
    """Return what an Explorer shows before a control moves."""
    index = 0
    for control in spec["controls"]:
        index = index * len(control["options"]) + control["start"]
    return dict(spec["points"][index])


def slim(template: dict[str, Any] | None) -> dict[str, Any]:
    """What a page keeps of a figure's template, 7 kB if whole: the theme paints the rest."""
    layout = (template or {}).get("layout", {})
    return {"layout": {key: layout[key] for key in TEMPLATE if key in layout}}


def control_html(control: dict[str, Any]) -> str:
    """A range or select input; form fields, so that keyboard and screen reader just work."""
    options, start = control["options"], control["start"]
    if control["kind"] == "select":
        choices = "".join(
            f"<option{' selected' if i == start else ''}>{escape(option)}</option>"
            for i, option in enumerate(options)
        )
        field = f'<select autocomplete="off">{choices}</select>'
    else:
        value = escape(options[start])
        field = (
            f'<input type="range" min="0" max="{len(options) - 1}" step="1" value="{start}"'
            f' autocomplete="off" aria-valuetext="{value}">'
            f'<span class="kcm-value" aria-hidden="true">{value}</span>'
        )
    return f"<label><span>{escape(control['label'])}</span>{field}</label>"


def plot_html(alt: str, height: float | None) -> str:
    """The place of a plot; as high as the plot will be, so that nothing jumps."""
    return (
        f'<div class="kcm-plot" role="img" aria-label="{escape(alt)}"'
        f' style="height: {height or 380}px"></div>'
    )


def caption_html(caption: str) -> str:
    """The caption that states the finding, if there is one."""
    return f"<figcaption>{escape(caption)}</figcaption>" if caption else ""


def data_html(data: dict[str, Any]) -> str:
    """What the page script reads."""
    content = json.dumps(data, separators=(",", ":")).replace("<", "\\u003c")
    return f'<script type="application/json">{content}</script>'
