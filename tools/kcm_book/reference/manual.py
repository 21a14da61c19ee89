"""Generate the reference pages from the code, and publish the scenario schema.

A line ``<!-- generate: NAME ARGUMENT... -->`` is replaced with Markdown before Sphinx parses the
page, so generated headings get anchors and are searchable. Entries are definition lists, because
tables do not fit on a phone.
"""

import argparse
import inspect
import json
import pkgutil
import re
import sys
import textwrap
from collections.abc import Callable, Iterator
from functools import cache
from typing import Any

from sphinx.application import Sphinx
from sphinx.config import Config
from sphinx.ext import napoleon
from sphinx.ext.napoleon.docstring import GoogleDocstring

from kcm_book.reference import go_names, scenario_format, small_manager
from kcm_book.reference.scenario_format import Key, Section
from kcm_lite import cli
from kcm_lite.cli.controllermanager import own_flag_help
from kcm_lite.cli.simulate import simulate
from kcm_lite.manager.command import answer
from kcm_lite.notebook.downloads import project
from kcm_lite.notebook.downloads.names import DEFAULTS
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.types import ERRORS
from kcm_lite.sim.input.durations import START
from kcm_lite.sim.scenario.filters import controller_agents
from kcm_lite.testing import assertions, plugin
from kcm_lite.whatif.inputs.questions import Options
from kcm_lite.whatif.inputs.reading import read_input
from kcm_lite.whatif.results import as_json

MARKER = re.compile(r"^<!-- generate: (.+) -->$", re.MULTILINE)
# Long names are included because code wraps on a phone and prose does not.
LITERAL = re.compile(
    r"""(`[^`]+`|"[^"]+"|(?<!\w)'[^' ]+'|(?<![\w-])--\w[\w-]*|\w[\w/=.,:|]{28,}\w)"""
)


def _entry(term: str, text: str) -> str:
    return f"{term}\n: {text}"


def _prose(text: str) -> str:
    """Convert help text to Markdown. Flags and quotes become code, so that they can be copied."""
    text = " ".join(text.replace("``", "`").split())
    if re.match(r"[a-z]+,? ", text):
        text = text[0].upper() + text[1:]
    parts = LITERAL.split(text if text.endswith(".") else f"{text}.")
    parts[::2] = [re.sub(r"([\\*_<\[])", r"\\\1", part) for part in parts[::2]]
    parts[1::2] = [f"`{part.strip('`')}`" for part in parts[1::2]]
    return "".join(parts)


# ---- command line


def _subparsers() -> argparse._SubParsersAction[argparse.ArgumentParser]:
    return next(a for a in cli.parser()._actions if isinstance(a, argparse._SubParsersAction))


def commands() -> Iterator[str]:
    """List the subcommands."""
    for action in _subparsers()._choices_actions:
        yield _entry(f"[`{action.dest}`](#kcm-lite-{action.dest})", _prose(action.help or ""))


def command(name: str) -> Iterator[str]:
    """Describe a subcommand and its arguments."""
    parser = _subparsers().choices[name]
    yield _prose(parser.description or "")
    for group in parser._action_groups:
        if group not in (parser._positionals, parser._optionals):
            title = group.title or ""
            yield f"### {title[:1].upper()}{title[1:]}"
        if group.description:
            yield _prose(group.description)
        for action in group._group_actions:
            if action.dest != "help":
                term = f"{', '.join(action.option_strings)} {action.metavar or ''}".strip()
                yield _entry(f"`{term}`", _prose((action.help or "") % vars(action)))


def own_manager_flags() -> Iterator[str]:
    """List the flags that kcm-lite adds to those of kube-controller-manager."""
    for flag, text in own_flag_help().items():
        yield _entry(f"`{flag}`", _prose(text))


def manager_flags() -> Iterator[str]:
    """List the kube-controller-manager flags, grouped as in the help."""
    lines = answer(["--help"], now=START, columns=sys.maxsize).lines
    for title, flag, text in re.findall(r"^(\S.*):$|^ +(-.*)\n +(.*)", "\n".join(lines), re.M):
        yield f"#### {title}" if title else _entry(f"`{flag}`", _prose(text))


def json_example(path: str) -> Iterator[str]:
    """Show a real JSON report without its two long lists."""
    run = simulate(read_input(Options((path,))))
    report = {k: v for k, v in as_json(run).items() if k not in ("timeline", "objects")}
    run.cluster.close()
    yield f"```json\n{json.dumps(report, indent=2)}\n```"


# ---- scenarios


@cache
def _sections() -> dict[str, Section]:
    return scenario_format.sections(scenario_format.descriptions())


def _anchor(name: str) -> str:
    return f"scenario-{name.lower().replace('.', '-')}"


def _key(key: Key) -> str:
    facts = f"Type: {key.type.label}."
    if key.required:
        facts += " **Required.**"
    elif key.default is not None:
        facts += f" Default: `{json.dumps(key.default).removesuffix('.0')}`."
    return _entry(f"`{key.name}`", f"{key.description}\\\n  {facts}")


def shared_keys(group: str) -> Iterator[str]:
    """List a group of keys that several actions or faults have."""
    keys = {k.name: k for s in _sections().values() for k in s.keys if k.group == group}
    yield from map(_key, keys.values())


def section(name: str) -> Iterator[str]:
    """Describe one mapping of the scenario format."""
    found = _sections()[name]
    yield found.description
    shared = [f"[`{k.name}`](#{_anchor(k.group)})" for k in found.keys if k.group != name]
    if shared:
        yield f"Common keys: {', '.join(shared)}."
    yield from (_key(key) for key in found.keys if key.group == name)
    if name == "fault.callError":
        yield "The errors are:"
        yield "\n".join(f"- `{error}`: {_prose(text)}" for error, text in ERRORS.items())
    for example in filter(None, found.example.split("---\n")):
        yield f"```yaml\n{example}```"


def index(kind: str) -> Iterator[str]:
    """Link to every action or every fault."""
    names = scenario_format.variants_of(_sections(), kind)
    yield ", ".join(f"[`{name}`](#{_anchor(f'{kind}.{name}')})" for name in names)


def variants(kind: str) -> Iterator[str]:
    """Describe every action or every fault."""
    for name in scenario_format.variants_of(_sections(), kind):
        yield f"({_anchor(f'{kind}.{name}')})=\n### {name}"
        yield from section(f"{kind}.{name}")


def controller_names() -> Iterator[str]:
    """List the controllers and their user agents."""
    yield "\n".join(
        f"- `{name}`" + ("" if agent == name else f" (user agent `{agent}`)")
        for name, agent in sorted(controller_agents().items())
    )


# ---- pytest


def _rst(text: str) -> str:
    return f"```{{eval-rst}}\n.. default-role:: literal\n\n{text}\n```"


def plugin_overview() -> Iterator[str]:
    """Show the plugin's docstring, which describes the fixtures."""
    yield _rst(inspect.getdoc(plugin) or "")


def markers() -> Iterator[str]:
    """List the markers as ``pytest --markers`` does."""
    for marker in plugin.MARKERS:
        signature, _, text = marker.partition(": ")
        yield _entry(f"`{signature}`", _prose(text))


def cluster_arguments() -> Iterator[str]:
    """List the arguments of `Cluster`."""
    block = (inspect.getdoc(Cluster) or "").partition("Args:\n")[2].partition("\n\n")[0]
    texts = dict(re.findall(r"^    (\w+): (.*(?:\n {8}.*)*)", block, re.M))
    for name, parameter in inspect.signature(Cluster).parameters.items():
        if name.startswith("_"):
            continue
        simple = isinstance(parameter.default, int | float | str)
        default = f" Default: `{parameter.default!r}`." if simple else ""
        yield _entry(f"`{name}`", _prose(texts[name]) + default)


def python_object(path: str) -> Iterator[str]:
    """Describe a function or class. Autodoc would redirect the source pages' links to this page."""
    target = pkgutil.resolve_name(path)
    parameters = inspect.signature(target).parameters.values()
    signature = inspect.Signature([p.replace(annotation=p.empty) for p in parameters])
    config: Any = napoleon.Config(napoleon_use_ivar=True)
    body = textwrap.indent(str(GoogleDocstring(inspect.getdoc(target) or "", config)), "   ")
    kind = "class" if inspect.isclass(target) else "function"
    yield _rst(f".. py:{kind}:: {target.__name__}{signature}\n   :no-index:\n\n{body}")


def assertion_functions() -> Iterator[str]:
    """Describe the ``assert_*`` functions."""
    for name in vars(assertions):
        if name.startswith("assert_"):
            yield f"### {name}"
            yield from python_object(f"{assertions.__name__}.{name}")


# ---- the reader's project


def operator_toolkit() -> Iterator[str]:
    """Return the project's reference without its title."""
    text = (project.TEMPLATE / "TOOLKIT.md.txt").read_text(encoding="utf-8").partition("\n\n")[2]
    for placeholder, argument in ("<operator>", "name"), ("<namespace>", "namespace"):
        text = text.replace(placeholder, DEFAULTS[argument])
    yield text


# ---- Sphinx

GENERATORS: dict[str, Callable[..., Iterator[str]]] = {
    "commands": commands,
    "command": command,
    "own-manager-flags": own_manager_flags,
    "manager-flags": manager_flags,
    "json-example": json_example,
    "shared-keys": shared_keys,
    "section": section,
    "index": index,
    "variants": variants,
    "controller-names": controller_names,
    "plugin-overview": plugin_overview,
    "markers": markers,
    "cluster-arguments": cluster_arguments,
    "python-object": python_object,
    "assertion-functions": assertion_functions,
    "operator-toolkit": operator_toolkit,
    "go-names": go_names.tables,
    "small-manager": small_manager.sections,
}


def expand(markdown: str) -> str:
    """Replace every marker in a page with the Markdown that it generates."""

    def generate(marker: re.Match[str]) -> str:
        name, *arguments = marker[1].split()
        return "\n\n".join(GENERATORS[name](*arguments))

    return MARKER.sub(generate, markdown)


def _expand_page(app: Sphinx, docname: str, source: list[str]) -> None:
    if MARKER.search(source[0]):
        source[0] = expand(source[0])
        # A change to the package already rebuilds every page.
        generators = __file__, scenario_format.__file__, small_manager.__file__
        for path in (*generators, scenario_format.DESCRIPTIONS):
            app.env.note_dependency(str(path))


def _publish_schema(app: Sphinx, config: Config) -> None:
    config.html_extra_path = [*config.html_extra_path, str(scenario_format.SCHEMA_FILE)]


def setup(app: Sphinx) -> None:
    """Register the event handlers."""
    app.connect("source-read", _expand_page)
    # Before napoleon, which would turn a line such as "Args:" into markup.
    app.connect("autodoc-process-docstring", small_manager.escape_docstring, priority=400)
    app.connect("config-inited", _publish_schema)
