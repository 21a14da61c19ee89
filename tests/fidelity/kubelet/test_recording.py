"""The simulated kubelet agrees with the recording of a real one."""

import json

import pytest

from tests.fidelity.kubelet.outcomes import KNOWN_DIFFERENCES
from tests.fidelity.kubelet.pods import PODS
from tests.fidelity.kubelet.simulated import replay
from tests.support.tools import ROOT

RECORDING = ROOT / "book/data/differential_kubelet.json"
RECORDED = json.loads(RECORDING.read_text(encoding="utf-8"))["pods"]


@pytest.fixture(scope="module")
def simulated():
    return replay([*PODS])


def test_every_pod_is_recorded():
    assert RECORDED.keys() == PODS.keys(), (
        f"run python -m tests.fidelity.kubelet --report {RECORDING}"
    )


def test_the_published_score_has_only_the_known_differences():
    different = {name: pod["why"] for name, pod in RECORDED.items() if not pod["agree"]}
    assert different == KNOWN_DIFFERENCES


@pytest.mark.slow
@pytest.mark.parametrize("name", PODS)
def test_a_pod_has_the_recorded_outcome(simulated, name):
    pod = RECORDED[name]
    assert simulated[name] == pod["real" if pod["agree"] else "simulated"]
