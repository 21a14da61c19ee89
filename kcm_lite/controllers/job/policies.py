# Generated from book/kubernetes/12_job_policies.ipynb by tools/tangle.py; edit it there.

"""Evaluate a Job's pod failure policy and success policy.

See: chapter *Job parallelism and failure policies*;
upstream ``pkg/controller/job/pod_failure_policy.go`` and
``success_policy.go``.
"""

from collections.abc import Iterable
from dataclasses import dataclass

from kcm_lite.api.batch import OnExitCodes, PodFailurePolicy, PodFailurePolicyRule, SuccessPolicy
from kcm_lite.api.core import ContainerStatus, Pod
from kcm_lite.controllers.job.indexes import Intervals, parse_indexes, total


# %% book/kubernetes/12_job_policies.ipynb#failure-match
@dataclass(frozen=True, slots=True)
class FailureMatch:
    """The result of matching a failed pod against a pod failure policy.

    Attributes:
        action: The action of the matching rule, or an empty string if no rule matched.
        message: The Job's failure message, if the action is FailJob.
        rule: The index of the matching rule.
    """

    action: str = ""
    message: str = ""
    rule: int = 0

    @property
    def text(self) -> str:
        """A description of the match for the trace."""
        return (
            f"matches rule {self.rule}: {self.action}"
            if self.action
            else "no rule matches: counted as a failure"
        )

    @property
    def counts(self) -> bool:
        """Whether the failure counts against the limits."""
        return self.action != "Ignore"


# %% book/kubernetes/12_job_policies.ipynb#273af5cf
def match_pod_failure_policy(policy: PodFailurePolicy | None, pod: Pod) -> FailureMatch:
    """Find the first rule that a failed pod matches."""
    for number, rule in enumerate(policy.rules if policy is not None else ()):
        why = _why(rule, pod)
        if why and rule.action in ("Ignore", "FailIndex", "Count"):
            return FailureMatch(rule.action, rule=number)
        if why and rule.action == "FailJob":
            message = f"{why} matching FailJob rule at index {number}"
            return FailureMatch("FailJob", message, number)
    return FailureMatch()


# %% book/kubernetes/12_job_policies.ipynb#2be1ecb6
def _why(rule: PodFailurePolicyRule, pod: Pod) -> str:
    """Describe how a pod matches a rule, or return an empty string if it does not."""
    name = f"{pod.metadata.namespace}/{pod.metadata.name}"
    status = pod.status
    if rule.on_exit_codes is not None:
        for statuses in (status.container_statuses, status.init_container_statuses):
            found = _failed_container(statuses, rule.on_exit_codes)
            if found is not None and found.state.terminated is not None:
                code = found.state.terminated.exit_code
                return f"Container {found.name} for pod {name} failed with exit code {code}"
        return ""
    patterns = {(pattern.type, pattern.status) for pattern in rule.on_pod_conditions}
    for condition in status.conditions:
        if (condition.type, condition.status) in patterns:
            return f"Pod {name} has condition {condition.type}"
    return ""


def _failed_container(
    statuses: Iterable[ContainerStatus], required: OnExitCodes
) -> ContainerStatus | None:
    """Return the first terminated container with a matching, nonzero exit code."""
    for status in statuses:
        ended = status.state.terminated
        if ended is None or ended.exit_code == 0:
            continue
        if required.container_name not in (None, status.name):
            continue
        listed = ended.exit_code in required.values
        if (required.operator == "In" and listed) or (required.operator == "NotIn" and not listed):
            return status
    return None


# %% book/kubernetes/12_job_policies.ipynb#2ade60f3
def match_success_policy(
    policy: SuccessPolicy | None, completions: int, succeeded: Intervals
) -> str:
    """Return a message that names the first satisfied rule, or an empty string."""
    for number, rule in enumerate(policy.rules if policy is not None and succeeded else ()):
        count = rule.succeeded_count
        if rule.succeeded_indexes is None:
            met = count is not None and total(succeeded) >= count
        else:
            required = parse_indexes(rule.succeeded_indexes, completions)
            both = _overlap(required, succeeded)
            enough = both == total(required) or (count is not None and both >= count)
            met = bool(required) and enough
        if met:
            return f"Matched rules at index {number}"
    return ""


def _overlap(a: Intervals, b: Intervals) -> int:
    """Return how many indexes two ordered lists of intervals share."""
    i = j = shared = 0
    while i < len(a) and j < len(b):
        shared += max(min(a[i][1], b[j][1]) - max(a[i][0], b[j][0]) + 1, 0)
        behind = a[i][1] - b[j][1]
        i, j = i + (behind <= 0), j + (behind >= 0)
    return shared
