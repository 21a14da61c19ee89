"""The toolbar that appears when the reader points at a plot."""

import pytest

from kcm_lite import plot
from tests.support.library import JOB, cluster_after, job

pytestmark = pytest.mark.book

# An icon needs a contrast of 3:1. A translucent color has none that we could rely on.
IS_LEGIBLE = """(plot) => {
  const luminance = (color) => {
    const [r, g, b, alpha = 1] = color.match(/[\\d.]+/g).map(Number);
    const linear = (value) => ((value / 255 + 0.055) / 1.055) ** 2.4;
    return alpha < 1 ? NaN : 0.2126 * linear(r) + 0.7152 * linear(g) + 0.0722 * linear(b);
  };
  const icons = [...plot.querySelectorAll(".modebar-btn path")];
  return icons.length > 0 && icons.every((icon) => {
    const colors = [icon.style.fill, icon.closest(".modebar-group").style.backgroundColor];
    const [dark, light] = colors.map(luminance).sort((a, b) => a - b);
    return (light + 0.05) / (dark + 0.05) >= 3;
  });
}"""


def test_the_toolbar_is_legible_in_both_themes(watched):
    page = watched.page
    page.goto(f"{watched.origin}book/3_replicaset.html")
    page.locator("#kcm-opening").scroll_into_view_if_needed()
    first = page.locator("#kcm-opening .kcm-plot[data-drawn]")
    assert first.evaluate(IS_LEGIBLE)

    background = "(plot) => plot.querySelector('.modebar-group').style.backgroundColor"
    arguments = [first.element_handle(), first.evaluate(background)]
    page.emulate_media(color_scheme="dark")
    page.wait_for_function(f"([plot, light]) => ({background})(plot) !== light", arg=arguments)
    assert first.evaluate(IS_LEGIBLE)
    watched.check()


@pytest.mark.full
def test_a_saved_plot_does_not_offer_to_upload_itself(context, tmp_path):
    with cluster_after(job("sleep 5"), 10) as cluster:
        plot(cluster, JOB).write_html(path := tmp_path / "job.html")
    page = context.new_page()
    page.goto(path.as_uri())
    buttons = page.locator(".modebar-btn")
    buttons.first.wait_for(state="attached")
    titles = buttons.evaluate_all("all => all.map((button) => button.dataset.title)")
    assert "Zoom" in titles and not [title for title in titles if "Share" in title]
