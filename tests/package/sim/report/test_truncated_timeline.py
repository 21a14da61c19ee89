"""A truncated timeline merges repeated lines, and counts objects and repetitions separately."""

import pytest

from kcm_lite.sim.report.timeline import Line, digest


@pytest.mark.parametrize(
    ("subjects", "what", "merged"),
    [
        (["job-controller"] * 4, "rejected", "job-controller: rejected (x4)"),
        (["Pod/a"] * 4, "restarted", "Pod/a: restarted (x4)"),
        (["Job/a"] * 4, "{pods} Failed", "Job/a: 4 pods Failed"),
        (["Pod/a", "Pod/b"] * 2, "restarted", "2 Pods (a, b): restarted (x4)"),
        ([f"Pod/{name}" for name in "abcd"], "restarted", "4 Pods (a ... d): restarted"),
        ([f"Job/{name}" for name in "abcd"], "{pods} ready", "4 Jobs (a ... d): 4 pods ready"),
        ([f"Ingress/{name}" for name in "abcd"], "created", "4 Ingress objects (a ... d): created"),
    ],
)
def test_repeated_lines_are_merged(subjects, what, merged):
    lines = [Line(t, t, subject, what) for t, subject in enumerate(subjects)]
    assert digest(lines, 3) == [f"00:00.0  {merged} (until 00:03.0)"]
