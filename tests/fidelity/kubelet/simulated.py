"""Run the pods on the kubelet of ``kcm-lite serve``, in virtual time."""

from contextlib import closing

from kcm_lite.api.codec.serial import to_wire
from kcm_lite.api.core import Event, Pod
from kcm_lite.serve.command import begin
from kcm_lite.sim.nodes.profile import Behaviour, Profile
from kcm_lite.sim.scenario.parse import Scenario
from kcm_lite.whatif.inputs.overrides import JOBS_SUCCEED, ONE_OFF_PODS_SUCCEED
from tests.fidelity.kubelet.outcomes import INTERVAL, SAMPLES, SETTLE, outcomes
from tests.fidelity.kubelet.pods import dependencies, manifest_of


def served_cluster(**settings):
    """Return a one-node cluster with the kubelet settings of ``serve``."""
    default, overrides = (
        Behaviour(implicit_probe=False, **settings),
        (JOBS_SUCCEED, ONE_OFF_PODS_SUCCEED),
    )
    profile = Profile(default=default, overrides=overrides)
    return closing(begin(Scenario("default", nodes=1, profile=profile)))


def replay(names):
    """Return the outcomes of the named pods."""
    with served_cluster() as cluster:

        def get(kind):
            return [to_wire(obj) for obj in cluster.objects(kind)]

        for obj in (*dependencies(), *(manifest_of(name, "node-1") for name in names)):
            cluster.apply(obj)
            cluster.run_for(0.5)
        cluster.run_for(SETTLE)
        samples = []
        for _ in range(SAMPLES):
            cluster.run_for(INTERVAL)
            samples.append(get(Pod))
        return outcomes(samples, get(Event))
