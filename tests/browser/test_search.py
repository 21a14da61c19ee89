"""Site search finds the page that explains a term."""

import re
from urllib.parse import quote_plus

import pytest

pytestmark = pytest.mark.book

PAGES = {
    "rolling update": "5_deployment",
    "maxSurge": "5_deployment",
    "leader election": "1_startup",
    "finalizer": "kubernetes/06_deletion",
    "exponential backoff": "1_startup",
    "workqueue": "1_startup",
    "HPA": "kubernetes/23_autoscaling",
    "stale cache": "6_expectations",
    "PodDisruptionBudget": "kubernetes/24_when_a_node_dies",
    "reconcile loop": "kubernetes/00_overview",
    "desired state": "1_startup",
    "CrashLoopBackOff": "guides/how_pods_behave",
    "pytest fixture": "guides/test_with_pytest",
    "CRD": "kubernetes/30_your_own_controller",
    "zero downtime": "kubernetes/13_deployment_in_depth",
    "expectations": "6_expectations",
    "tombstone": "kubernetes/07_informers",
    "cordonNode": "reference/scenario_file",
    "kcm_faults": "reference/pytest_plugin",
}


def search(watched, query):
    watched.page.goto(f"{watched.origin}search.html?q={quote_plus(query)}")
    watched.page.get_by_text(re.compile("Search finished|did not match any documents")).wait_for()
    links = watched.page.locator("#search-results ul.search li > a")
    urls = links.evaluate_all("links => links.map((link) => link.pathname)")
    watched.check()
    return [url.removeprefix("/book/").removesuffix(".html") for url in urls]


@pytest.mark.parametrize("query", PAGES)
def test_the_right_page_is_in_the_top_three_and_the_api_reference_is_last(watched, query):
    pages = search(watched, query)
    assert PAGES[query] in pages[:3]
    assert pages == sorted(pages, key=lambda page: page.startswith("api"))


def test_a_function_is_found_in_the_api_reference(watched):
    assert "reference/api/reconcile" in search(watched, "slow_start_batch")


def test_an_unknown_word_has_no_results(watched):
    assert search(watched, "quuxfrobnicate") == []
