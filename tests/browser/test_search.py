"""Site search finds the section that explains a term or answers a question, and quotes it."""

import re
from pathlib import Path
from urllib.parse import quote_plus, urljoin

import pytest
import yaml
from bs4 import BeautifulSoup
from playwright.sync_api import expect
from sphinx.search.en import english_stopwords

from kcm_book.pages import questions
from kcm_book.pages.search import GLOSSARY, TEACHING, names_of
from kcm_lite.notebook.calls.names import go_functions
from tests.browser.conftest import Watched
from tests.support.browser import PAGE_BUDGET, new_context
from tests.support.tools import ROOT
from tests.support.trials import trials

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
    "10257": "kubernetes/03_options_in_depth",
    "--concurrent-replicaset-syncs": "kubernetes/03_options_in_depth",
    "cordonNode": "reference/scenario_file",
    "kcm_faults": "reference/pytest_plugin",
}
FIRST = {
    "what is an informer": "1_startup",
    "write my own operator": "8_write_an_operator",
    "syncReplicaSet": "kubernetes/09_replicaset_in_depth",
    "rsc.addRS()": "kubernetes/09_replicaset_in_depth",
    "what is requeueStuckDeployment": "kubernetes/14_deployment_status",
    "Controller.addPod": "kubernetes/12_job_policies",
    "ActivePodsWithRanks": "kubernetes/10_scale_down",
    "StartControllers": "kubernetes/01_startup_in_depth",
    "OOMKilled": "guides/how_pods_behave",
    "how do I test my operator?": "kubernetes/31_test_your_operator",
    "how does a rolling update work": "5_deployment",
    "What's a finalizer?": "4_job",
    "why is my pod in CrashLoopBackOff": "guides/how_pods_behave",
    "what happens when a node dies": "kubernetes/24_when_a_node_dies",
    "which pod is deleted first": "kubernetes/10_scale_down",
    "how to write a scenario": "guides/write_a_scenario",
    "FAQ": "reference/common_questions",
    "common questions": "reference/common_questions",
}
QUESTIONS = yaml.safe_load(Path(__file__).with_name("search_questions.yaml").read_bytes())
RESULTS = "(query) => Search._performSearch(...Search._parseQuery(query)).map(([page]) => page)"


PLACES = """async ([query, most]) => {
  const places = [];
  for await (const place of Search.places(query)) if (places.push(place) === most) break;
  return places;
}"""
VISIBLE_TEXT = """() => {
  const target = document.querySelector(":target");
  return [target, ...target.matches("dt") ? [target.nextElementSibling] : []]
    .map((part) => part.innerText).join(" ");
}"""


@pytest.fixture(scope="module")
def search_page(browser, address):
    """One page for many queries, which downloads and reads each result's page only once."""
    with new_context(browser) as context:
        page = context.new_page()
        page.goto(f"{address}search.html")
        yield page


@pytest.fixture
def ranking(search_page):
    return lambda query: [p.removeprefix("book/") for p in search_page.evaluate(RESULTS, query)][
        ::-1
    ]


@pytest.fixture
def places(search_page):
    """Return the links, labels and snippets that the page would show for a query."""
    return lambda query, most=None: search_page.evaluate(PLACES, [query, most])


@pytest.fixture
def watched(shared):
    """One tab for the searches, so that the browser compiles their scripts only once."""
    return shared


def search(watched, query):
    watched.page.goto(f"{watched.origin}search.html?q={quote_plus(query)}")
    watched.page.get_by_text(re.compile("Search finished|No page matches")).wait_for()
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
def test_a_question_finds_the_right_page_first(places, query):
    assert places(query, 1)[0]["href"].startswith(f"book/{FIRST[query]}.html")


@pytest.mark.parametrize(
    ("query", "answer"),
    [
        ("what if two managers run at the same time?", "only one of them is active"),
        ("do I need a real cluster?", "The cluster is simulated"),
        ("how long does the book take?", "about four hours"),
    ],
)
def test_the_first_result_has_the_answer(places, query, answer):
    assert answer in places(query, 1)[0]["snippet"]


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("what is a finalzer", "what is a finalizer"),
        ("what is an informr", "what is an informer"),
        ("finalizr", "finalizer"),
        ("tombstnoe", "tombstone"),
    ],
)
def test_a_misspelled_query_finds_what_the_correct_one_does(places, typed, meant):
    found = places(typed, 1)
    assert found and found == places(meant, 1)


def test_a_query_with_results_keeps_a_word_that_the_book_lacks(places):
    query = "why did my pod go to the trash?"  # one letter away from "crash"
    assert {each["query"] for each in places(query, 3)} == {query}


def test_the_page_says_that_it_has_corrected_the_query(watched):
    assert search(watched, "tombstnoe")
    expect(watched.page.get_by_text("these results are for “tombstone”")).to_be_visible()


@pytest.mark.parametrize(("subject", "most_misses"), [("chapters", 5), ("other pages", 2)])
def test_most_questions_have_an_answer_among_the_first_three(places, subject, most_misses):
    misses = []
    for question, answers in QUESTIONS[subject].items():
        links = [re.sub(r"\.html[^#]*", "", each["href"]) for each in places(question, 3)]
        if not any(answer in link for answer in answers for link in links):
            misses.append((question, links))
    assert len(misses) <= most_misses, misses


def test_each_common_question_finds_its_section_and_not_its_own_page(site, places, ranking):
    path = f"{questions.PAGE}.html"
    entries = BeautifulSoup((site / path).read_bytes(), "html.parser").select("article h3")
    assert len(entries) == (ROOT / f"{questions.PAGE}.md").read_text("utf-8").count("\n### ")
    for entry in entries:
        question = entry.text.removesuffix("#")
        link = urljoin(path, entry.find_next_sibling("p").a["href"])
        assert link in [each["href"] for each in places(question, 3)], question
        assert "reference/common_questions" not in ranking(question)


@pytest.mark.parametrize("is_served", [True, False])
def test_the_page_shows_a_short_answer_first_and_no_section_twice(
    context, site, address, is_served
):
    watched = Watched(context.new_page(), address if is_served else site.as_uri() + "/")
    assert len(search(watched, "how do I go back to the previous version?")) > 3
    results = watched.page.locator("#search-results li")
    expect(results.first.get_by_role("link")).to_have_text("5. Deployment > Revisions")
    expect(results.first).to_contain_text("kubectl rollout undo reverts a bad release.")
    links = results.get_by_role("link").evaluate_all("links => links.map((link) => link.href)")
    assert links[0].endswith("book/5_deployment.html#revisions")
    assert len(links) == len(set(links))


@pytest.mark.parametrize("query", ["taint based eviction", "kcm-lite simulate helm chart"])
def test_keywords_about_another_page_find_that_page_first(places, ranking, query):
    assert places(query, 1)[0]["href"].startswith(f"book/{ranking(query)[0]}.html")


@pytest.mark.parametrize(
    "query",
    [
        "stale cache",
        "server side apply",
        "pod disruption budget",
        "horizontal pod autoscaler",
        "--kube-api-qps",
        "kcm-lite simulate --fail-on",
        "what is requeueStuckDeployment",
        "什么 是 慢启动",
    ],
)
def test_a_term_a_flag_or_a_name_gets_only_sphinxs_results(search_page, places, query):
    shown = places(query, 3)
    sections = search_page.evaluate_handle("kcmSections.splice(0)")
    try:
        assert shown and shown == places(query, 3)
    finally:
        sections.evaluate("(sections) => kcmSections.push(...sections)")


def test_a_few_words_that_are_no_term_count_as_a_question(places):
    assert places("undo bad deploy", 1)[0]["href"] == "book/5_deployment.html#revisions"


def test_only_the_search_page_loads_the_sections(site):
    for path, expected in {"search.html": 2, "book/index.html": 0, "book/4_job.html": 0}.items():
        content = (site / path).read_text(encoding="utf-8")
        assert len(re.findall(r"(search_sections|questions)\.js", content)) == expected


def test_every_go_name_leads_first_to_its_page(ranking):
    pages = {}
    for row in go_functions():
        page = f"kubernetes/{row.page.partition('#')[0]}" if row.page else "reference/go_names"
        for name in {row.name, row.full_name, *row.keywords}:
            pages.setdefault(name, set()).add(page)
    for name, wanted in pages.items():
        # For a word such as "release", the glossary's meaning can come first.
        assert wanted.intersection(ranking(name)[: 2 if name.islower() else 1]), name


def test_a_go_name_also_finds_the_first_part(ranking):
    assert ranking("manageJob")[:2] == ["kubernetes/12_job_policies", "4_job"]


@pytest.mark.parametrize(
    ("query", "term"),
    [("墓碑", "tombstone"), ("期望", "expectations"), ("什么是慢启动", "slow-start")],
)
def test_a_part_of_a_chinese_term_finds_the_term(watched, query, term):
    search(watched, query)
    links = watched.page.locator("#search-results ul.search li > a")
    assert f"#term-{term}" in links.evaluate_all("links => links.map((link) => link.hash)")[:2]


@pytest.mark.parametrize(
    ("query", "first"),
    [
        ("slow start", "3_replicaset.html#slow-start"),
        ("three writes", "4_job.html#three-writes"),
        ("tombstone", "07_informers.html#a-missed-deletion"),
    ],
)
def test_a_section_with_that_title_is_first_and_no_place_appears_twice(watched, query, first):
    pages = search(watched, query)
    links = watched.page.locator("#search-results ul.search li > a")
    assert links.first.get_attribute("href").endswith(first)
    places = list(zip(pages, links.all_inner_texts(), strict=True))
    assert len(places) == len(set(places))


@pytest.mark.parametrize(
    ("query", "first"),
    [
        ("backoff", "1_startup.html#retries-with-backoff"),
        ("sync", "1_startup.html#a-controller-in-ten-lines"),
        ("dirty", "1_startup.html#a-work-queue"),
        ("label", "1_startup.html#objects"),
        ("handlers", "1_startup.html#an-informer"),
        ("leader", "1_startup.html#leader-election"),
        ("rate limit", "2_options_to_config.html#limit-the-request-rate"),
        ("config", "2_options_to_config.html#a-setting-that-is-read-too-late"),
        ("selector", "3_replicaset.html#adopt-and-release"),
        ("quota", "3_replicaset.html#slow-start"),
        ("rollback", "5_deployment.html#revisions"),
        ("roll back", "5_deployment.html#revisions"),
        ("undo", "5_deployment.html#revisions"),
        ("requeue", "1_startup.html#retries-with-backoff"),
        ("template", "3_replicaset.html#create-and-delete-pods"),
    ],
)
def test_a_term_of_the_first_chapters_opens_its_explanation(places, query, first):
    assert places(query, 1)[0]["href"] == f"book/{first}"


def test_each_term_in_bold_opens_its_section_unless_the_glossary_has_it(search_page, places):
    bold, terms = search_page.evaluate("[kcmNames.bold, kcmNames.terms]")
    known = {name.lower().removesuffix("s") for term in terms for name in term["names"]}
    assert {"builder", "child", "resume"} <= bold.keys()
    for term, (page, anchor) in bold.items():
        if term.removesuffix("s") not in known:
            assert places(term, 1)[0]["href"] == f"{page}.html#{anchor}", term


def test_a_whole_word_beats_a_longer_one_but_a_part_still_finds_it(places):
    assert "in-the-go-source" not in places("pod", 1)[0]["href"]  # which has addPod
    assert places("backoffL", 1)[0]["href"] == places("backoffLimit", 1)[0]["href"]


def test_the_page_shows_the_ranking(watched, ranking):
    shown = dict.fromkeys(search(watched, "what is an informer"))
    ranked = dict.fromkeys(ranking("what is an informer"))
    assert list(shown) == [page for page in ranked if page in shown]
    assert list(shown)[:10] == list(ranked)[:10]


def test_a_function_is_found_in_the_api_reference(watched):
    assert "reference/api/reconcile" in search(watched, "slow_start_batch")


@pytest.mark.parametrize(
    ("name", "chapter"),
    [("sync_job", "4_job"), ("RetryQueue", "1_startup"), ("new_config", "2_options_to_config")],
)
def test_a_name_of_the_small_manager_finds_its_chapter_before_its_entry(ranking, name, chapter):
    pages = ranking(name)
    assert pages.index(chapter) < pages.index("reference/api/small_manager")
    assert not pages[0].startswith("reference/api/")


def test_an_unknown_word_has_no_results(watched):
    assert search(watched, "quuxfrobnicate") == []
    expect(watched.page.locator("#search-results")).not_to_contain_text("categories")


def test_a_name_that_javascript_objects_inherit_is_an_ordinary_word(watched, places):
    assert search(watched, "constructor")
    assert places("__proto__") == []


def test_a_snippet_has_no_values_of_controls(watched):
    search(watched, "limits cost")
    snippet = watched.page.locator("li:has(> a[href*='5_deployment']) .context").first.inner_text()
    assert "cost during a rollout?\nThe rollout took" in snippet


def test_the_index_has_an_explorers_caption_but_not_its_controls(ranking):
    assert "5_deployment" in ranking("highest number of active pods")
    assert ranking("2app") == []  # from the options app:2 and app:broken


def test_every_term_finds_the_section_that_its_entry_links_to(search_page, site, places):
    glossary = (site / GLOSSARY).with_suffix(".html").read_text(encoding="utf-8")
    entries = BeautifulSoup(glossary, "html.parser").select("dl.glossary > dt")
    assert len(entries) == (ROOT / GLOSSARY).read_text(encoding="utf-8").count(" See [")
    for entry in entries:
        link = urljoin(GLOSSARY, entry.find_next_sibling("dd").select("a")[-1]["href"])
        assert "#" in link, f"the entry {entry.text} must link to a section"
        # A term that chapters 1 to 6 explain opens that explanation first.
        most = 1 if link.partition(".")[0] in TEACHING else 3
        for term in names_of(entry.text.removesuffix("#")):
            found = places(term, trials(5, full=None))
            assert link in [re.sub(r"\?.*#", "#", each["href"]) for each in found[:most]], term
            for each in found:
                assert each["description"] or has_words(each["snippet"], term), (term, each)


def has_words(text, query):
    """Accept the singular and the plural."""
    words = set(re.findall(r"[^\W_]+", query.lower())) - english_stopwords
    return all(re.sub("(?<=...)(s|y)$", "", w) in text.lower() for w in words if not w.isdigit())


def test_a_result_opens_and_names_the_section_that_it_quotes(watched):
    search(watched, "finalizer")
    result = watched.page.locator("#search-results li").first
    snippet = result.locator(".context").inner_text()
    assert snippet.startswith("A finalizer does both.")
    result.get_by_role("link", name="4. Job > Count each pod exactly once").click()
    watched.page.wait_for_url("**/4_job.html#count-each-pod-exactly-once")
    expect(watched.page.locator(":target > h2")).to_be_in_viewport()
    assert_shown(watched.page, snippet)


def assert_shown(page, snippet):
    visible = " ".join(page.evaluate(VISIBLE_TEXT).split())
    for line in snippet.splitlines():
        assert line.strip("… ") in visible, page.url


def test_a_question_about_a_term_opens_the_same_section(places):
    assert places("What's a finalizer?", 1)[0]["href"] == places("finalizer", 1)[0]["href"]


def test_a_snippet_has_a_word_whose_stem_is_spelled_differently(places):
    snippets = [each["snippet"] for each in places("dirty")]
    assert len(snippets) > 3 and all("dirty" in snippet.lower() for snippet in snippets)


def test_a_snippet_has_no_help_of_a_player(places):
    snippets = str([each["snippet"] for each in places("concurrent workers")])
    assert "no two workers sync it concurrently" in snippets
    assert "The keys that workers are syncing" not in snippets


@pytest.mark.parametrize(
    ("query", "link"),
    [
        ("--fail-ready", "command_line.html#"),  # a flag and its help are separate blocks
        ("wiki is down", "26_volumes.html?fold=1#exercises"),  # an answer, below a folded solution
    ],
)
def test_the_section_shows_the_snippet_word_for_word(watched, places, query, link):
    place = next(each for each in places(query) if link in each["href"])
    assert has_words(place["snippet"], query)
    watched.page.goto(watched.origin + place["href"])
    assert_shown(watched.page, place["snippet"])


def test_the_index_is_within_the_budget_of_a_page(site):
    scripts = "searchindex.js", "_static/search_names.js", "_static/search_sections.js"
    assert sum((site / name).stat().st_size for name in scripts) <= PAGE_BUDGET


def test_without_a_server_a_term_still_opens_its_section(context, site):
    watched = Watched(context.new_page(), site.as_uri() + "/")
    search(watched, "finalizer")
    link = watched.page.locator("#search-results li > a").first
    assert link.get_attribute("href") == "book/4_job.html#count-each-pod-exactly-once"
