"""The result of `check_manager`."""

from dataclasses import dataclass, field

from kcm_lite.notebook.plots import Plot
from kcm_lite.sim import Sandbox

PASSED = "passed"
NOT_YET = "not yet"
NOT_STARTED = "not started"
NOT_RUN = "not run"


@dataclass(frozen=True)
class RuleResult:
    """How a manager has done under one rule. As a string, it is the explanation.

    Attributes:
        name: The rule's name, such as ``job.backs_off``.
        sentence: What the rule requires.
        status: ``passed``, ``not yet``, ``not started`` for a feature that the manager lacks, or
            ``not run`` if an earlier failure has made that pointless.
        explanation: The story, what it has expected, and what has happened.
        link: The section that teaches the rule, such as ``4_job.ipynb#Three-writes``.
        plot: The count that has crossed its limit, if one has.
        sandbox: The cluster of a failed run, or of the run that has found no sign of a feature.
            Unless the manager has crashed, you can advance its time until the next check.
    """

    name: str
    sentence: str = field(repr=False)
    status: str
    explanation: str = field(repr=False)
    link: str = field(repr=False)
    plot: Plot | None = field(default=None, repr=False)
    sandbox: Sandbox | None = field(default=None, repr=False)

    def __str__(self) -> str:
        return f"{self.explanation}\nSee book/{self.link}"


@dataclass(frozen=True)
class CheckResult:
    """How a manager has done. It is true if it has passed.

    Attributes:
        passed: Whether all selected rules have passed. Features are optional, so they count only
            if you select one.
        rules: The result of each rule, by its name.
        features: The status of each feature, by its name.
    """

    passed: bool
    rules: dict[str, RuleResult]
    features: dict[str, str]

    @property
    def failures(self) -> list[RuleResult]:
        """The rules that have failed, in the order of the book."""
        return [each for each in self.rules.values() if each.status == NOT_YET]

    @property
    def sandbox(self) -> Sandbox | None:
        """The cluster in which the first rule has failed, or the selected feature was missing."""
        if self.failures:
            return self.failures[0].sandbox
        if self.passed:
            return None
        return next((each.sandbox for each in self.rules.values()), None)

    def __bool__(self) -> bool:
        return self.passed

    def __repr__(self) -> str:
        count = sum(each.status == PASSED for each in self.rules.values())
        return f"<CheckResult: {count} passed, {len(self.failures)} failed>"
