"""Site search finds the page that explains a term."""

import re
from urllib.parse import quote_plus

import pytest

from tests.support.browser import new_context

pytestmark = pytest.mark.book

PAGES = {
    "rolling update": "5_deployment",
    "maxSurge": "5_deployment",
    "leader election": "1_startup",
    "finalizer": "4_job",
    "exponential backoff": "1_startup",
    "workqueue": "1_startup",
    "HPA": "kubernetes/23_autoscaling",
    "stale cache": "6_expectations",
    "PodDisruptionBudget": "kubernetes/24_when_a_node_dies",
    "reconcile loop": "kubernetes/00_overview",
    "desired state": "1_startup",
    "CrashLoopBackOff": "guides/how_pods_behave",
    "pytest fixture": "guides/test_with_pytest",
    "CRD": "8_write_an_operator",
    "zero downtime": "kubernetes/13_deployment_in_depth",
    "expectations": "6_expectations",
    "tombstone": "kubernetes/07_informers",
    "cordonNode": "reference/scenario_file",
    "kcm_faults": "reference/pytest_plugin",
}
FIRST = {
    "what is an informer": "1_startup",
    "write my own operator": "8_write_an_operator",
    "syncReplicaSet": "3_replicaset",
    "slowStartBatch": "3_replicaset",
    "manageJob": "4_job",
    "rolloutRolling": "5_deployment",
    "SatisfiedExpectations": "6_expectations",
    "OOMKilled": "guides/how_pods_behave",
    "how do I test my operator?": "kubernetes/31_test_your_operator",
    "how does a rolling update work": "5_deployment",
    "What's a finalizer?": "4_job",
    "why is my pod in CrashLoopBackOff": "guides/how_pods_behave",
    "what happens when a node dies": "kubernetes/24_when_a_node_dies",
    "which pod is deleted first": "kubernetes/10_scale_down",
    "how to write a scenario": "guides/write_a_scenario",
}
RESULTS = "(query) => Search._performSearch(...Search._parseQuery(query)).map(([page]) => page)"


@pytest.fixture(scope="module")
def ranking(browser, address):
    """Rank the pages for a query, without loading the search page and its summaries again."""
    with new_context(browser) as context:
        page = context.new_page()
        page.goto(f"{address}search.html")
        yield lambda query: [p.removeprefix("book/") for p in page.evaluate(RESULTS, query)][::-1]


def search(watched, query):
    watched.page.goto(f"{watched.origin}search.html?q={quote_plus(query)}")
    watched.page.get_by_text(re.compile("Search finished|did not match any documents")).wait_for()
    links = watched.page.locator("#search-results ul.search li > a")
    urls = links.evaluate_all("links => links.map((link) => link.pathname)")
    watched.check()
    return [url.removeprefix("/book/").removesuffix(".html") for url in urls]


@pytest.mark.parametrize("query", PAGES)
def test_the_right_page_is_in_the_top_three_and_the_api_reference_is_last(ranking, query):
    pages = ranking(query)
    assert PAGES[query] in pages[:3]
    assert pages == sorted(pages, key=lambda page: page.startswith("reference/api/"))


@pytest.mark.parametrize("query", FIRST)
def test_a_question_finds_the_right_page_first(ranking, query):
    assert ranking(query)[0] == FIRST[query]


def test_the_page_shows_the_ranking(watched, ranking):
    assert search(watched, "what is an informer") == ranking("what is an informer") != []


def test_a_function_is_found_in_the_api_reference(watched):
    assert "reference/api/reconcile" in search(watched, "slow_start_batch")


def test_an_unknown_word_has_no_results(watched):
    assert search(watched, "quuxfrobnicate") == []
