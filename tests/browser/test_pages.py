"""Every page of the built book, in a browser: quiet, self-contained, readable, alive."""

import json
import re
from collections.abc import Iterator
from itertools import product
from pathlib import Path
from urllib.parse import urljoin

import pytest
from playwright.sync_api import Browser, BrowserContext, Locator, ViewportSize, expect

import kcm_lite
from kcm_book.releases import archive
from tests.browser.conftest import HEATMAP, KINDS_OF_PAGE, Watched, built_pages
from tests.browser.links import dead_links
from tests.support.browser import PAGE_BUDGET, moved_pages, new_context
from tests.support.livecell import BUTTON
from tests.support.tools import ROOT
from tests.support.trials import evenly_spaced, marked, trials

pytestmark = pytest.mark.book

SHARED_BUDGET = 1_980_000
"""Bytes of all that a page loads besides itself, without compression; 1.4 MB of them draw plots."""


def test_on_a_desktop(context: BrowserContext, site: Path, desktop_page: str) -> None:
    """No error, nothing from elsewhere; plots follow the theme; every control works by keyboard.

    All that without a server, from the file system.
    """
    watched = Watched(context.new_page(), site.as_uri() + "/")
    watched.open(desktop_page)
    assert watched.page.evaluate(MISLABELLED) == []
    plots_follow_the_theme(watched)
    explorers = watched.page.locator("figure.kcm-explorer:not(#kcm-opening *)")
    for explorer in explorers.all():
        fields = explorer.locator("input, select").all()
        assert fields
        start = [field.input_value() for field in fields]
        for field in fields:
            if not move(explorer, field):  # where the others stand now; where they began, it must
                for each, at in zip(fields, start, strict=True):
                    each.select_option(at) if each.get_attribute("type") is None else each.fill(at)
                assert move(explorer, field), f"{label_of(field)}: nothing ever changes"
    watched.check()


def test_on_a_phone(phone: Watched, site: Path, phone_page: str) -> None:
    """From a server: light; no error; no sideways scroll; text that stands out."""
    phone.page.emulate_media(color_scheme="light")
    phone.open(phone_page)
    assert phone.page.evaluate(MISLABELLED) == []
    # The browser can report a size of 0 for a file that an earlier page has put in its cache.
    sizes = [(site / path).stat().st_size for path in phone.page.evaluate(LOADED)]
    assert 0 < sum(sizes) <= SHARED_BUDGET
    assert phone.page.evaluate(WIDTH) <= 380
    assert phone.page.evaluate(SCROLLING_CODE) == []
    for slider in phone.page.locator(".kcm-controls input[type=range]").all():
        width, height, card = slider.evaluate(TARGET)
        assert not card or (width >= 0.85 * card and height >= 24)  # a folded one has no size
    assert phone.page.evaluate(SMALL_TARGETS) == []
    # A change of theme draws every plot again. The page on scale-down has a heatmap with labels.
    is_chosen = phone_page in (*KINDS_OF_PAGE, HEATMAP)
    for scheme in ("light", "dark") if trials(is_chosen, full=True) else ("light",):
        phone.page.emulate_media(color_scheme=scheme)
        phone.page.wait_for_function(
            "(scheme) => document.documentElement.dataset.theme === scheme", arg=scheme
        )
        labels = ".kcm-controls label", ".xtick text", ".kcm-tinted .heatmap-label text"
        for selector in ("article p", "article pre", *labels):
            phone.page.wait_for_function(FADED_IN, arg=selector)
            for ratio in phone.page.evaluate(CONTRASTS, selector):
                assert ratio >= 4.5, f"{selector} ({scheme})"
    phone.check()


SLIDER_GAPS = """
(panel) => {
  const text = document.createRange();
  text.selectNodeContents(panel.querySelector(".kcm-value"));
  const [track, value, label] = [panel.querySelector("input"), text, panel.children[1]]
    .map((part) => part.getBoundingClientRect());
  return [value.left - track.right, label.left - value.right];
}
"""


def test_a_value_is_much_nearer_to_its_slider_than_to_the_next_label(shared: Watched) -> None:
    shared.page.goto(f"{shared.origin}book/2_options_to_config.html")
    to_track, to_label = shared.page.locator(".kcm-controls").first.evaluate(SLIDER_GAPS)
    assert 0 < 3 * to_track < to_label


def test_a_phone_aligns_the_keys_of_an_item_in_a_yaml_list(phone):
    phone.open("book/guides/how_pods_behave.html")
    manifest = phone.page.locator(".highlight-yaml").first
    name = manifest.get_by_text("name", exact=True).last.bounding_box()
    image = manifest.get_by_text("image", exact=True).bounding_box()
    assert image["x"] == pytest.approx(name["x"], abs=1)


@pytest.mark.parametrize("side", ["primary", "secondary"])
def test_a_drawer_closes_after_a_choice(phone, side):
    page = phone.page
    page.goto(f"{phone.origin}book/4_job.html")
    page.locator(f".{side}-toggle").click()
    drawer = page.locator(f"#pst-{side}-sidebar-modal")
    link = drawer.locator("a[href^='#']:visible").last
    target = link.get_attribute("href")
    link.click()
    assert drawer.is_hidden()
    expect(
        page.locator("article h1" if target == "#" else f"{target} > :is(h2, h3)").first
    ).to_be_in_viewport()


def test_a_table_with_many_columns_is_readable_on_a_phone(phone):
    phone.page.goto(f"{phone.origin}book/reference/all_52_controllers.html")
    tables = phone.page.locator("table.kcm-lookup")
    assert tables.evaluate_all("(all) => all.filter((t) => t.scrollWidth > t.clientWidth)") == []
    description = tables.first.locator("td").nth(1)
    assert description.bounding_box()["width"] > 250
    assert "what it does" in description.evaluate("(td) => getComputedStyle(td, ':before').content")


def test_a_phone_wraps_the_sentences_of_the_rules(phone):
    phone.page.goto(f"{phone.origin}book/3_replicaset.html")
    rules = phone.page.locator(".cell_output pre", has_text="ok    A new pod is a copy")
    assert rules.evaluate("(pre) => 0 < pre.scrollWidth && pre.scrollWidth <= pre.clientWidth")
    assert phone.page.locator(".cell_output pre.kcm-table").count()  # tables still scroll


def test_the_label_of_a_labs_plot_follows_its_sliders(watched):
    watched.page.goto(f"{watched.origin}book/5_deployment.html")
    lab = watched.page.locator("#ask-your-own-question .kcm-explorer")
    lab.get_by_role("slider", name="surge").press("End")
    label = lab.locator(".kcm-plot").get_attribute("aria-label")
    assert label.startswith("Pods in a rollout. Settings: surge 10, shutdown 10. Last values: ")
    assert len(re.findall(r", pods \d+ at ", label)) == 3


def test_sources_on_a_phone(phone: Watched, site: Path) -> None:
    """The highlighted source of each module, which a reference links to."""
    paths = [path for path in built_pages(site) if path.startswith("_modules/")]
    for path in evenly_spaced(paths, usual=4):
        phone.page.goto(phone.origin + path)
        assert phone.page.evaluate(WIDTH) <= 380, path
    phone.check()


PHONE: ViewportSize = {"width": 380, "height": 800}


@pytest.fixture(scope="module")
def phone(browser: Browser, address: str) -> Iterator[Watched]:
    """One tab for all pages, so that the browser compiles their scripts only once."""
    with new_context(browser, viewport=PHONE, has_touch=True, color_scheme="light") as context:
        yield Watched(context.new_page(), address)


LOADED = """
performance.getEntriesByType("resource")
  .map(({name}) => decodeURIComponent(new URL(name).pathname).slice(1))
"""
TARGET = "(field) => [field.offsetWidth, field.offsetHeight, field.closest('figure').offsetWidth]"
SMALL_TARGETS = """
[...document.querySelectorAll("article :is(button, input, select, summary)")]
  .filter(({offsetHeight}) => offsetHeight > 0 && offsetHeight < 24)
  .map((target) => target.outerHTML.slice(0, 100))
"""
WIDTH = "Math.max(document.documentElement.scrollWidth, document.body.scrollWidth)"
SCROLLING_CODE = """
[...document.querySelectorAll(".cell_input pre, .highlight-python pre, .kcm-editor-scroller")]
  .filter((block) => block.scrollWidth > block.clientWidth).map((block) => block.textContent)
"""
# The rules summary-name, label-content-name-mismatch and nested-interactive of axe-core.
MISLABELLED = """
[...document.querySelectorAll("summary, button, [role=img]")].filter((node) => {
  if (!node.checkVisibility()) return false;
  if (node.role === "img") return node.querySelector("a, button, [tabindex]");
  const words = (text) => (text.toLowerCase().match(/[a-z]+/g) ?? []).join(" ");
  const [text, label] = [words(node.innerText), words(node.ariaLabel ?? "")];
  return label ? !label.includes(text) : node.matches("summary") && !text;
}).map((node) => node.outerHTML.slice(0, 200))
"""
# Only ancestors count besides the elements themselves, because a film keeps starting transitions.
FADED_IN = """
(selector) => !document.getAnimations().some(({ playState, effect: { target } }) =>
  playState === "running" && (target.matches(selector) || target.querySelector(selector)))
"""
CONTRASTS = """
(selector) => {
  const parse = (text) => (text.match(/[\\d.]+/g) ?? []).map(Number);
  const light = ([r, g, b]) => [r, g, b]
    .map((c) => c / 255).map((c) => (c <= 0.03928 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4))
    .reduce((sum, c, i) => sum + c * [0.2126, 0.7152, 0.0722][i], 0);
  const behind = (node) => {
    for (; node; node = node.parentElement) {
      const [r, g, b, a = 1] = parse(getComputedStyle(node).backgroundColor);
      if (a > 0.5) return [r, g, b];
    }
    return [255, 255, 255];
  };
  return [...document.querySelectorAll(selector)].slice(0, 20).map((node) => {
    const style = getComputedStyle(node);
    const colour = node instanceof SVGElement ? style.fill : style.color;
    const [a, b] = [light(parse(colour)), light(behind(node))].sort((x, y) => y - x);
    return (a + 0.05) / (b + 0.05);
  });
}
"""


LESSONS = sorted(path.stem for path in ROOT.glob("book/kubernetes/[0-9]*"))


@pytest.mark.parametrize("name", marked(LESSONS, usual=["09_replicaset_in_depth", "10_scale_down"]))
def test_a_lesson_is_short(shared, name):
    """It has at most 18 screens besides drawings, and eight folds besides its supporting code."""
    page = shared.page
    page.goto(f"{shared.origin}book/kubernetes/{name}.html")  # `open` would open that code too
    page.add_style_tag(content=".kcm-image { display: none !important }")
    assert page.evaluate("document.documentElement.scrollHeight") <= 18 * 800
    assert page.locator("article details:not(#supporting-code *)").count() <= 8
    assert page.locator("#supporting-code .cell:visible").count() == 0


def plots_follow_the_theme(watched: Watched) -> None:
    """Switch the theme: the first plot's colours change, the reader's zoom does not."""
    plots = watched.page.locator(".kcm-plot")
    if not plots.count():
        return
    plot = plots.first.element_handle()
    state = "(plot) => [plot._fullLayout.font.color, plot._fullLayout.xaxis?.range?.[0]]"
    watched.page.evaluate("(plot) => Plotly.relayout(plot, {'xaxis.range': [0.25, 1]})", plot)
    colour, zoom = watched.page.evaluate(state, plot)
    watched.page.evaluate(
        "document.documentElement.dataset.theme = "
        "document.documentElement.dataset.theme === 'dark' ? 'light' : 'dark'"
    )
    watched.page.wait_for_function(
        "([plot, colour]) => plot._fullLayout.font.color !== colour", arg=[plot, colour]
    )
    assert watched.page.evaluate(state, plot)[1] == zoom


def moved_to_an_end(explorer):
    """Move the first control, and wait for its plot."""
    plot, field = explorer.locator(".kcm-plot"), explorer.locator("input, select").first
    drawn, start = plot.get_attribute("data-drawn"), value(field)
    field.press("End")
    if value(field) == start:
        field.press("Home")
    expect(plot).not_to_have_attribute("data-drawn", drawn)


@pytest.mark.parametrize(
    "path", marked(["5_deployment", "kubernetes/23_autoscaling"], usual=["5_deployment"])
)
def test_a_plots_label_follows_the_controls_and_the_caption_is_announced(watched, path):
    watched.open(f"book/{path}.html")
    explorer = watched.page.locator(".kcm-explorer").first
    caption = explorer.locator("figcaption")
    before = caption.text_content()
    moved_to_an_end(explorer)
    assert caption.text_content() != before
    assert (
        explorer.locator(".kcm-plot").get_attribute("aria-label").endswith(caption.text_content())
    )
    assert caption.get_attribute("aria-live") == "polite"


def test_a_new_result_is_not_hidden_by_the_zoom_into_the_old_one(watched):
    watched.open("book/5_deployment.html")
    explorer = watched.page.locator(".kcm-explorer").first
    plot, area = explorer.locator(".kcm-plot"), explorer.locator(".nsewdrag").first
    x_range = "(plot) => plot._fullLayout.xaxis.range"
    start, _ = plot.evaluate(x_range)
    area.hover(position={"x": 200, "y": 50}, force=True)
    watched.page.mouse.down()
    area.hover(position={"x": 300, "y": 120}, force=True)
    watched.page.mouse.up()
    assert plot.evaluate(x_range)[0] > start
    explorer.locator(".legendtoggle").first.click()
    hidden = explorer.locator(".legend .traces[style*='opacity: 0.5']")
    expect(hidden).to_have_count(1)
    moved_to_an_end(explorer)
    assert plot.evaluate(x_range)[0] == start
    assert hidden.count() == 1  # the legend shows that choice, so it stays


def label_of(field: Locator) -> str:
    return str(field.evaluate("(field) => field.labels[0].firstElementChild.textContent"))


def move(explorer: Locator, field: Locator) -> bool:
    """Go through a control's values by keyboard; report whether anything else changed."""
    label = label_of(field)
    assert label
    before = appearance(explorer)
    field.focus()
    is_range = field.get_attribute("type") == "range"
    field.press("Home")
    values = [value(field)]
    key = "ArrowRight" if is_range else "ArrowDown"
    steps = int(field.get_attribute("max") or 0) if is_range else field.locator("option").count()
    changed = appearance(explorer) != before
    for _ in range(steps):
        field.press(key)
        values.append(value(field))
        changed = changed or appearance(explorer) != before
    assert len(set(values)) > 1, f"{label}: the keyboard does not move it"
    if is_range:
        shown = field.evaluate("(field) => field.nextElementSibling.textContent")
        assert field.get_attribute("aria-valuetext") == shown == values[-1]
    return changed


def value(field: Locator) -> str:
    return str(
        field.evaluate(
            "(field) => field.type === 'range' ? field.getAttribute('aria-valuetext') : field.value"
        )
    )


def appearance(explorer: Locator) -> str:
    """What the reader sees of an Explorer: the drawn data and the text."""
    explorer.page.wait_for_timeout(30)
    return str(
        explorer.evaluate(
            """(root) => {
              const plot = root.querySelector(".kcm-plot");
              const layers = plot ? [...plot.querySelectorAll("svg.main-svg")] : [];
              const text = root.querySelector(".kcm-readout")?.textContent;
              return JSON.stringify([text, layers.map((layer) => layer.innerHTML)]);
            }"""
        )
    )


def test_the_page_is_light_and_says_its_version(site: Path, page_path: str) -> None:
    content = (site / page_path).read_bytes()
    assert len(content) <= PAGE_BUDGET
    if page_path.startswith("book/"):
        assert f"kcm-lite {kcm_lite.__version__};" in content.decode()


def test_no_link_within_the_site_is_dead(site: Path) -> None:
    dead = dead_links(site)
    assert not dead, "\n".join(dead)


@pytest.mark.usefixtures("built_with_python")
def test_the_footer_leads_to_the_licenses(watched: Watched) -> None:
    watched.page.goto(f"{watched.origin}book/reference/glossary.html")
    watched.page.locator("footer").get_by_role("link", name="Licenses").click()
    watched.page.wait_for_url("**/site-licenses.html")
    names = watched.page.locator("article summary").all_text_contents()
    texts = dict(zip(names, watched.page.locator("article pre").all_text_contents(), strict=True))
    assert "Mozilla Public License" in texts["Pyodide"]
    assert "Python Software Foundation" in texts["CPython"]
    assert "Kirill Simonov" in texts["PyYAML"]
    assert "Luca Ongaro" in texts["CodeMirror, fflate, MiniSearch and their dependencies"]
    assert [name for name, text in texts.items() if "copyright" not in text.lower()] == []
    watched.check()


def test_the_first_address_leads_to_the_book(watched: Watched) -> None:
    watched.page.goto(watched.origin)
    watched.page.wait_for_url("**/book/index.html")
    watched.check()


def test_every_old_address_leads_to_a_page_and_is_not_searched(site: Path) -> None:
    released = (archive.FOLDER / "pages.txt").read_text(encoding="utf-8").split()
    moved, pages = moved_pages(), built_pages(site)
    index = (site / "searchindex.js").read_text(encoding="utf-8")
    searched = json.loads(index.removeprefix("Search.setIndex(").removesuffix(")"))["docnames"]
    for name in {*released, *moved}:
        path = f"{name}.html"
        content = (site / path).read_text(encoding="utf-8")
        # One is for browsers with scripts, and one for those without.
        targets = re.findall(r'(?:<script>location.replace\("|content="0; url=)([^"]+)"', content)
        if name in moved:
            assert [urljoin(path, target) for target in targets] == [f"{moved[name]}.html"] * 2
            path = f"{moved[name]}.html"
        assert path in pages, name
        assert (name in searched) == (name not in moved), name


@pytest.mark.parametrize(
    ("path", "groups"),
    [
        ("book/index.html", []),
        ("book/guides/serve_a_cluster.html", ["Guides"]),
        ("book/reference/glossary.html", ["Reference"]),
        ("book/reference/api/client.html", ["API reference"]),
    ],
)
def test_only_the_current_group_is_open_in_the_sidebar(
    site: Path, path: str, groups: list[str]
) -> None:
    content = (site / path).read_text(encoding="utf-8")
    assert re.findall(r">([^<]+)</a><details open", content) == groups
    assert content.count("</a><details>") > 2


@pytest.mark.parametrize(
    ("path", "others"),
    [
        ("book/index.html", []),
        ("book/4_job.html", []),
        ("book/kubernetes/10_scale_down.html", ["Startup and the core controllers"]),
    ],
)
def test_only_the_first_and_the_current_part_are_open_in_the_sidebar(site, path, others):
    content = (site / path).read_text(encoding="utf-8")
    parts = re.findall(r"<details open[^>]*><summary><p [^>]*><span [^>]*>([^<]+)", content)
    assert parts == ["Build a controller manager", *others]


def test_a_plot_without_javascript_says_what_it_shows(browser: Browser, address: str) -> None:
    with new_context(browser, java_script_enabled=False) as context:
        page = context.new_page()
        page.goto(f"{address}book/1_startup.html")
        plot = page.locator(".kcm-plot").first
        shown = plot.evaluate("(plot) => getComputedStyle(plot, '::before').content")
        assert "needs JavaScript" in shown
        assert str(plot.get_attribute("aria-label"))[:20] in shown


def test_an_old_address_leads_to_its_section(watched: Watched) -> None:
    watched.page.goto(f"{watched.origin}book/08c_job_pods.html?x=1#delete-excess-pods")
    watched.page.wait_for_url("**/book/kubernetes/12_job_policies.html?x=1#delete-excess-pods")
    watched.check()


def test_one_switch_opens_all_code_and_stays(watched: Watched) -> None:
    """Folded at first, a line for each fold; the choice holds on the next page."""
    folds = watched.page.locator(".cell:not(.tag_solution) > details.hide.above-input")
    for path, pressed in (
        ("book/kubernetes/09_replicaset_in_depth.html", "false"),
        ("book/kubernetes/13_deployment_in_depth.html", "true"),
    ):
        watched.open(path)
        switch = watched.page.locator(BUTTON.format(name="Show all code"))
        assert switch.get_attribute("aria-pressed") == pressed
        assert watched.page.locator("details.hide.above-input[open]").count() == (
            folds.count() if pressed == "true" else 0
        )
        assert re.search(r" · \d+ lines?$", folds.first.locator("summary p").first.inner_text())
        switch.press("Enter")
    assert watched.page.locator("details.hide.above-input[open]").count() == 0
    buttons = watched.page.locator(".bd-header-article button:visible").all()
    assert buttons
    for button in buttons:
        button.focus()
        expect(button).to_have_css("outline-style", "solid")
    watched.check()


def test_the_opening_explorer_is_at_the_top_and_in_place(watched: Watched) -> None:
    """A shared link sets both copies, and a reload returns to the one that was used."""
    page = watched.page
    watched.open("book/kubernetes/23_autoscaling.html")
    top = page.locator("#kcm-opening .kcm-explorer")
    in_place = page.locator(".tag_opening .kcm-explorer")
    expect(top).to_be_in_viewport()
    assert move(top, top.locator("input, select").first)

    field = in_place.locator("input, select").first
    start = value(field)
    field.press("End")
    if value(field) == start:
        field.press("Home")
    chosen = value(field)
    page.wait_for_function("history.state?.explorer > 0")
    page.reload()
    expect(in_place).to_be_in_viewport()
    assert value(top.locator("input, select").first) == value(field) == chosen != start
    watched.check()


def test_figures_say_what_they_show(site: Path, page_path: str) -> None:
    """Alt text for every plot, a caption for every Explorer, and an effect for every control."""
    content = (site / page_path).read_text(encoding="utf-8")
    labels = re.findall(r'<div class="kcm-plot" role="img" aria-label="([^"]*)"', content)
    assert "" not in labels and "Figure" not in labels
    figures = re.findall(r'<figure class="kcm-explorer">(.*?)</figure>', content, re.DOTALL)
    if 'id="kcm-opening"' in content:
        assert "<script" not in figures.pop(0), "the copy at the top repeats no data"
    for figure in figures:
        assert "<figcaption>" in figure
        data = re.search(r'<script type="application/json">(.*?)</script>', figure, re.DOTALL)
        assert data is not None
        assert dead_controls(json.loads(data[1])) == []


def dead_controls(explorer):
    """Return the labels of the controls that change neither the plot nor the readout."""
    controls = explorer["controls"]
    grid = product(*(range(len(control["options"])) for control in controls))
    shown = {
        position: [point.get(part) for part in ("data", "layout", "readout")]
        for position, point in zip(grid, explorer["points"], strict=True)
    }
    return [
        control["label"]
        for axis, control in enumerate(controls)
        if all(shown[at] == shown[(*at[:axis], 0, *at[axis + 1 :])] for at in shown)
    ]
