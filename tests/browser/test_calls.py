"""The trees of *Follow the calls*, and the links between the book and the Go names."""

import pytest
from playwright.sync_api import expect

from kcm_lite.notebook.calls.names import SOURCE
from tests.support.definitions import replaced
from tests.support.livecell import Cell

pytestmark = pytest.mark.book


@pytest.fixture
def page(watched):
    watched.page.goto(f"{watched.origin}book/kubernetes/00a_follow_the_calls.html")
    yield watched.page
    watched.check()


def tree_of(page, cell_id):
    return Cell(page, {"id": cell_id}).root.locator(".kcm-calls:visible")


def test_the_keyboard_moves_folds_and_shows_the_code(page):
    tree = tree_of(page, "orphan")
    selected, address = tree.get_by_role("treeitem", selected=True), page.url
    expect(selected).to_contain_text("AdoptPod")
    expect(tree.get_by_role("region")).to_contain_text("async def adopt(")
    link = tree.get_by_role("link")
    file = f"{SOURCE}pkg/controller/controller_ref_manager.go"
    assert link.get_attribute("href").startswith(f"{file}#L")

    tree.get_by_role("button", name="Fold all", exact=True).press("Tab")
    for key, name in [
        ("ArrowRight", "CanAdopt"),
        ("ArrowDown", "PatchPod"),
        ("ArrowLeft", "AdoptPod"),
        ("ArrowLeft", "AdoptPod"),
        ("ArrowDown", "manageReplicas"),
        ("Home", "updatePod"),
        ("Enter", "updatePod"),
        ("ArrowDown", "resolveControllerRef"),
    ]:
        page.keyboard.press(key)
        expect(selected).to_contain_text(name)
        expect(selected).to_be_focused()
    expect(tree.get_by_role("treeitem").filter(has_text="CanAdopt")).to_have_count(0)
    expect(tree.get_by_role("region")).to_contain_text("def resolve_controller_ref(")
    assert page.url == address


def test_find_unfolds_the_way_to_each_match_on_a_phone(page):
    page.set_viewport_size({"width": 380, "height": 800})
    tree = tree_of(page, "job")
    search = tree.get_by_role("searchbox")
    search.fill("createpods")
    expect(tree.get_by_role("status")).to_contain_text("1 of 4")
    search.press("Enter")
    expect(tree.get_by_role("treeitem", selected=True)).to_contain_text("create Pod")
    search.fill("nothing")
    expect(tree.get_by_role("status")).to_have_text("No such call.")
    tree.get_by_role("button", name="Unfold all").click()
    assert tree.locator('[aria-expanded="false"]').count() == 0
    assert tree.get_by_role("tree").evaluate("(tree) => tree.scrollWidth <= tree.clientWidth")


@pytest.mark.usefixtures("built_with_python")
def test_an_edited_story_draws_a_new_tree_whose_text_stays_text(page):
    cell = Cell(page, {"id": "deleted-pod"})
    cell.run(replaced(cell.code.input_value(), 'delete(f"pod/{pod}")', 'scale("rs/web", 8)'))
    tree = cell.result.locator(".kcm-calls")
    expect(tree).to_contain_text("slowStartBatch(7)")
    expect(tree).not_to_contain_text("The recording has no call")
    expect(tree.get_by_role("region")).to_contain_text("async def slow_start_batch(")
    expect(tree).to_contain_text("×4 in batch 3")
    expect(tree.locator(".kcm-calls-skipped")).to_have_text(["return successes, errors[0]"])
    tree.get_by_role("treeitem").filter(has_text="processNextWorkItem").first.click()
    expect(tree.locator(".kcm-calls-skipped").first).to_have_text("except ShutDown:")

    cell = Cell(page, {"id": "startup"})
    cell.run(replaced(cell.code.input_value(), 'job")', 'job", "--cluster-name=<img src=x>")'))
    expect(cell.result).to_contain_text("--cluster-name=<img src=x>")
    assert cell.result.locator("img").count() == 0


def test_the_table_leads_to_an_open_cell_that_links_to_its_go_function(watched):
    page = watched.page
    page.goto(f"{watched.origin}book/reference/go_names.html")
    row = page.get_by_role("row").filter(has_text="ReplicaSetController.addRS")
    row.get_by_role("link", name="ReplicaSet in depth").click()
    link = page.locator("p.kcm-export").get_by_role("link", name="addRS")
    expect(link).to_be_in_viewport()
    file = f"{SOURCE}pkg/controller/replicaset/replica_set.go"
    assert link.get_attribute("href").startswith(f"{file}#L")
    watched.check()
