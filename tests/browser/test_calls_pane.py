"""The pane of a tree of calls, on a page that has only two trees. The Go comes from loopback."""

import pytest
from playwright.sync_api import expect

from kcm_lite.notebook import follow_calls, workload
from kcm_lite.notebook.calls import names
from kcm_lite.sim import Cluster
from tests.support.browser import stop_clock
from tests.support.go_server import MARKUP, SOURCE, go_server

pytestmark = pytest.mark.book

FILE = "pkg/controller/replicaset/replica_set.go"
PHONE = {"width": 360, "height": 640}


@pytest.fixture(scope="module")
def calls():
    cluster = Cluster(controllers=["replicaset"])
    with follow_calls(cluster, unfold="manageReplicas", show=False) as calls:
        cluster.apply(workload("ReplicaSet", "web", replicas=7))
        cluster.run_for(0.5)
    return calls


@pytest.fixture
def server(monkeypatch):
    with go_server() as server:
        monkeypatch.setattr(names, "RAW_SOURCE", server.url)
        yield server


@pytest.fixture
def tree(context, server, calls, tmp_path):
    html = calls._repr_html_()
    assert "githubusercontent" not in html
    path = tmp_path / "trees.html"
    path.write_text(f'<!doctype html><meta charset="utf-8">{html}{html}', encoding="utf-8")
    stop_clock(context)
    page = context.new_page()
    errors = []
    requests = []
    page.on("pageerror", lambda error: errors.append(error))
    page.on("request", lambda request: requests.append(request.url))
    page.goto(path.as_uri())
    yield page.locator(".kcm-calls").first
    assert errors == []
    assert [url for url in requests if not url.startswith(server.url)] == [path.as_uri()]


def press(tree, name):
    tree.get_by_role("button", name=name).press("Enter")


def find(tree, name):
    tree.get_by_role("searchbox").fill(name)


def python(tree):
    return tree.get_by_role("region").first


def go(tree):
    return tree.get_by_role("region", name="Go source")


def test_each_call_dims_its_own_lines_and_the_pane_grows(tree):
    skipped = python(tree).locator(".kcm-calls-skipped")
    expect(skipped.first).to_have_text("if active > desired:")
    expect(python(tree).locator(".kcm-calls-keyword").first).to_have_text("async")
    scrolls = "(box) => box.scrollHeight > box.clientHeight"
    assert python(tree).evaluate(scrolls)
    press(tree, "Show all lines")
    assert not python(tree).evaluate(scrolls)

    tree.get_by_role("treeitem").filter(has_text="7 active, 7 desired").first.click()
    expect(skipped.first).to_contain_text("missing = ")


def test_the_go_is_downloaded_on_request_and_once_for_each_file(tree, server):
    find(tree, "ExpectCreations")
    find(tree, "manageReplicas")
    assert server.requests == []
    press(tree, "Show the Go")
    expect(go(tree)).to_have_text(" ".join(SOURCE.splitlines()[7:11]))
    expect(go(tree).locator(".kcm-calls-string")).to_have_text(f'"{MARKUP}"')
    expect(tree).to_contain_text("Copyright 2026 The <b>Harbor</b> Authors. Apache License 2.0")
    assert tree.locator("img, b").count() == 0
    link = tree.get_by_role("link", name="replica_set.go")
    expect(link).to_have_attribute("href", f"{names.SOURCE}{FILE}#L8-L11")
    assert go(tree).bounding_box()["y"] == python(tree).bounding_box()["y"]

    for name, code in [("ExpectCreations", "lookOut()"), ("slowStartBatch", "launch()")]:
        find(tree, name)
        expect(go(tree)).to_contain_text(code)
    other_tree = tree.page.locator(".kcm-calls").last
    press(other_tree, "Show the Go")
    expect(go(other_tree)).to_contain_text("counts the ships")
    press(tree, "Hide the Go")
    find(tree, "calculateStatus")
    expect(go(tree)).to_have_count(0)
    assert server.requests == [f"/{FILE}", "/pkg/controller/controller_utils.go"]


def test_a_child_call_scrolls_both_listings_and_the_pane_fills_the_window(tree, server):
    comments = ["\t// slowStartBatch() is not called here"] * 100
    lines = [
        "func (c *ReplicaSetController) manageReplicas() {",
        *comments,
        "\tc.lookOut()",
        *comments,
        "\tslowStartBatch(ships)",
        *comments,
        "\tslowStartBatch(boats)",
        "}",
        "func (c *ReplicaSetController) lookOut() { c.ExpectCreations() }",
    ]
    server.source = "\n".join(lines)
    press(tree, "Show the Go")
    press(tree, "Fill the window")
    assert tree.get_by_role("dialog").bounding_box() == {"x": 0, "y": 0, **tree.page.viewport_size}
    expect(go(tree).get_by_role("button", name="ExpectCreations")).to_be_in_viewport()

    for number in (203, 304):
        press(tree.get_by_role("group", name="child call"), "slowStartBatch")
        expect(tree).to_contain_text(f"Go line {number}")
        expect(go(tree).locator("[aria-current]")).to_be_in_viewport()
    tree.page.keyboard.press("Escape")
    expect(tree.get_by_role("button", name="Fill the window")).to_be_focused()

    press(go(tree), "ExpectCreations")
    expect(python(tree).locator("[aria-current]")).to_contain_text("expect_creations(")
    expect(python(tree).locator("[aria-current]")).to_be_in_viewport()


def test_a_failure_is_explained_keeps_the_link_and_can_be_retried(tree, server):
    link = tree.get_by_role("link", name="replica_set.go")
    address = link.get_attribute("href")
    assert address.startswith(f"{names.SOURCE}{FILE}#L")
    server.responding.clear()
    press(tree, "Show the Go")
    expect(tree).to_contain_text("Downloading from 127.0.0.1")
    tree.page.clock.run_for(10_000)
    expect(tree).to_contain_text("did not send the file within 10 seconds")
    server.responding.set()
    server.source = "<h1>Sign in to use this network</h1>"
    for status, message in [
        (404, "does not have the file (HTTP 404)"),
        (None, "could not download the file"),
        (200, "has no function ReplicaSetController.manageReplicas"),
        (503, "responded with HTTP 503"),
        (429, "is rate limiting requests (HTTP 429)"),
    ]:
        server.status = status
        press(tree, "Try again")
        expect(tree).to_contain_text(message)
        expect(link).to_have_attribute("href", address)

    server.status = 200
    server.source = SOURCE
    find(tree, "slowStartBatch")  # moving does not retry
    expect(tree).to_contain_text("HTTP 429")
    press(tree, "Try again")
    expect(go(tree)).to_contain_text("launch()")
    expect(tree.get_by_role("button", name="Hide the Go")).to_be_focused()


def test_a_late_file_shows_only_the_call_that_is_selected_by_then(tree, server):
    server.responding.clear()
    press(tree, "Show the Go")
    find(tree, "slowStartBatch")
    server.responding.set()
    expect(go(tree)).to_have_text(["func slowStartBatch() { launch() }"])


def test_a_phone_has_the_go_below_and_keeps_the_root_in_view(tree):
    tree.page.set_viewport_size(PHONE)
    press(tree, "Show the Go")
    assert go(tree).bounding_box()["y"] > python(tree).bounding_box()["y"]
    assert tree.page.evaluate("document.documentElement.scrollWidth") == PHONE["width"]

    find(tree, "updateReplicaSetStatus")
    press(tree, "Unfold all")
    root = tree.get_by_role("treeitem").filter(has_text="syncReplicaSet").first
    selected = tree.get_by_role("treeitem", selected=True)
    for _ in range(10):
        selected.press("ArrowUp")
    box = root.bounding_box()
    assert box["y"] == pytest.approx(tree.get_by_role("tree").bounding_box()["y"], abs=1)
    assert selected.bounding_box()["y"] == pytest.approx(box["y"] + box["height"], abs=2)


def test_search_knows_the_names_of_the_worker_loop(tree):
    find(tree, "syncHandler")
    expect(tree.get_by_role("treeitem", selected=True)).to_contain_text("syncReplicaSet")
    find(tree, "processNext")
    expect(tree.get_by_role("status")).to_contain_text("workers=True")
