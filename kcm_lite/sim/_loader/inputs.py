"""Read manifests and scenario files, and combine them with the options into one scenario."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable
from dataclasses import dataclass, replace
from pathlib import Path

from kcm_lite.api.core import Node
from kcm_lite.api.meta import Object
from kcm_lite.api.meta import replace as changed
from kcm_lite.api.yaml import SUFFIXES, Document, NoMap, load_documents, read_path, read_text
from kcm_lite.sim._loader import examples
from kcm_lite.sim._loader.defaultload import assumed_load
from kcm_lite.sim._loader.snapshot import broken_pods, failing_jobs, nodes_of_pods
from kcm_lite.sim._loader.whatif import NO_WHAT_IF, WhatIf, apply_what_if, validate_what_if
from kcm_lite.sim.input.check import BadInput, Problem
from kcm_lite.sim.input.exported import adapted
from kcm_lite.sim.input.foreign import folder_to_render, foreign
from kcm_lite.sim.input.manifests import Inert, read_documents
from kcm_lite.sim.nodes.machines import node_name
from kcm_lite.sim.nodes.shape import NodeShape
from kcm_lite.sim.scenario.parse import (
    DEFAULT,
    Scenario,
    expected_too_late,
    is_scenario,
    parse_scenario,
)


@dataclass(frozen=True)
class Options:
    """The command-line options of ``kcm-lite simulate``.

    Attributes:
        paths: Files, directories, or ``-`` for standard input.
        scenario: A scenario file to run against the manifests.
        until: Seconds to simulate. Defaults to the scenario's duration, or 60.
        questions: The what-if options.
        node_cpu: Allocatable CPUs per node.
        node_memory: Allocatable memory per node.
        node_pods: Maximum number of pods per node.
        node_label: Node label keys, each with values to assign round-robin.
    """

    paths: tuple[str, ...]
    scenario: str | None = None
    until: float | None = None
    seed: int | None = None
    nodes: int | None = None
    release: str | None = None
    qps: float | None = None
    burst: int | None = None
    questions: WhatIf = NO_WHAT_IF
    node_cpu: str | None = None
    node_memory: str | None = None
    node_pods: str | None = None
    node_label: tuple[tuple[str, tuple[str, ...]], ...] = ()


def _resolve_example(path: str) -> str:
    try:
        return examples.resolve(path)
    except ValueError as error:
        raise BadInput([Problem(path, str(error))]) from None


def read_input(options: Options) -> Scenario:
    """Load all input files and combine them with the options into one scenario.

    Raises:
        BadInput: A manifest, scenario or option is invalid.
        OSError: A file cannot be read.
    """
    documents, passed = read_files(tuple(map(_resolve_example, options.paths)))
    scenarios = [d for d in documents if is_scenario(d.raw)]
    if options.scenario is not None:
        for document in read_path(_resolve_example(options.scenario)):
            if "kind" in document.raw:
                raise BadInput(
                    [
                        Problem(
                            "kind",
                            "this file is a manifest, not a scenario; pass it without --scenario",
                        )
                    ],
                    document,
                )
            scenarios.append(document)
    validate_what_if(options.questions, scenario=bool(scenarios))
    if len(scenarios) > 1:
        names = ", ".join(d.where for d in scenarios)
        raise BadInput([Problem("", f"only one scenario can be run at a time, found {names}")])
    plain = [d for d in documents if not is_scenario(d.raw)]
    if scenarios:
        scenario = parse_scenario(scenarios[0], release=options.release)
    elif plain:
        scenario = Scenario("default", qps=DEFAULT[0], burst=DEFAULT[1], source=plain[0].source)
    else:
        raise BadInput([Problem(", ".join(options.paths), "no manifests or scenario found")])
    chosen = {
        name: value
        for name in ("until", "seed", "nodes", "release", "qps", "burst")
        if (value := getattr(options, name)) is not None
    }
    scenario = replace(scenario, **chosen, node=_node_shape(scenario.node, options))
    if late := expected_too_late(scenario.expect, scenario.until):
        raise BadInput(late)
    manifests = read_documents(plain, scenario.namespace, release=scenario.release)
    described: list[Object | Inert] = [obj for obj in manifests if isinstance(obj, Node)]
    named: list[Object | Inert] = []
    if not scenarios and options.nodes is None:
        if not described:
            least, where = scenario.nodes, scenario.namespace
            named += nodes_of_pods(manifests, least=least, namespace=where, shape=scenario.node)
        if described or named:
            scenario = replace(scenario, nodes=0)  # use only the nodes from the manifests
    machines = {obj.metadata.name for obj in (*described, *named) if isinstance(obj, Node)}
    nodes = machines | {node_name(n) for n in range(1, scenario.nodes + 1)}
    objects, lines = adapted([*named, *manifests], nodes)
    if not scenarios:
        ends = options.until is not None
        scenario = apply_what_if(scenario, objects, options.questions, ends=ends)
        broken, told = broken_pods(manifests)
        asked_for = options.questions
        if (asked_for.exit_code, asked_for.fail, asked_for.duration) == (None, None, None):
            ends_badly, more = failing_jobs(manifests)
            broken, told = broken + ends_badly, told + more
        behaviour = scenario.profile
        behaviour = changed(behaviour, overrides=(*behaviour.overrides, *broken))
        scenario = replace(scenario, profile=behaviour)
        lines += told
    loads, assumed = assumed_load((*objects, *scenario.objects), scenario.load)
    return replace(
        scenario,
        objects=(*objects, *scenario.objects),
        load=(*scenario.load, *loads),
        notes=(*passed, *lines, *scenario.notes, *assumed),
        places=tuple((_name(m), d.where) for m, d in zip(manifests, plain, strict=True)),
        live=any(not isinstance(m, Inert) and m.metadata.uid for m in manifests),
    )


def _node_shape(shape: NodeShape, options: Options) -> NodeShape:
    """Override the scenario's node settings with the command-line options."""
    given = {"cpu": options.node_cpu, "memory": options.node_memory, "pods": options.node_pods}
    allocatable = {name: amount for name, amount in given.items() if amount is not None}
    return NodeShape(
        allocatable={**shape.allocatable, **allocatable},
        labels={**shape.labels, **dict(options.node_label)},
        taints=shape.taints,
    )


def _name(obj: Object | Inert) -> str:
    return obj.name if isinstance(obj, Inert) else obj.metadata.name


# ---- files and directories


def read_files(paths: Iterable[str]) -> tuple[list[Document], list[str]]:
    """Read files, directories (recursively) and standard input (``-``).

    Helm charts, kustomizations and Compose files in a directory are skipped. A directory that
    contains no manifests is an error.

    Returns:
        The documents, and a note for each skipped item. Documents are sorted by file name, with a
        directory's files before its subdirectories.

    Raises:
        ManifestError: A file cannot be read.
        BadInput: A file is not a manifest. The message identifies its type and suggests a fix.
    """
    documents: list[Document] = []
    notes: list[str] = []
    for path in paths:
        if path == "-" or not Path(path).is_dir():
            found = load_documents(read_text(path), path)
            texts = [_non_manifest_reason(document) for document in found]
            if found and all(texts):  # a mixed file fails manifest validation later
                raise BadInput([Problem("", texts[0])], found[0])
        else:
            found, passed = _read_directory(Path(path))
            if not found:
                nothing = f"{path}: no file named *{', *'.join(SUFFIXES)} in this directory"
                raise BadInput([Problem("", line) for line in passed or [nothing]])
            notes += [f"skipped {line}" for line in passed]
        documents += found
    return documents, notes


def _read_directory(folder: Path) -> tuple[list[Document], list[str]]:
    """Return the documents below a folder, and a line about every file that is not a manifest."""
    if what := folder_to_render(folder):
        return [], [f"{folder}: {what}"]
    documents: list[Document] = []
    passed: list[str] = []
    inside = sorted(folder.iterdir())
    for file in inside:
        if file.suffix not in SUFFIXES or not file.is_file():
            continue
        if is_report(file):  # without a note, so that a repeated run prints the same
            continue
        try:
            found = load_documents(read_text(str(file)), str(file))
        except NoMap as error:
            passed.append(str(error))
            continue
        texts = [_non_manifest_reason(document) for document in found]
        documents += [d for d, text in zip(found, texts, strict=True) if not text]
        passed += [f"{file}: {text}" for text in dict.fromkeys(texts) if text]
    for inner in inside:
        if inner.is_dir() and not inner.name.startswith("."):
            found, more = _read_directory(inner)
            documents, passed = documents + found, passed + more
    return documents, passed


def _non_manifest_reason(document: Document) -> str:
    return "" if is_scenario(document.raw) else foreign(document.raw, document.source)


_JSON_KEYS = {"scenario", "ok", "verdicts", "timeline", "expect", "objects"}
_HTML_START = b"<!doctype html>"
_HTML_END = re.compile(
    rb'<footer>kcm-lite [^<]*</footer></main>\s*<script type="application/json" id="figures">'
)


def is_report(path: Path) -> bool:
    """Return whether a regular file is one of our reports; False if it cannot be read."""
    try:
        with path.open("rb") as file:
            start = file.read(len(_HTML_START))
            if start == _HTML_START:
                return _HTML_END.search(file.read()) is not None
            return start.startswith(b"{") and json.loads(start + file.read()).keys() >= _JSON_KEYS
    except (OSError, ValueError, RecursionError):
        return False
