"""Load YAML and JSON manifests, and serialize objects as YAML.

Parsing follows ``kubectl apply`` (see `yamlreader`), except that duplicate keys are
rejected. Errors include the file name, document number and line number.
"""

import json
import re
import sys
from collections.abc import Iterator, Mapping
from functools import cache
from io import IOBase
from pathlib import Path
from typing import IO, Any, ClassVar, NamedTuple, TextIO

from kcm_lite.api.codec.documents import Document, Node, Part, parts
from kcm_lite.api.codec.redaction import REDACTED, contains_secret
from kcm_lite.api.codec.serial import encode, to_wire
from kcm_lite.api.codec.spaces import blame_spaces, check_indentation
from kcm_lite.api.codec.strictjson import MAX_REQUEST_BYTES, sanitize
from kcm_lite.api.codec.yamlreader import LARGEST as LARGEST
from kcm_lite.api.codec.yamlreader import TAG, RepeatedKey, Unreadable, read_value
from kcm_lite.api.codec.yamlreader import TOO_DEEP as TOO_DEEP
from kcm_lite.api.codec.yamlscalars import means_itself
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import Object

__all__ = ["Document", "ManifestError", "NoMap", "dump", "load_documents", "read_path", "read_text"]

SUFFIXES = (".yaml", ".yml", ".json")


class ManifestError(ValueError):
    """A manifest cannot be loaded. The message starts with the error's location."""


class NoMap(ManifestError):
    """A document is valid YAML or JSON, but neither is a map nor lists Kubernetes objects."""


# --- reading ------------------------------------------------------------------------------------


def read_path(path: str, stdin: TextIO | None = None) -> list[Document]:
    """Load manifests from a file, a directory (recursively), or standard input (``-``).

    Raises:
        ManifestError: The path is missing or unreadable, or does not contain valid manifests.
    """
    if path == "-" or not Path(path).is_dir():
        return load_documents(read_text(path, stdin), path)
    files = files_below(Path(path))
    if not files:
        raise ManifestError(f"{path}: no file named *{', *'.join(SUFFIXES)} in this directory")
    return [d for file in files for d in load_documents(read_text(str(file)), str(file))]


def files_below(directory: Path) -> list[Path]:
    """List a directory's manifest files in name order, followed by those in subdirectories."""
    inside = sorted(directory.iterdir())
    files = [f for f in inside if f.suffix in SUFFIXES and f.is_file()]
    folders = [f for f in inside if f.is_dir() and not f.name.startswith(".")]
    return files + [file for folder in folders for file in files_below(folder)]


def read_text(path: str, stdin: TextIO | None = None) -> str:
    """Read a text file, or standard input if the path is ``-``.

    Raises:
        ManifestError: The file is unreadable or is not text.
    """
    try:
        if path != "-":
            return text_of(Path(path).read_bytes(), path)
        stream: Any = stdin or sys.stdin
        if stream is None:  # the caller closed it
            return ""
        return text_of(getattr(stream, "buffer", stream).read(), path)
    except OSError as error:
        raise ManifestError(f"{path}: {error.strerror}") from None


def text_of(content: str | bytes, source: str) -> str:
    """Decode a file as UTF-8, or as the UTF-16 that Windows PowerShell writes.

    Raises:
        ManifestError: The file is binary, or has another encoding.
    """
    if isinstance(content, str):
        return content
    try:
        return content.decode(json.detect_encoding(content))
    except UnicodeDecodeError as error:
        data, at = error.object, error.start
        line = data.count(b"\n", 0, at) + 1
        raise ManifestError(
            f"{source}: not {error.encoding.upper()} text: line {line} has the byte "
            f"0x{data[at]:02X} (byte {at}); save the file as UTF-8"
        ) from None


class _Value(NamedTuple):
    """A parsed document, its first line within its part, and each map's line keyed by ``id``."""

    raw: Any
    line: int
    lines: Mapping[int, int]


def load_documents(
    text: str | bytes | IO[Any] | IOBase,
    source: str = "file",
    *,
    strays: list[NoMap] | None = None,
    _repeats: list[str] | None = None,
) -> list[Document]:
    """Parse all documents, skipping empty ones and expanding List objects into their items.

    Args:
        text: The contents of a file, or an open file.
        source: The file's name.
        strays: If provided, each `NoMap` error is added here instead of being raised.
        _repeats: If provided, a duplicate key takes its last value, and a message is added here.

    Raises:
        ManifestError: A document is invalid YAML, has a duplicate key, or is not a map.
    """
    try:
        text = text_of(text if isinstance(text, str | bytes) else text.read(), source)
    except UnicodeDecodeError as error:
        remedy = 'open the file with the mode "rb"'
        raise ManifestError(f"{source}: not {error.encoding.upper()} text; {remedy}") from None
    if "\n" not in text:  # lines end as in classic Mac OS
        text = text.replace("\r", "\n")
    if not text.endswith("\n"):  # as kubectl does; it changes the value of a final block scalar
        text += "\n"
    documents: list[Document] = []
    index = 0
    for part in parts(text):
        index += part.separator is not None or not part.empty
        repeats: dict[str, None] | None = None if _repeats is None else {}
        try:
            for number, value in enumerate(_values(part, repeats)):
                index += number > 0
                if not isinstance(value.raw, Mapping) and not _lists_objects(value.raw):
                    where = f"{source}: document {index}, line {part.line_in_file(value.line)}"
                    stray = NoMap(f"{where}: expected a map, got {type(value.raw).__name__}")
                    if strays is None:
                        raise stray
                    strays.append(stray)
                    continue
                raw = _as_map(value.raw, value.line)
                document = Document(source, index, part.line_in_file(value.line), raw, Node(part))
                documents += _flatten(document, Node(part), value)
        except Unreadable as error:
            # An unindented "-----BEGIN" starts a new part in the middle of a Secret.
            secret = contains_secret(text if _bad_separator(part) else str(part))
            error = explained(str(part), error, secret=secret)
            if isinstance(error, RepeatedKey):
                error = RepeatedKey(error.key, part.line_in_file(error.first_line), error.line)
            problem = _without_values(error, str(part)) if secret else error
            where = f"{source}: document {index}, line {part.line_in_file(error.line)}"
            raise ManifestError(f"{where}: {problem}") from None
        if _repeats is not None and repeats:
            _repeats += (f"{source}: document {index}, {_repeat(r, part)}" for r in repeats)
    return documents


def _repeat(message: str, part: Part) -> str:
    """Reword Go's message about a repeated key. A Secret's key may be the rest of a value."""
    line, _, key = message.removeprefix("line ").removesuffix(" already set in map").partition(": ")
    subject = "a key" if contains_secret(str(part)) else key
    return f"line {part.line_in_file(int(line))}: {subject} occurs twice; the last value counts"


def _lists_objects(raw: Any) -> bool:
    items = raw if isinstance(raw, list) else ()
    return any(isinstance(item, Mapping) and {"apiVersion", "kind"} <= {*item} for item in items)


def _bad_separator(part: Part) -> bool:
    return bool(part.separator and not part.separator.startswith("#"))


_QUOTED = re.compile(
    r"""(?P<safe>(as[ ]in|key|follow)[ ]"(\\.|[^"\\])*")|"(\\.|[^"\\])*"
    |((?<=found[ ])|(?<=character[ ])|(?<=handle[ ]))'.+?'|(?<=number[ ])[-\d]\S*""",
    re.VERBOSE,
)
"""The input that an error message quotes, except for keys and the examples in hints."""


def _without_values(error: Unreadable, text: str) -> str:
    """Return the message of an error in a Secret, with the name of the field but not its value."""
    problem = _QUOTED.sub(lambda found: found["safe"] or REDACTED, str(error))
    line = "".join(text.split("\n")[error.line - 1 : error.line])
    field = re.match(r" +([-\w.]+): ", line)
    if REDACTED not in problem or not field:
        return problem
    return f"{field[1]}: {problem}; if this is the value, put it in quotes"


def _values(part: Part, repeats: dict[str, None] | None) -> list[_Value]:
    """Parse a part of a file, which contains one YAML document or one or more JSON documents."""
    if _bad_separator(part):
        found = quote(part.separator or "")
        raise Unreadable(f'only a comment can follow "---", found {found}', 1)
    if part.empty:
        return []
    if part.begins("{") and (values := _load_json(part)):
        return values
    if part.begins("%"):
        raise Unreadable(
            "kubectl does not support directives such as %YAML; remove the line", part.first
        )
    if len(part) > LARGEST:
        limit = f"{LARGEST:,} ({LARGEST >> 20} MB)"
        problem = f"the document has {len(part):,} characters, but the limit is {limit}"
        raise Unreadable(f'{problem}; separate its objects with "---" lines', part.first)
    lines: dict[int, int] = {}
    try:
        raw = read_value(str(part), lines, None, repeats)
    except Unreadable as error:
        raise blame_spaces(str(part), error) from None
    check_indentation(part)
    return [] if raw is None else [_Value(raw, part.first, lines)]


def _load_json(part: Part) -> list[_Value]:
    """Parse one or more JSON documents. Return an empty list if the text is not JSON."""
    decoder = json.JSONDecoder(object_pairs_hook=_unique, parse_constant=_reject_constant)
    text, at, values = str(part), 0, []
    while match := re.compile(r"[\s\ufeff]*(\S)").match(text, at):
        start = match.start(1)
        try:
            raw, at = decoder.raw_decode(text, start)
        except ValueError, RecursionError:
            return []  # fall back to the YAML parser, which reports line numbers
        line = text.count("\n", 0, start) + 1
        try:
            values.append(_Value(sanitize(raw), line, {}))
        except ValueError as error:
            raise Unreadable(str(error), line) from None
    return values


def _unique(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    out = dict(pairs)
    if len(out) != len(pairs):
        raise ValueError("duplicate key")
    return out


def _reject_constant(word: str) -> float:
    raise ValueError(f"{word} is not JSON")


def _as_map(raw: Any, line: int) -> Mapping[str, Any]:
    if isinstance(raw, Mapping):
        return raw
    raise Unreadable(f"expected a map, got {type(raw).__name__}", line)


def list_items(raw: Mapping[str, Any]) -> tuple[list[Any], dict[str, Any]] | None:
    """Return the items of a list kind (``List``, ``PodList``), and the fields that they inherit."""
    kind, items = raw.get("kind"), raw.get("items", [] if raw.get("kind") == "List" else ())
    items = [] if items is None else items  # an empty list is sometimes serialized as null
    if not (isinstance(kind, str) and kind.endswith("List") and isinstance(items, list)):
        return None
    if kind == "List":
        return items, {}
    return items, {"apiVersion": raw.get("apiVersion"), "kind": kind.removesuffix("List")}


def _flatten(document: Document, node: Node, value: _Value) -> Iterator[Document]:
    """Yield the items of a list kind, or the document itself."""
    if (listed := list_items(document.raw)) is None:
        if node.part.may_exceed(MAX_REQUEST_BYTES):
            _check_size(document.raw, value.line, value.lines)
        yield document
        return
    items, inherited = listed
    for i, item in enumerate(items):
        line = value.lines.get(id(item), value.line)
        if not isinstance(item, Mapping):
            line += document.line_of(f"items[{i}]") - document.line
        full = {**inherited, **_as_map(item, line)}
        inner = Node(node.part, (*node.path, "items", i))
        position = document.source, document.index, node.part.line_in_file(line)
        yield from _flatten(Document(*position, full, inner), inner, value._replace(line=line))


def _check_size(raw: Any, line: int, lines: Mapping[int, int]) -> None:
    """Limit the size of an object, or of each object in another document, such as a scenario."""
    if isinstance(raw, dict) and "kind" in raw:
        size = len(json.dumps(raw, separators=(",", ":"), ensure_ascii=False).encode())
        if size > MAX_REQUEST_BYTES:
            limit = f"the API server's limit is {MAX_REQUEST_BYTES:,}"
            raise Unreadable(f"the object is {size:,} bytes; {limit}", line)
    elif isinstance(raw, dict | list):
        for item in raw.values() if isinstance(raw, dict) else raw:
            _check_size(item, lines.get(id(item), line), lines)


# --- writing ------------------------------------------------------------------------------------


_RARE_BREAK = re.compile("[\x85\u2028\u2029]")  # line breaks in YAML 1.1


@cache
def _dumper_class() -> Any:
    import yaml

    base: Any = yaml.SafeDumper

    class Dumper(base):  # type: ignore[misc]
        """Quotes any string that Kubernetes would otherwise parse as another type."""

        yaml_implicit_resolvers: ClassVar[dict[Any, Any]] = {}

        def ignore_aliases(self, data: Any) -> bool:
            return True

    def represent_text(dumper: Any, text: str) -> Any:
        style = "|" if "\n" in text else None if means_itself(text) else "'"
        if _RARE_BREAK.search(text):
            style = '"'
        return dumper.represent_scalar(TAG + "str", text, style=style)

    Dumper.add_representer(str, represent_text)
    for tag, pattern, first in (
        ("bool", "true|false", "tf"),
        ("null", "null", "n"),
        ("int", "-?[0-9]+", "-0123456789"),
        ("float", r"-?[0-9]+\.[0-9]+(?:e[-+][0-9]+)?", "-0123456789"),
    ):
        Dumper.add_implicit_resolver(TAG + tag, re.compile(f"(?:{pattern})$"), list(first))
    return Dumper


def dump(*objects: Object | Mapping[str, Any]) -> str:
    """Serialize API objects or raw manifests as YAML, with one document per object."""
    import yaml

    raws = [encode(o) if isinstance(o, Object) else to_wire(o) for o in objects]
    text: str = yaml.dump_all(
        raws,
        Dumper=_dumper_class(),
        default_flow_style=False,
        allow_unicode=True,
        sort_keys=False,
        width=10_000,
    )
    return text


def dump_as(subclass: type, plain: type) -> None:
    """Let a user's own calls of PyYAML write a subclass as a plain type, such as ``dict``."""
    import yaml

    # PyYAML looks up the exact type of a value, and each dumper can have its own table.
    pending = [yaml.representer.SafeRepresenter]
    while pending:
        each = pending.pop()
        pending += each.__subclasses__()
        if "yaml_representers" in vars(each):
            each.add_representer(subclass, lambda dumper, data: dumper.represent_data(plain(data)))


# --- errors caused by unrendered templates -------------------------------------------------------


RENDER = 'render it first, as in "helm template CHART | kcm-lite simulate -"'
"""The advice to show for an unrendered template."""

TRIES = 10
"""The maximum number of template expressions before an error to test as its cause."""

_TEMPLATE = re.compile(r"\{\{[^\n]*?\}\}|\{%[^\n]*?%\}|\{\{[^\n]*")


def explained(text: str, error: Unreadable, *, secret: bool = False) -> Unreadable:
    """If a template expression caused a parse error, return an error that points to it.

    Ordinary strings can also contain ``{{``, so an expression is reported only if removing it lets
    the parser get further.
    """
    end = re.compile(f"(?:[^\n]*\n){{{error.line - 1}}}[^\n]*").match(text)
    found = [*_TEMPLATE.finditer(text, 0, end.end() if end else len(text))]
    for template in reversed(found[-TRIES:]):
        before, after = text[: template.start()], text[template.end() :]
        alone = not before.rpartition("\n")[2].strip() and not after.partition("\n")[0].strip()
        try:
            read_value(f"{before}{'' if alone else 'x'}{after}", {})
        except Unreadable as later:
            if later.line <= error.line and str(later) == str(error):
                continue
        line = text.count("\n", 0, template.start()) + 1
        return Unreadable(f"{REDACTED if secret else template[0]} is a template: {RENDER}", line)
    return error
