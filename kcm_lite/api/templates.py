"""Explain YAML errors that are caused by unrendered templates, such as those in a Helm chart."""

from __future__ import annotations

import re

from kcm_lite.api.yamlreader import Unreadable, read_value

RENDER = 'render it first, as in "helm template CHART | kcm-lite simulate -"'
"""The advice to show for an unrendered template."""

TRIES = 10
"""The maximum number of template expressions before an error to test as its cause."""

_TEMPLATE = re.compile(r"\{\{[^\n]*?\}\}|\{%[^\n]*?%\}|\{\{[^\n]*")


def explained(text: str, error: Unreadable) -> Unreadable:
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
        return Unreadable(f"{template[0]} is a template: {RENDER}", line)
    return error
