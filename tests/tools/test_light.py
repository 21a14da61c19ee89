"""What the site leaves out of the theme, and what it must not."""

import re

import pytest
from plotly.offline import get_plotlyjs_version

from kcm_book.assets import light


def test_the_small_plotly_is_the_one_of_the_python_package() -> None:
    assert get_plotlyjs_version() == light.PLOTLY.version, "run make pins"


@pytest.mark.parametrize(
    "rule",
    [
        "p{a:b}",
        ".used{a:b}",
        ".gone,.used p{a:b}",
        ".used:not(.gone){a:b}",
        ".used:not(:is(.gone,.gone2)){a:b}",
        "/* of gone.css */ .used{a:b}",
        ".gone\\:8{a:b}",
        '@import url("gone.css");',
        "@keyframes k{12.5%{a:b}}",
        "@font-face{src:url(gone.woff)}",
        "@media (min-width:1px){.used{a:b}}",
    ],
)
def test_a_rule_stays_that_an_element_may_need(rule: str) -> None:
    assert light.keep_used(f"{rule}.gone{{c:d}}", {"used"}) == rule


def test_a_licence_stays_without_its_rule() -> None:
    assert light.keep_used("/*! by A */ /* b */ .gone{a:b}", set()) == "/*! by A */"


def test_icons_become_pictures() -> None:
    icons = light.drawings('{sun:[512,256,[9728,"x"],"f185","M0 0L9 9z"]}')
    sheet = light.draw_icons('.fa-sun:before{content:"\\f185"}.fa-x:before{content:"\\f00"}', icons)
    assert sheet.startswith(
        '.fa-sun:before{content:"";width:2em;--kcm-icon:url("data:image/svg+xml,'
    )
    assert "%3Cpath d=%22M0 0L9 9z%22/%3E" in sheet
    assert sheet.endswith('.fa-x:before{content:"\\f00"}')


def test_every_icon_of_the_theme_has_a_picture() -> None:
    icons = light.drawings((light.THEME / light.ICONS).read_text(encoding="utf-8"))
    sheet = (light.THEME / "styles/pydata-sphinx-theme.css").read_text(encoding="utf-8")
    assert re.findall(r'\.fa-[\w-]+:before\{content:"[^"]', light.draw_icons(sheet, icons)) == []
    assert "--kcm-outline" in icons["f005"], "a star has two styles"
