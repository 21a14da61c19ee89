"""Parse label selectors and match them against labels.

Specs express a selector as a `LabelSelector` object, while requests use a string such as
``app in (a,b),!gone``. Both convert to a `Selector`, whose ``matches`` function is precompiled for
speed.
See: k8s.io/apimachinery ``pkg/labels`` and ``apis/meta/v1`` (helpers).
"""

import re
from collections import deque
from collections.abc import Callable, Iterable, Mapping

from kcm_lite.api.golang import parse_int, quote
from kcm_lite.api.meta import LabelSelector, Struct
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.validation.content import is_label_value, is_qualified_name
from kcm_lite.api.validation.field import Causes, aggregate, invalid

Labels = Mapping[str, str]

IN, NOT_IN, EXISTS, DOES_NOT_EXIST = "in", "notin", "exists", "!"
EQUALS, DOUBLE_EQUALS, NOT_EQUALS, GREATER_THAN, LESS_THAN = "=", "==", "!=", "gt", "lt"

_OPERATORS = {"In": IN, "NotIn": NOT_IN, "Exists": EXISTS, "DoesNotExist": DOES_NOT_EXIST}
_BINARY = {
    "in": IN,
    "notin": NOT_IN,
    "=": EQUALS,
    "==": DOUBLE_EQUALS,
    "!=": NOT_EQUALS,
    ">": GREATER_THAN,
    "<": LESS_THAN,
}
_SIGNS = {operator: sign for sign, operator in _BINARY.items()}


class SelectorError(ValueError):
    """A selector is invalid. The message matches upstream's."""


class Requirement(Struct, frozen=True, kw_only=True):
    """A requirement on a single label: a key, an operator and values."""

    key: str
    operator: str
    values: tuple[str, ...] = ()

    def __str__(self) -> str:
        """Format the requirement in the syntax that `parse_selector` accepts."""
        if self.operator == EXISTS:
            return self.key
        if self.operator == DOES_NOT_EXIST:
            return "!" + self.key
        values = ",".join(sorted(self.values))
        if self.operator in (IN, NOT_IN):
            return f"{self.key} {self.operator} ({values})"
        return f"{self.key}{_SIGNS[self.operator]}{values}"


class Selector:
    """A set of label requirements that must all be met.

    Attributes:
        requirements: The requirements sorted by key, or None if the selector matches nothing.
        matches: Returns whether a set of labels satisfies every requirement.
    """

    __slots__ = ("matches", "requirements")

    def __init__(self, requirements: tuple[Requirement, ...] | None) -> None:
        self.requirements = requirements
        self.matches: Callable[[Labels], bool] = _matcher(requirements)

    @property
    def empty(self) -> bool:
        """Whether the selector has no requirements and therefore matches everything."""
        return self.requirements == ()

    def __str__(self) -> str:
        return ",".join(map(str, self.requirements or ()))

    def __repr__(self) -> str:
        return f"Selector({'nothing' if self.requirements is None else str(self)!r})"

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Selector) and self.requirements == other.requirements

    def __hash__(self) -> int:
        return hash(str(self))


def _matcher(requirements: tuple[Requirement, ...] | None) -> Callable[[Labels], bool]:
    """Build a selector's match function, with a fast path for equality requirements."""
    if requirements is None:
        return lambda labels: False
    if all(r.operator in (EQUALS, DOUBLE_EQUALS, IN) and len(r.values) == 1 for r in requirements):
        pairs = tuple((r.key, r.values[0]) for r in requirements)
        if len(pairs) == 1:
            ((key, value),) = pairs
            return lambda labels: labels.get(key) == value

        def match_pairs(labels: Labels) -> bool:
            for key, value in pairs:  # noqa: SIM110 - twice as fast as all() over a generator
                if labels.get(key) != value:
                    return False
            return True

        return match_pairs
    tests = tuple(_test(r) for r in requirements)
    return lambda labels: all(test(labels) for test in tests)


def _test(requirement: Requirement) -> Callable[[Labels], bool]:
    key, operator, values = requirement.key, requirement.operator, frozenset(requirement.values)
    if operator in (EQUALS, DOUBLE_EQUALS, IN):
        return lambda labels: labels.get(key) in values
    if operator in (NOT_EQUALS, NOT_IN):
        return lambda labels: labels.get(key) not in values
    if operator == EXISTS:
        return lambda labels: key in labels
    if operator == DOES_NOT_EXIST:
        return lambda labels: key not in labels
    bound = parse_int(requirement.values[0])

    def compare(labels: Labels) -> bool:
        try:
            number = parse_int(labels[key])
        except KeyError, ValueError:  # a missing or non-integer label never matches
            return False
        return number > bound if operator == GREATER_THAN else number < bound

    return compare


NOTHING = Selector(None)


def new_requirement(key: str, operator: str, values: Iterable[str] = ()) -> Requirement:
    """Validate and build a requirement.

    Raises:
        SelectorError: The key, a value or the number of values is invalid. All errors are listed.
    """
    values = tuple(values)
    causes: Causes = []
    if errs := is_qualified_name(key):
        causes.append(invalid("key", key, "; ".join(errs)))
    if operator in (IN, NOT_IN):
        if not values:
            detail = "for 'in', 'notin' operators, values set can't be empty"
            causes.append(invalid("values", None, detail))
    elif operator in (EXISTS, DOES_NOT_EXIST):
        if values:
            detail = "values set must be empty for exists and does not exist"
            causes.append(invalid("values", values, detail))
    elif operator in (GREATER_THAN, LESS_THAN):
        for i, value in enumerate(values):
            try:
                parse_int(value)
            except ValueError:
                detail = "for 'Gt', 'Lt' operators, the value must be an integer"
                causes.append(invalid(f"values[{i}]", value, detail))
    for i, value in enumerate(values):
        if errs := is_label_value(value):
            causes.append(invalid(f"values[{i}][{key}]", value, "; ".join(errs)))
    if causes:
        raise SelectorError(aggregate(causes))
    return Requirement(key=key, operator=operator, values=values)


def _selector(requirements: list[Requirement]) -> Selector:
    return Selector(tuple(sorted(requirements, key=lambda r: r.key)))


@by_identity
def label_selector_as_selector(selector: LabelSelector | None) -> Selector:
    """Compile a LabelSelector. None matches nothing, and an empty selector matches everything.

    Specs are shared, so the result is cached by object identity.

    Raises:
        SelectorError: An operator is unknown, or a label key or value is invalid.
    """
    if selector is None:
        return NOTHING
    requirements = [
        new_requirement(key, EQUALS, (value,))
        for key, value in sorted(selector.match_labels.items())
    ]
    for expression in selector.match_expressions:
        operator = _OPERATORS.get(expression.operator)
        if operator is None:
            name = quote(expression.operator)
            raise SelectorError(f"{name} is not a valid label selector operator")
        requirements.append(new_requirement(expression.key, operator, expression.values))
    return _selector(requirements)


def selector_from_set(labels: Labels) -> Selector:
    """Return an equality selector for the labels, without validating them.

    An empty map matches everything.
    """
    return _selector(
        [Requirement(key=key, operator=EQUALS, values=(value,)) for key, value in labels.items()]
    )


def format_label_selector(selector: LabelSelector | None) -> str:
    """Format a LabelSelector as a string, or as ``<none>`` if it is empty or None."""
    try:
        return str(label_selector_as_selector(selector)) or "<none>"
    except SelectorError:
        return "<error>"


# --- text ---------------------------------------------------------------------------------------

_TOKEN = re.compile(r"==|!=|[=!(),<>]|[^=!(),<> \t\r\n]+")
_SYMBOLS = {"==", "!=", "=", "!", "(", ")", ",", "<", ">", ""}


def parse_selector(text: str) -> Selector:
    """Parse a label selector string, such as ``app=web,tier in (a,b),!gone``.

    Raises:
        SelectorError: The syntax is invalid. As upstream, the message gives the actual and expected
            tokens.
    """
    # An empty token marks the end. There are two, so that one is left after the end is consumed.
    tokens = deque([*_TOKEN.findall(text), "", ""])
    requirements: list[Requirement] = []
    while tokens[0]:
        if tokens[0] in _SYMBOLS and tokens[0] != "!":
            raise SelectorError(f"found '{tokens[0]}', expected: !, identifier, or 'end of string'")
        try:
            requirements.append(_parse_requirement(tokens))
        except SelectorError as error:
            raise SelectorError(f"unable to parse requirement: {error}") from None
        token = tokens.popleft()
        if token not in (",", ""):
            raise SelectorError(f"found '{token}', expected: ',' or 'end of string'")
        if token == "," and tokens[0] in _SYMBOLS and tokens[0] != "!":
            raise SelectorError(f"found '{tokens[0]}', expected: identifier after ','")
    return _selector(requirements)


def _parse_requirement(tokens: deque[str]) -> Requirement:
    negated = tokens[0] == "!"
    if negated:
        tokens.popleft()
    key = _parse_identifier(tokens)
    if errs := is_qualified_name(key):
        raise SelectorError(f"<nil>: Invalid value: {quote(key)}: {'; '.join(errs)}")
    if negated:
        return new_requirement(key, DOES_NOT_EXIST)
    if tokens[0] in (",", ""):
        return new_requirement(key, EXISTS)
    token = tokens.popleft()
    operator = _BINARY.get(token)
    if operator is None:
        expected = "in, notin, =, ==, !=, gt, lt"
        raise SelectorError(f"found '{token}', expected: {expected}")
    if operator in (IN, NOT_IN):
        return new_requirement(key, operator, sorted(_parse_values(tokens)))
    value = "" if tokens[0] in (",", "") else _parse_identifier(tokens)
    return new_requirement(key, operator, [value])


def _parse_identifier(tokens: deque[str]) -> str:
    if tokens[0] in _SYMBOLS:
        raise SelectorError(f"found '{tokens[0]}', expected: identifier")
    return tokens.popleft()


def _parse_values(tokens: deque[str]) -> set[str]:
    """Parse ``(a,b)``. An omitted value is the empty string."""
    if (token := tokens.popleft()) != "(":
        raise SelectorError(f"found '{token}' expected: '('")
    if tokens[0] in _SYMBOLS - {",", ")"}:  # upstream has another message for the first value
        raise SelectorError(f"found '{tokens[0]}', expected: ',', ')' or identifier")
    values = set()
    while token != ")":
        if tokens[0] in _SYMBOLS - {",", ")"}:
            raise SelectorError(f"found '{tokens[0]}', expected: ',', or identifier")
        values.add("" if tokens[0] in (",", ")") else tokens.popleft())
        if (token := tokens.popleft()) not in (",", ")"):
            raise SelectorError(f"found '{token}', expected: ',' or ')'")
    return values


def selector_text(selector: LabelSelector | None) -> str:
    """Return a selector as upstream prints it in events."""
    if selector is None:
        return "nil"
    labels = "".join(f"{k}: {v}," for k, v in sorted(selector.match_labels.items()))
    expressions = "".join(
        f"LabelSelectorRequirement{{Key:{e.key},Operator:{e.operator},"
        f"Values:[{' '.join(e.values)}],}},"
        for e in selector.match_expressions
    )
    return (
        f"&LabelSelector{{MatchLabels:map[string]string{{{labels}}},"
        f"MatchExpressions:[]LabelSelectorRequirement{{{expressions}}},}}"
    )
