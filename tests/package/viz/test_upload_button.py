"""A figure that the library returns has no button that uploads it, even without a config."""

from kcm_lite import plot
from kcm_lite.viz import frames, plots
from tests.support.library import JOB, cluster_after, job


def test_a_returned_figure_removes_the_upload_button():
    with cluster_after(job("sleep 5"), 10) as cluster:
        figures = plot(cluster, JOB), plots.jobs(frames.jobs(cluster.trace), cluster.now)
    for figure in figures:
        assert "sendChartToCloud" in figure.layout.modebar.remove
