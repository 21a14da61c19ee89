"""Describe the lines of a tree for ``tree.js``.

Thousands of calls share about a hundred functions and paths, so a line refers to those by index. A
path lists the Python functions of a call, each with the lines that did not run. A call's
sites say which of those lines led to each of its children.
"""

from functools import cache
from types import CodeType
from typing import Any

from kcm_lite.notebook.calls import names, tree
from kcm_lite.notebook.calls.call import Call
from kcm_lite.notebook.calls.sources import Source

type Listing = tuple[int, tuple[int, ...]]
type ChildSite = tuple[int, int, int]
"""The indexes of a child's function, of a listing in its caller's path, and of a line in that."""


def describe(lines: list[tree.Line]) -> dict[str, Any]:
    """Return the lines, and the tables to which they refer."""
    functions: dict[tuple[names.GoFunction, CodeType], tuple[int, Call]] = {}
    sources: dict[Source, int] = {}
    paths: dict[tuple[Listing, ...], int] = {}
    sites: dict[tuple[ChildSite, ...], int] = {}
    source_of = cache(Source)

    @cache
    def listing(code: CodeType, reported: frozenset[int]) -> Listing:
        source = source_of(code)
        return sources.setdefault(source, len(sources)), source.skipped(reported)

    def function_of(call: Call) -> int:
        index, _ = functions.setdefault((call.function, call.code), (len(functions), call))
        return index

    def sites_of(call: Call) -> int:
        found = []
        for child in call.children:
            if child.site:
                code, number = child.site
                position = list(call.lines).index(code)
                found.append((function_of(child), position, number - code.co_firstlineno))
        return sites.setdefault(tuple(dict.fromkeys(found)), len(sites))

    def describe_line(line: tree.Line) -> dict[str, Any]:
        call = line.calls[0]
        function = function_of(call)
        path = tuple(listing(code, frozenset(ran)) for code, ran in call.lines.items())
        optional = {
            "arguments": line.arguments,
            "result": line.result,
            "requests": line.requests(with_children=False),
            "allRequests": line.requests(with_children=True),
            "times": tree.times(len(line.calls)),
            "batch": call.batch,
            "partial": call.resumed or not call.finished,
            "unfolded": line.unfolded,
            "children": [describe_line(child) for child in line.children],
        }
        return {
            "function": function,
            "path": paths.setdefault(path, len(paths)),
            "sites": sites_of(call),
            "time": round(call.time, 3),
            **{key: value for key, value in optional.items() if value},
        }

    return {
        "lines": [describe_line(line) for line in lines],
        "functions": [_function(call) for _, call in functions.values()],
        "sources": [source.text for source in sources],
        "starts": [(source.first_line, source.first_statement) for source in sources],
        "sites": list(sites),
        "paths": list(paths),
        "upstream": {
            "release": names.RELEASE,
            "files": names.RAW_SOURCE,
            "license": f"{names.SOURCE}LICENSE",
        },
    }


def _function(call: Call) -> dict[str, Any]:
    function = call.function
    return {
        "name": function.name,
        "fullName": function.full_name,
        "keywords": function.keywords,
        "note": function.note.replace("`", ""),
        "subject": function.subject,
        "file": function.file,
        "url": function.url,
        "python": call.code.co_qualname,
        "module": call.module,
    }
