"""All rules, in the order of the book."""

from kcm_lite.notebook.rules.chapters import (
    deployment,
    expectations,
    job,
    options,
    replicaset,
    startup,
)
from kcm_lite.notebook.rules.features import events, indexed, proportional, suspend, ttl
from kcm_lite.notebook.rules.rule import Group, Rule
from kcm_lite.util.spelling import closest

CHAPTERS = [each.GROUP for each in (startup, options, replicaset, job, deployment, expectations)]
FEATURES = [each.GROUP for each in (events, suspend, ttl, proportional, indexed)]
RULES = {rule.name: rule for group in CHAPTERS + FEATURES for rule in group.rules}


def select(
    chapter: int | None, feature: str | None, rule: str | None
) -> list[tuple[Group, list[Rule]]]:
    """Return the groups and rules that the arguments of `check_manager` ask for."""
    if [chapter, feature, rule].count(None) < 2:
        raise ValueError("pass only one of chapter, feature and rule")
    groups = CHAPTERS + FEATURES
    if chapter is not None:
        groups = [group for group in CHAPTERS if group.chapter == chapter]
        if not groups:
            raise ValueError(f"chapter: got {chapter!r}; use a number from 1 to {len(CHAPTERS)}")
    if feature is not None:
        groups = [group for group in FEATURES if group.name == feature]
        if not groups:
            names = ", ".join(group.name for group in FEATURES)
            raise ValueError(f"feature: got {feature!r}; choose from {names}")
    if rule is None:
        return [(group, group.rules) for group in groups]
    if rule not in RULES:
        similar = closest(str(rule), RULES)
        remedy = f"did you mean {similar!r}?" if similar else "manager_rules() lists the names"
        raise ValueError(f"rule: got {rule!r}; {remedy}")
    return [(group, [RULES[rule]]) for group in groups if RULES[rule] in group.rules]
