"""The API reference, which shows only the documented names."""

import inspect
import re
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
from typing import Any

import msgspec
from docutils import nodes
from docutils.statemachine import StringList
from sphinx.ext.autodoc import ClassDocumenter
from sphinx.pycode import ModuleAnalyzer
from sphinx.util.docutils import SphinxDirective
from sphinx.util.nodes import nested_parse_with_titles


def documented_names(argument: str) -> tuple[str, list[str]]:
    """Return the module and the names that the argument of a ``public-api`` directive selects."""
    module, *names = argument.split()
    return module, names or import_module(module).__all__


class PublicApi(SphinxDirective):
    """``.. public-api:: MODULE [NAME ...]`` documents some names, by default ``__all__``.

    A comment directly above an import in a subpackage's ``__init__.pyi`` becomes a heading.
    """

    required_arguments = 1
    final_argument_whitespace = True

    def run(self) -> list[nodes.Node]:
        """Write the entries as reStructuredText and parse them."""
        module, names = documented_names(self.arguments[0])
        stub = Path(inspect.getfile(import_module(module))).with_suffix(".pyi")
        text = stub.read_text(encoding="utf-8") if stub.exists() else ""
        found = re.findall(r"(?:# (.+)\n)?from (\S+) import \(?\s*(\w+)", text)
        exports = {name: (heading, source) for heading, source, name in found}
        lines = [f".. py:module:: {module}", ""]
        for name in names:
            heading, source = exports.get(name, ("", module))
            # autodoc itself would notice only changes to the module that exports the name.
            self.env.note_dependency(inspect.getfile(import_module(source)))
            if heading:
                lines += [heading, "-" * len(heading), ""]
            lines += [*entry(source, name, names), ""]
        if exports:
            self.env.note_dependency(str(stub))
        parent = nodes.section()
        parent.document = self.state.document
        content = StringList(lines, source=f"module {module}")
        nested_parse_with_titles(self.state, content, parent, self.content_offset)
        return list(parent.children)


def entry(source: str, name: str, documented: list[str]) -> Iterator[str]:
    """Yield the directive for a name that is defined in the module ``source``."""
    value = getattr(import_module(source), name)
    if isinstance(value, type):
        is_struct = StructDocumenter.can_document_member(value, name, False, None)
        # The book builds a class in steps, as base classes that have no entry of their own.
        skipped = [
            base.__name__
            for parent in value.__mro__[1:]
            if parent.__name__ in documented or not parent.__module__.startswith("kcm_lite")
            for base in parent.__mro__
        ]
        yield f".. auto{'struct' if is_struct else 'class'}:: {name}"
        yield "   :members:"
        yield f"   :inherited-members: {', '.join(skipped)}"
        if value.__bases__[0].__name__ in documented:
            yield "   :show-inheritance:"
    elif inspect.isroutine(inspect.unwrap(value)):
        yield f".. autofunction:: {name}"
    else:
        # autodata would look for the docstring in the module that exports the constant.
        docstring = ModuleAnalyzer.for_module(source).find_attr_docs()["", name]
        yield from (f".. py:data:: {name}", "", *(f"   {line}" for line in docstring))


class StructDocumenter(ClassDocumenter):
    """Documents a frozen struct, or a named tuple, by its fields and defaults.

    Python's own signature of a struct evaluates its annotations, which may name what only a type
    checker imports; that of a named tuple shows names which several modules have.
    """

    objtype = "struct"
    directivetype = "class"
    priority = ClassDocumenter.priority + 1

    @classmethod
    def can_document_member(cls, member: Any, membername: str, isattr: bool, parent: Any) -> bool:
        """Whether a member is a struct or a named tuple."""
        return isinstance(member, type) and (
            issubclass(member, msgspec.Struct)
            or (issubclass(member, tuple) and hasattr(member, "_fields"))
        )

    def format_signature(self, **kwargs: Any) -> str:
        """Name every field, with its default: ``(name, replicas=None)``."""
        if issubclass(self.object, tuple):
            names, defaults = self.object._fields, tuple(self.object._field_defaults.values())
        else:
            names, defaults = self.object.__struct_fields__, self.object.__struct_defaults__
        required = len(names) - len(defaults)
        shown = [*names[:required], *map(with_default, names[required:], defaults)]
        return f"({', '.join(shown)})"


def with_default(name: str, default: Any) -> str:
    """A field as its definition has it; a default that is made anew each time shows its maker."""
    if default is msgspec.NODEFAULT:
        return name
    factory = getattr(default, "factory", None)
    return f"{name}={factory.__name__}()" if factory else f"{name}={default!r}"


def readable(
    _app: object, _what: str, _name: str, _obj: object, _options: object, args: str | None, to: str
) -> tuple[str | None, str]:
    """Replace ``<factory>`` and the like: Sphinx cannot parse them and shows every type in full."""
    return args and re.sub(r"<(?:[^<>]|<[^<>]*>)*>", "...", args), to
