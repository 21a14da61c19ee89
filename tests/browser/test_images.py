"""A drawing follows the site's theme, and fits a phone."""

import pytest

from tests.support.livecell import Reader

pytestmark = pytest.mark.book

SWITCH_THEME = "(theme) => { document.documentElement.dataset.theme = theme; }"
BRIGHTNESS = """async (bytes) => {
  const canvas = new OffscreenCanvas(20, 20).getContext("2d");
  canvas.drawImage(await createImageBitmap(new Blob([new Uint8Array(bytes)])), 0, 0, 20, 20);
  const reds = canvas.getImageData(0, 0, 20, 20).data.filter((_, index) => index % 4 === 0);
  return reds.reduce((sum, red) => sum + red) / reds.length;
}"""


def theme_of(image):
    """A script cannot read the styles inside an image, so this looks at a screenshot."""
    return "light" if image.page.evaluate(BRIGHTNESS, list(image.screenshot())) > 128 else "dark"


def test_a_drawing_follows_the_sites_theme_and_is_printed_light(watched):
    page = watched.page
    page.set_viewport_size({"width": 360, "height": 800})
    page.add_init_script("localStorage.mode = 'light'")  # the default follows the system
    Reader(watched).open(2)
    image = page.locator(".kcm-image img.dark-light").first
    box = image.bounding_box()
    assert box["x"] + box["width"] <= 360
    for system, theme in ("dark", "light"), ("light", "dark"):
        page.emulate_media(color_scheme=system)
        page.evaluate(SWITCH_THEME, theme)
        assert theme_of(image) == theme
        assert image.evaluate("(image) => getComputedStyle(image).filter") == "none"
    page.emulate_media(media="print", color_scheme="dark")
    assert theme_of(image) == "light"
    watched.check()
