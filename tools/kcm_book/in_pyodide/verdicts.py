"""Summarize a check for the page, which remembers it; `in_chapter` imports this module."""

from kcm_lite.notebook.rules.result import PASSED, CheckResult


def groups_in(result: CheckResult) -> dict[str, dict[str, object]]:
    """Return the verdict on each chapter by its number, and on each feature by its name."""
    from kcm_lite.notebook.rules.catalog import CHAPTERS

    groups: dict[str, dict[str, object]] = {}
    for group in CHAPTERS:
        rules = [result.rules[rule.name] for rule in group.rules if rule.name in result.rules]
        count = sum(rule.status == PASSED for rule in rules)
        if rules:
            summary = f"{count} of {len(rules)}"
            groups[str(group.chapter)] = {"passed": count == len(rules), "summary": summary}
    for name, status in result.features.items():
        groups[name] = {"passed": status == PASSED, "summary": status}
    return groups
