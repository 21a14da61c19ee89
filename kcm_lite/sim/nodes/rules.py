"""The differences between the versions of a profile or a scenario, each under its own name."""

from dataclasses import dataclass, fields


@dataclass(frozen=True, eq=False)  # caches use it in their keys, and an identity is quick to hash
class FormatRules:
    """The rules that version 2 has added. See "Scenario versions" in *How pods behave*."""

    default_rate_limit: bool = True  # a scenario's manager has upstream's QPS and burst
    requires_effects: bool = True  # an action or a fault without an effect fails the assertions
    pod_security: bool = True  # the API server enforces Pod Security, not only in serve
    kubelet_admission: bool = True  # a kubelet rejects a pod that its node cannot run
    container_creating: bool = True  # a served pod shows ContainerCreating before it starts
    start_checks: bool = True  # a mistake in a spec keeps a container from starting
    post_start_hooks: bool = True  # a container waits for its postStart hook
    readiness_events: bool = True  # a failing readiness probe causes events
    extended_shell: bool = True  # more commands, options and redirections are trivial
    command_mistakes: bool = True  # endless and mistaken commands are recognized
    partial_scripts: bool = True  # the rest of a script with an unknown command counts
    restarts_after_exit: bool = True  # the restart policy and backoff apply to a profile's exit
    chance_per_restart: bool = True  # an override's chance applies anew to each restart
    ignores_sigterm: bool = True  # a known command that is process 1 ignores SIGTERM
    grace_period_kills: bool = True  # the grace period limits terminationGrace
    dump_history: bool = True  # a dump keeps its pods' ages, backoffs and changes by webhooks


CURRENT_RULES = FormatRules()
VERSION_1_RULES = FormatRules(*(False for _ in fields(FormatRules)))


def rules_of(version: int) -> FormatRules:
    """Return the rules that a ``version`` key selects."""
    return VERSION_1_RULES if version == 1 else CURRENT_RULES
