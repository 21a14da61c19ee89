"""A report names a probe whose command cannot succeed."""

import pytest

from tests.support.manifests import deployment
from tests.support.simulate import container, simulate

pytestmark = pytest.mark.usefixtures("in_tmp_path")


@pytest.mark.parametrize("kind", ["readiness", "liveness"])
@pytest.mark.parametrize(
    ("script", "why"),
    [
        ("echo no >&2; exit 1", "always fails"),
        ("sleep 2; ./check", "cannot succeed within timeoutSeconds (1 s)"),
    ],
)
def test_a_report_says_why_a_probe_fails(kind, script, why):
    probe = {f"{kind}Probe": {"exec": {"command": ["sh", "-c", script]}}}
    out = simulate([container(deployment(1), **probe)]).out
    assert f"the {kind} probe of c runs a command that {why}" in out
    assert "probes succeed" not in out
