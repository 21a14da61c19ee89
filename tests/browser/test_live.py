"""Python in the page: a pasted manifest is simulated without a kernel or another site."""

import re
from pathlib import Path

import pytest
from playwright.sync_api import expect

from tests.browser.conftest import Watched
from tests.support.browser import MANIFEST, run, says

pytestmark = [pytest.mark.book, pytest.mark.usefixtures("built_with_python")]

DRAWN = """() => {
  const plots = [...document.querySelectorAll(".kcm-answer .kcm-plot")];
  return plots.length && plots.every((plot) => plot.dataset.drawn);
}"""
JOB = """
apiVersion: batch/v1
kind: Job
metadata: {name: pasted}
spec:
  template: {spec: {restartPolicy: Never, containers: [{name: app, image: "app:1"}]}}
"""
CRON_JOB = """
apiVersion: batch/v1
kind: CronJob
metadata: {name: pasted}
spec:
  schedule: "0 9 * * *"
  timeZone: Asia/Tokyo
  jobTemplate:
    spec:
      template: {spec: {restartPolicy: Never, containers: [{name: app, image: "app:1"}]}}
"""


def test_a_pasted_manifest_is_played_in_the_page(watched: Watched) -> None:
    page = watched.page
    loaded: list[str] = []
    page.on("request", lambda request: loaded.append(request.url))
    watched.open("book/guides/paste_your_deployment.html")
    assert not [url for url in loaded if "/live/" in url or "worker" in url or "plotly" in url]

    page.get_by_label("Your manifest").fill(MANIFEST)
    page.get_by_label("Number of pods").fill("6")
    run(page)
    says(page.locator(".kcm-verdict"), "Deployment/pasted finished")
    page.wait_for_function(DRAWN)
    page.get_by_role("heading", name="Availability").wait_for()
    says(page.locator(".kcm-timeline"), "created by user, replicas 4")
    says(page.locator(".kcm-answer"), "kcm-lite simulate manifest.yaml")

    page.get_by_label("Your manifest").fill(MANIFEST.replace("4", "'<img src=x onerror=alert(1)>'"))
    run(page)
    problem = page.locator(".kcm-problem")
    says(problem, "document 1, line 6: spec.replicas: expected int")
    says(problem, "<img src=x")
    assert not page.locator(".kcm-answer img, .kcm-verdict").count()
    assert not [url for url in loaded if "sources.zip" in url]
    watched.check()


@pytest.fixture
def page(shared):
    """The form, in a page whose Python keeps running between tests."""
    if shared.page.url == "about:blank":
        shared.open("book/guides/paste_your_deployment.html")
    yield shared.page
    shared.check()


def test_a_before_and_an_after_are_simulated_as_an_upgrade(page) -> None:
    page.get_by_label("Your manifest").fill(MANIFEST)
    page.get_by_role("button", name="Copy before to after").click()
    after = page.get_by_label("New version")
    assert after.input_value() == MANIFEST
    assert page.get_by_label("New image").is_disabled()

    after.fill(MANIFEST.replace("replicas: 4", "replicas: 6"))
    run(page)
    says(page.locator(".kcm-answer"), "changed: Deployment/pasted (spec.replicas)")
    says(page.locator(".kcm-answer"), "kcm-lite simulate manifest.yaml --apply=after.yaml")
    assert "--set-image" not in page.locator(".kcm-answer").inner_text()

    after.fill("")
    assert page.get_by_label("New image").is_enabled()


def test_a_job_is_not_asked_for_a_new_image(page) -> None:
    page.get_by_label("Your manifest").fill(JOB)
    run(page)
    says(page.locator(".kcm-verdict"), "Job/pasted is Complete")


def test_the_time_zone_of_a_cron_job_counts(page) -> None:
    page.get_by_label("Your manifest").fill(CRON_JOB)
    run(page)
    says(page.locator(".kcm-verdict"), "next run at")
    says(page.locator(".kcm-verdict"), "(2026-01-03 00:00 UTC)")  # nine o'clock in Tokyo


def test_the_reader_chooses_the_workload_and_the_container(page):
    sidecar = MANIFEST.replace("pasted", "api").replace("}]}", '}, {name: log, image: "log:1"}]}')
    page.get_by_label("Your manifest").fill(f"{MANIFEST}---{sidecar}")
    run(page)
    says(page.locator(".kcm-answer"), "--target=deployment/pasted")
    container = page.get_by_role("combobox", name="Container")
    assert container.is_hidden()
    image = page.get_by_label("New image")
    example = image.input_value()
    image.fill("log:2")
    expect(page.get_by_label("Workload")).to_have_value("deployment/api")
    expect(container).to_have_value("log")
    page.get_by_label("Workload").select_option("deployment/api")
    image.fill(example)
    expect(container).to_have_value("app")
    container.select_option("log")
    says(page.locator(".kcm-answer"), "You have changed the form since this result")
    run(page)
    says(page.locator(".kcm-answer"), "=log=registry.example/shop:2 --target=deployment/api")
    assert page.locator(".kcm-old").count() == 0
    headline = "Deployment/api: container log, image log:1 → registry.example/shop:2"
    expect(page.locator(".kcm-verdict").first).to_have_text(headline)
    page.get_by_label("Your manifest").fill(MANIFEST)
    expect(page.get_by_label("Workload")).to_be_hidden()


def test_a_double_click_runs_the_form(page):
    page.get_by_label("Your manifest").fill(MANIFEST.replace("pasted", "twice"))
    # The page clicks, because on a busy machine Playwright's second click could come late.
    twice = "async (b) => { b.click(); await new Promise((go) => setTimeout(go)); b.click(); }"
    page.get_by_role("button", name="Run it here").evaluate(twice)
    expect(page.locator(".kcm-go [role=status]")).to_have_text(re.compile("Done|Stopped"))
    assert "Deployment/twice finished" in page.locator(".kcm-answer").inner_text()


def test_the_form_is_kept_only_for_its_tab(watched):
    page = watched.page
    watched.open("book/guides/paste_your_deployment.html")
    page.get_by_label("Your manifest").fill(MANIFEST)
    page.get_by_role("button", name="Copy before to after").click()
    page.get_by_label("A node dies").check()
    page.reload()
    assert page.get_by_label("Your manifest").input_value() == MANIFEST
    assert page.get_by_label("New version").input_value() == MANIFEST
    assert page.get_by_label("A node dies").is_checked()
    assert page.get_by_label("New image").is_disabled()
    assert "pasted" not in str(page.context.storage_state())
    other = page.context.new_page()
    other.goto(page.url)
    assert "pasted" not in other.get_by_label("Your manifest").input_value()


def test_a_form_without_its_script_sends_the_manifest_nowhere(watched):
    page = watched.page
    page.route("**/kcm_paste.js*", lambda route: route.abort())
    page.goto(address := f"{watched.origin}book/guides/paste_your_deployment.html")
    page.get_by_label("Your manifest").fill(MANIFEST)
    page.get_by_role("button", name="Run it here").click()  # this waits for any navigation
    assert page.url == address and page.get_by_label("Your manifest").input_value() == MANIFEST


def test_a_long_run_can_be_stopped(page) -> None:
    page.get_by_label("Your manifest").fill(MANIFEST)
    run(page)
    says(page.locator(".kcm-verdict"), "Deployment/pasted finished")
    page.get_by_label("More options").fill("--until 13d")
    # Over 18,000 Jobs, so that even a fast machine cannot finish before the click.
    page.get_by_label("Your manifest").fill(CRON_JOB.replace("0 9 * * *", "* * * * *"))
    run(page)
    page.get_by_role("status").get_by_text("Running").wait_for()
    page.get_by_role("button", name="Stop").click()
    page.get_by_role("status").get_by_text("Stopped.").wait_for()
    assert page.locator(".kcm-answer").inner_text() == ""
    page.get_by_label("More options").fill("")
    page.get_by_label("Your manifest").fill(MANIFEST)
    run(page)
    says(page.locator(".kcm-verdict"), "Deployment/pasted finished")


def test_a_page_from_the_file_system_says_what_it_needs(watched: Watched, site: Path) -> None:
    watched.page.goto((site / "book/guides/paste_your_deployment.html").as_uri())
    run(watched.page)
    watched.page.get_by_text("make serve").wait_for()
