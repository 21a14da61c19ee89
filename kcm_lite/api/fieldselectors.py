"""Field selectors, which filter objects by field value, such as ``spec.nodeName=node-1``.

The scheme lists each kind's selectable fields. See: k8s.io/apimachinery ``pkg/fields``.
"""

import re

from kcm_lite.api.errors import BadRequest
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import Object, Struct
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.scheme import resource_of
from kcm_lite.api.selectors import SelectorError


class FieldSelector(Struct, frozen=True, kw_only=True):
    """A field selector, which matches an object only if all of its terms match.

    Each term is a tuple of a field, a boolean and a value. The boolean is True for the ``=``
    operator and False for ``!=``.
    """

    terms: tuple[tuple[str, bool, str], ...] = ()

    def matches(self, obj: Object) -> bool:
        """Return whether the object's fields satisfy every term."""
        return all((_field_value(obj, name) == value) is equal for name, equal, value in self.terms)

    def check(self, kind: type[Object], api_version: str = "") -> None:
        """Check that every field is selectable for this kind, in a version of a custom resource.

        Raises:
            BadRequest: A field is not selectable. The message identifies the first one.
        """
        resource = resource_of(kind)
        resource = resource._versions.get(api_version, resource)
        known = ("metadata.name", *(("metadata.namespace",) if resource.namespaced else ()))
        for name, _, _ in self.terms:
            if name in known or name in resource.fields:
                continue
            if resource.fields:
                raise BadRequest(f"field label not supported: {name}")
            only = '"metadata.name", "metadata.namespace"'
            raise BadRequest(f"{quote(name)} is not a known field selector: only {only}")

    def __str__(self) -> str:
        return ",".join(
            f"{name}{'=' if equal else '!='}" + re.sub(r"([\\,=])", r"\\\1", value)
            for name, equal, value in self.terms
        )


def _field_value(obj: Object, name: str) -> str:
    if name == "source":  # an Event can record its source in either of two fields
        name = "source.component" if value_at(obj, "source.component") else "reportingComponent"
    value = value_at(obj, name)
    if value is None:
        return ""
    return str(value).lower() if isinstance(value, bool) else str(value)


_FIELD_TERM = re.compile(r"(?:\\.|[^,\\])+|\\$", re.DOTALL)
_FIELD_PARTS = re.compile(r"(.*?)(!=|==|=)(.*)", re.DOTALL)


def parse_field_selector(text: str) -> FieldSelector:
    """Parse a field selector, such as ``spec.nodeName=node-1,status.phase!=Failed``.

    Raises:
        SelectorError: A term has no operator, or a value has an invalid escape sequence.
    """
    terms = []
    for part in sorted(_FIELD_TERM.findall(text)):
        match = _FIELD_PARTS.fullmatch(part)
        if match is None:
            raise SelectorError(f"invalid selector: '{text}'; can't understand '{part}'")
        name, operator, raw = match.groups()
        terms.append((name, operator != "!=", _unescape(raw)))
    return FieldSelector(terms=tuple(terms))


def _unescape(raw: str) -> str:
    for escape, char in re.findall(r"(\\.?)|([,=])", raw, re.DOTALL):
        if char:
            problem = f"unescaped character in value: {ord(char)}"
            raise SelectorError(f"invalid field selector: {problem}")
        if escape[1:] not in ("\\", ",", "="):
            raise SelectorError(f"invalid field selector: invalid escape sequence: {escape}")
    return re.sub(r"\\(.)", r"\1", raw)
