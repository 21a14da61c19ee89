"""Run the stories that are marked for CI, and check the suite itself."""

import json

import pytest

from kcm_lite.controllers.setup.builtin import ALL_BUILDS
from tests.fidelity.controllers import mini
from tests.fidelity.controllers.managers import MINI
from tests.fidelity.controllers.run import Result, Run, failure, run_both, run_under
from tests.fidelity.controllers.story import all_stories
from tests.support.programs import require
from tests.support.tools import ROOT

pytestmark = pytest.mark.slow

STORIES = all_stories()
MINI_STORIES = [story for story in mini.stories() if story.ci]
REPORT = "book/data/differential.json"


@pytest.fixture(scope="module")
def runs(request, tmp_path_factory):
    """Play the stories of all selected tests concurrently."""
    for program in (
        "etcd",
        "kube-apiserver",
        "kube-controller-manager",
        "kube-scheduler",
        "kubectl",
    ):
        require(program)
    items = [item for item in request.session.items if item.path == request.path]
    selected = [item.callspec.params["story"] for item in items if "story" in item.fixturenames]
    selected = list(dict.fromkeys(selected))
    return run_both(selected, tmp_path_factory.mktemp("differential"), timeout=180)


@pytest.mark.parametrize("story", [s for s in STORIES if s.ci], ids=lambda story: story.name)
def test_both_managers_reach_the_same_outcome(story, runs):
    if text := failure(story, *runs):
        pytest.fail(text, pytrace=False)


def test_no_request_is_denied(runs):
    assert [run.problems for run in runs] == [[], []]


@pytest.fixture(scope="module")
def mini_run(runs, tmp_path_factory):
    return run_under(MINI, MINI_STORIES, tmp_path_factory.mktemp("differential"), timeout=180)


@pytest.mark.parametrize("story", MINI_STORIES, ids=lambda story: story.name)
def test_the_small_manager_reaches_the_same_outcome(story, runs, mini_run):
    if text := failure(story, mini.comparable(runs[0]), mini.comparable(mini_run)):
        pytest.fail(text, pytrace=False)
    assert mini_run.problems == []
    assert "Traceback" not in mini_run.log


def test_the_fidelity_page_reports_the_small_managers_stories():
    report = "book/data/differential_mini.json"
    rows = json.loads((ROOT / report).read_text(encoding="utf-8"))["stories"]
    stale = f"run: python -m tests.fidelity.controllers.mini --report {report}"
    assert [row["name"] for row in rows] == [story.name for story in mini.stories()], stale


def test_every_controller_has_a_story():
    assert {name for story in STORIES for name in story.controllers} == set(ALL_BUILDS)


def test_the_fidelity_page_reports_existing_stories_for_every_controller():
    rows = json.loads((ROOT / REPORT).read_text(encoding="utf-8"))["stories"]
    stale = f"run: python -m tests.fidelity.controllers --report {REPORT}"
    assert {row["name"] for row in rows} <= {story.name for story in STORIES}, stale
    assert {name for row in rows for name in row["controllers"]} == set(ALL_BUILDS), stale


@pytest.mark.parametrize(
    ("upstream", "ours", "expected"),
    [
        (({"replicas": 1}, ""), ({"replicas": 2}, ""), '- "replicas": 1\n+ "replicas": 2'),
        (([1], ""), ([True], ""), "+ true"),
        (([1], ""), (None, "timed out"), "timed out\nFrom kcm-lite's log:\nfailed to sync"),
        ((None, "timed out"), (None, "timed out"), "fails under upstream's manager"),
    ],
)
def test_a_failure_is_explained(upstream, ours, expected):
    story = STORIES[0]
    log = f"failed to sync {story.namespace}/web\nunrelated"
    pair = (Run({story.name: Result(*r, 0)}, [], [], log, "") for r in (upstream, ours))
    text = failure(story, *pair)
    assert expected in text
    assert "unrelated" not in text
