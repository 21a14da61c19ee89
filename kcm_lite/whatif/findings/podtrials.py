"""Find the StatefulSets that cannot roll out a corrected template because an old pod is broken."""

from kcm_lite.api.apps import ROLLING_UPDATE, StatefulSet
from kcm_lite.api.core import Pod
from kcm_lite.api.objects.conditions import is_ready
from kcm_lite.reconcile.revisions import REVISION_LABEL
from kcm_lite.sim.diagnosis.blockers import FinalState
from kcm_lite.sim.manifests.acceptances import Ref
from kcm_lite.sim.scenario.run import Run
from kcm_lite.sim.scenario.steps import Step
from kcm_lite.whatif.findings.finding import Finding
from kcm_lite.whatif.findings.reruns import rerun
from kcm_lite.whatif.findings.versions import Upgrade

TRIAL_TIME = 900.0  # enough for a long grace period and a slow start


def with_blocking_pods(run: Run, upgrade: Upgrade, findings: list[Finding]) -> list[Finding]:
    """Mark a stuck StatefulSet as a regression if deleting its old pods would repair it.

    If the replacement pods do not become ready either, the finding is left unchanged. The new
    template is then as broken as the old one, although perhaps only in the simulation.
    """
    final, end = FinalState(run.cluster), run.scenario.until
    suspects = {f.ref: _outdated_pods(final, upgrade, f.ref) for f in findings if f.name == "stuck"}
    steps = [
        Step(end, "delete", {"kind": "Pod", "namespace": ref[1], "name": name}, "trial")
        for ref, names in suspects.items()
        for name in names
    ]
    if not steps:
        return findings
    # A pod that is merely slow becomes ready without being deleted.
    repaired = _healthy_pods(run, steps) - _healthy_pods(run, [])

    def revised(f: Finding) -> Finding:
        names = suspects[f.ref] if f.name == "stuck" else []
        if not names or any((f.ref[1], name) not in repaired for name in names):
            return f
        text = (
            f"{f.message}; new pods would start, but the rollout waits for the old pods to be "
            f"ready, so after the upgrade run: kubectl delete pod -n {f.ref[1]} {' '.join(names)}"
        )
        return f._replace(message=text, keys=())

    return [*map(revised, findings)]


def _healthy_pods(run: Run, steps: list[Step]) -> set[tuple[str, str]]:
    """Extend a run, and return the namespace and name of each ready pod that never restarted."""
    end = run.scenario.until + TRIAL_TIME
    with rerun(run, [*run.scenario.actions, *steps], until=end, settle=False, _limit=None) as trial:
        return {
            (pod.metadata.namespace, pod.metadata.name)
            for pod in trial.cluster.objects(Pod, namespace="")
            if is_ready(pod) and not any(c.restart_count for c in pod.status.container_statuses)
        }


def _outdated_pods(final: FinalState, upgrade: Upgrade, ref: Ref) -> list[str]:
    """Return the unready pods of a StatefulSet that predate the template of the upgrade."""
    old, new = upgrade.old.objects.get(ref), upgrade.new.objects.get(ref)
    if not (isinstance(old, StatefulSet) and isinstance(new, StatefulSet)):
        return []
    if new.spec.template == old.spec.template or new.spec.update_strategy.type != ROLLING_UPDATE:
        return []
    return [
        pod.metadata.name
        for pod in final.pods.get(new.metadata.uid, ())
        if not is_ready(pod)
        and pod.metadata.labels.get(REVISION_LABEL) != new.status.update_revision
    ]
