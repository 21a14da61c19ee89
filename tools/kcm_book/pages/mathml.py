"""Write formulas as MathML, which needs no script and which screen readers can read.

Temml converts them. Docutils, which knows less of TeX, is the fallback.
"""

import re
from contextlib import suppress
from html import escape
from pathlib import Path
from typing import Any

from docutils import nodes
from docutils.utils.math.latex2mathml import tex2mathml
from sphinx.application import Sphinx
from sphinx.environment import BuildEnvironment
from sphinx.util import logging
from sphinx.util.math import get_node_equation_number
from sphinx.writers.html5 import HTML5Translator

from kcm_book.assets import temml
from kcm_book.progress import report

logger = logging.getLogger(__name__)

BLANK_LINE = re.compile(r"(\\\\)?\s*\n\s*\n")
AUTOMATIC_NUMBER = '<span class="tml-eqn"></span>'
"""Temml's numbers would conflict with those of Sphinx, which references show."""
WITHOUT_TEMML = temml.Result(error="Temml is not available; build again with access to npm")
REFERENCE = temml.Result(
    error=r"\ref and \eqref are not supported; write $$...$$ (name), and refer to {eq}`name`"
)


def _formula(node: nodes.Element) -> temml.Formula:
    tex = node.astext().strip()
    is_block = isinstance(node, nodes.math_block)
    if is_block and not node.get("nowrap"):
        tex = BLANK_LINE.sub(r"\n\\\\ ", tex)  # in Sphinx, a blank line starts another equation
    return temml.Formula(tex, is_block)


def _convert_page(translator: HTML5Translator) -> None:
    """Convert all formulas together, because they share macros and Node is slow to start."""
    elements = translator.document.findall(nodes.Element)
    found = [node for node in elements if isinstance(node, nodes.math | nodes.math_block)]
    if folder := temml.fetch(Path(translator.config.kcm_build_folder)):
        results = temml.convert(folder, tuple(map(_formula, found)))
    else:
        results = [WITHOUT_TEMML] * len(found)
    for node, result in zip(found, results, strict=True):
        # Temml leaves a reference empty, for a script to fill in.
        node["converted"] = REFERENCE if 'class="tml-ref' in result.mathml else result


def _render(translator: HTML5Translator, node: nodes.Element) -> str:
    """Return a formula as MathML. If that fails, say why, and return its source."""
    if "converted" not in node:
        _convert_page(translator)
    result: temml.Result = node["converted"]
    if result.mathml:
        return result.mathml.replace(AUTOMATIC_NUMBER, "")
    with suppress(Exception):  # Docutils raises several types for TeX that it does not know
        return str(tex2mathml(node.astext(), as_block=isinstance(node, nodes.math_block)))
    tex = node.astext().strip()
    problem = f'the formula "{" ".join(tex.split())}" is shown as text: {result.error}'
    # An environment without dollars is also valid Markdown, so it must not fail a build.
    if result is WITHOUT_TEMML or "amsmath" in node["classes"]:
        report(f"Warning: {logging.get_node_location(node)}: {problem}")
    else:
        logger.warning("%s", problem, location=node)
    return f"<code>{escape(tex)}</code>"


def inline(translator: HTML5Translator, node: nodes.math) -> None:
    """Write ``$...$``."""
    translator.body.append(_render(translator, node))
    raise nodes.SkipNode


def block(translator: HTML5Translator, node: nodes.math_block) -> None:
    """Write ``$$...$$``, with its anchor and its number if it has a label."""
    tag = "span" if isinstance(node.parent, nodes.TextElement) else "div"  # <p> cannot have a <div>
    translator.body.append(translator.starttag(node, tag, "", CLASS="math kcm-equation"))
    translator.body.append(f'<span class="kcm-formula">{_render(translator, node)}</span>')
    has_own_tag = "amsmath" in node["classes"] and r"\tag" in node.astext()
    if node.get("number") and not has_own_tag:
        number = get_node_equation_number(translator, node)
        translator.body.append(f'<span class="eqno">({number})</span>')
    translator.body.append(f"</{tag}>")
    raise nodes.SkipNode


def _prepare(app: Sphinx, env: BuildEnvironment) -> list[str]:
    """Return the pages with formulas to write again, because the last build may lack Temml."""
    pages = [page for page, found in env.domaindata["math"]["has_equations"].items() if found]
    if not pages or app.builder.format != "html":
        return []
    if folder := temml.fetch(Path(app.config.kcm_build_folder)):
        temml.write_styles(folder, Path(app.outdir, "_static"))
    return pages


def _add_styles(
    app: Sphinx, pagename: str, templatename: str, context: dict[str, Any], doctree: object
) -> None:
    context["has_temml"] = Path(app.outdir, "_static", temml.STYLES).exists()
    if context["has_temml"] and "<math" in context.get("body", ""):
        app.add_css_file(temml.STYLES)


def setup(app: Sphinx) -> None:
    """Register the renderer and the listeners."""
    app.add_config_value("kcm_build_folder", str(Path(app.outdir).parent), "")
    app.add_html_math_renderer("kcm_mathml", (inline, None), (block, None))
    app.connect("env-updated", _prepare)
    app.connect("html-page-context", _add_styles)
