"""Convert the values that come out of a pandas table or a NumPy array to Python's own.

Neither library is imported here. A program that has not imported NumPy has none of its values.
"""

import math
import sys
from collections.abc import Callable, Mapping, MutableMapping
from functools import wraps
from inspect import signature
from operator import is_
from types import MappingProxyType
from typing import Any, cast

from msgspec import Struct, structs

_PLAIN = frozenset({str, int, float, bool, type(None)})
_MAPPINGS = (dict, MappingProxyType, MutableMapping)  # another one may record what is read
_CONVERSIONS: dict[str, Callable[[Any], object]] = {  # by the kind of the dtype
    "b": bool,
    "i": int,
    "u": int,
    "U": str,
    # Its digits keep a float32's 0.1 from becoming 0.10000000149.
    "f": lambda value: float(value if isinstance(value, float) else str(value)),
}


def plain[T](value: T) -> T:
    """Replace NumPy's scalars at any depth, and ``pd.NA`` with NaN. Only what changes is copied."""
    if not hasattr(sys.modules.get("numpy"), "generic"):
        return value
    try:
        return cast(T, _converted(value))
    except RecursionError:  # the value contains itself, which its validation reports
        return value


def _converted(value: Any) -> Any:
    if isinstance(value, list | tuple):
        items = [item if type(item) in _PLAIN else _converted(item) for item in value]
        if all(map(is_, items, value)):
            return value
        return getattr(value, "_make", type(value))(items)  # a named tuple has _make
    if isinstance(value, _MAPPINGS):
        old = (*value, *value.values())
        new = _converted(old)
        return value if new is old else dict(zip(new, new[len(value) :], strict=False))
    if isinstance(value, Struct):
        old = structs.astuple(value)
        new = _converted(old)
        if new is old:
            return value
        return structs.replace(value, **dict(zip(value.__struct_fields__, new, strict=True)))
    if isinstance(value, sys.modules["numpy"].generic):
        convert = _CONVERSIONS.get(value.dtype.kind)
        return convert(value) if convert else value
    return math.nan if type(value).__name__ == "NAType" else value


def plain_arguments[**P, T](function: Callable[P, T]) -> Callable[P, T]:
    """Make a public function convert its arguments with `plain`, and reject one that is NaN.

    This adds a frame to the stack, so the function must warn with `kcm_lite.sim.arguments.warn`.
    """

    @wraps(function)
    def converting(*args: P.args, **kwargs: P.kwargs) -> T:
        __tracebackhide__ = True
        args = plain(args)
        kwargs = plain(kwargs)
        if any(map(_is_nan, (*args, *kwargs.values()))):
            reject_nan(dict(zip(signature(function).parameters, args, strict=False)) | kwargs)
        return function(*args, **kwargs)

    return converting


def reject_nan(values: Mapping[str, object], prefix: str = "") -> None:
    """Raise a ``ValueError`` that names the first value that is NaN, if there is one."""
    for name, value in values.items():
        if _is_nan(value):
            remedy = "if a table has NaN or pd.NA, use fillna or dropna"
            raise ValueError(f"{prefix}{name}: got nan, which is a missing value; {remedy}")


def _is_nan(value: object) -> bool:
    return isinstance(value, float) and math.isnan(value)
