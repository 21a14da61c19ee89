"""Values that can be an integer or a percentage, such as ``maxSurge: 25%``.

See: k8s.io/apimachinery ``pkg/util/intstr``.
"""

import math

from kcm_lite.api.golang import parse_int, quote

IntOrString = int | str
"""An integer, or a string that is expected to be a percentage."""


def get_scaled_value_from_int_or_percent(
    value: IntOrString | None, total: int, round_up: bool
) -> int:
    """Return an integer unchanged, or resolve a percentage against ``total``.

    Args:
        value: An integer, or a string such as ``25%``.
        total: The number that corresponds to 100%.
        round_up: Round a fraction up instead of down.

    Raises:
        ValueError: The value is None, or is a string that is not a percentage.
    """
    if value is None:
        raise ValueError("nil value for IntOrString")
    if isinstance(value, int):
        return value
    if not value.endswith("%"):
        raise ValueError("invalid value for IntOrString: invalid type: string is not a percentage")
    try:
        percent = parse_int(value[:-1], function="Atoi")
    except ValueError as error:
        raise ValueError(
            f"invalid value for IntOrString: invalid value {quote(value)}: {error}"
        ) from None
    exact = float(percent) * float(total) / 100
    return math.ceil(exact) if round_up else math.floor(exact)
