"""Evaluate the validation rules of a schema for a custom resource."""

from collections.abc import Iterator, Mapping
from functools import cache, cached_property
from typing import Any

from kcm_lite.api.custom.cel import unavailable_warning
from kcm_lite.api.custom.cel.compiler import CompileError
from kcm_lite.api.custom.cel.program import EvaluationError, Program
from kcm_lite.api.custom.cel.values import Unsupported, in_order_of, to_cel
from kcm_lite.api.custom.tree import (
    NO_PATH,
    VALIDATIONS,
    Previous,
    Schema,
    children,
    declared,
    join,
    resolve,
)
from kcm_lite.api.errors import Cause
from kcm_lite.api.golang import quote
from kcm_lite.api.kinds.notices import skip, warn
from kcm_lite.api.validation.field import duplicate, forbidden, invalid, omitted, required, text_of

_MAX_MESSAGE_BYTES = 5 << 10


class Rule:
    """An item of ``x-kubernetes-validations``. Its expressions are compiled on first use."""

    def __init__(self, fields: Mapping[str, Any], schema: Schema) -> None:
        self.fields, self.schema = fields, schema
        self.optional_old_self = bool(fields.get("optionalOldSelf"))
        self.name = (fields.get("message") or fields.get("rule") or "").strip()

    def compile(self, key: str) -> Program:
        """Compile ``rule`` or ``messageExpression``."""
        return Program(self.fields[key], self.schema, optional_old_self=self.optional_old_self)

    @cached_property
    def program(self) -> Program:
        """The compiled rule."""
        return self.compile("rule")

    def failure(self, value: Any, path: str, variables: Mapping[str, Any]) -> Cause:
        """Return the error for a value that breaks the rule."""
        if field_path := self.fields.get("fieldPath"):
            path = join(path, resolve(field_path, self.schema)[0])
        path, detail = path or NO_PATH, self._message(value, variables)
        composite = self.schema.get("type") in ("object", "array")
        match self.fields.get("reason"):
            case "FieldValueForbidden":
                return forbidden(path, detail)
            case "FieldValueRequired":
                return required(path, detail)
            case "FieldValueDuplicate" if composite:
                return Cause(reason="FieldValueDuplicate", message="Duplicate value", field=path)
            case "FieldValueDuplicate":
                return duplicate(path, value)
        return omitted(path, detail) if composite else invalid(path, value, detail)

    def _message(self, value: Any, variables: Mapping[str, Any]) -> str:
        fallback = self.name if self.fields.get("message") else f"failed rule: {self.name}"
        if not self.fields.get("messageExpression"):
            return fallback
        try:
            program = self.compile("messageExpression")
            program.check_cost([value])
            text = program.evaluate(variables)
        except CompileError, EvaluationError, Unsupported:
            return fallback
        text = text.strip() if isinstance(text, str) else ""
        usable = "\n" not in text and 0 < len(text.encode()) <= _MAX_MESSAGE_BYTES
        return text if usable else fallback


class Validator:
    """The rules of a schema and of the schemas in it."""

    def __init__(self, schema: Schema) -> None:
        self.schema = schema
        self.rules = [Rule(fields, schema) for fields in schema.get(VALIDATIONS) or ()]
        below = (Validator(inner) for inner, _ in declared(schema, ""))
        self.below: dict[int, Validator] = {
            id(one.schema): one for one in below if one.rules or one.below
        }

    def validate(
        self, value: Any, old: Previous | None, path: str = "", *, unchanged: bool = False
    ) -> Iterator[Cause]:
        """Yield an error for each rule that a value breaks.

        Args:
            old: The value's counterpart in the stored object, if it has one.
            unchanged: Whether the value has no counterpart, but is part of one that is unchanged.
        """
        if value is None:
            return
        if self.rules:
            yield from self._evaluate(value, old, path, unchanged=unchanged)
        for key, child, schema, where in children(value, self.schema, path):
            if (inner := self.below.get(id(schema))) is not None:
                before = old and old.child(key, child)
                same = unchanged if old is None else before is None and old.equals(value)
                yield from inner.validate(child, before, where, unchanged=same)

    def _evaluate(
        self, value: Any, old: Previous | None, path: str, *, unchanged: bool
    ) -> Iterator[Cause]:
        if warning := unavailable_warning():
            skip(warning)
            return
        current = cache(lambda: to_cel(value, self.schema))
        stored = [] if old is None or old.value is None else [old.value]
        for rule in self.rules:
            try:
                if not (stored or rule.optional_old_self) and rule.program.uses_old_self:
                    continue
                rule.program.check_cost([value, *stored])
                variables = {"self": current()}
                if rule.program.uses_old_self or rule.fields.get("messageExpression"):
                    values = [
                        to_cel(in_order_of(value, one, self.schema), self.schema) for one in stored
                    ]
                    variables["oldSelf"] = (
                        values if rule.optional_old_self else next(iter(values), None)
                    )
                if rule.program.evaluate(variables) is True:
                    continue
            except Unsupported as error:
                source = quote(rule.fields["rule"])
                skip(f"kcm-lite skipped the CEL rule {source}, which it cannot evaluate: {error}")
            except EvaluationError as error:
                kind = self.schema.get("type") or ""
                yield invalid(path or NO_PATH, kind, _explain(str(error), rule.name))
            else:
                cause = rule.failure(value, path, variables)
                ratcheted = unchanged if old is None else old.equals(value)
                if ratcheted and not rule.program.uses_old_self:
                    warn(text_of(cause))
                else:
                    yield cause


def _explain(error: str, rule: str) -> str:
    if error != "no such overload":
        return f"{error} evaluating rule: {rule}"
    problem = "call arguments did not match a supported operator, function or macro signature"
    return f"'{error}': {problem} for rule: {rule}"
