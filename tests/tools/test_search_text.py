"""What the site's search reads of raw HTML."""

from kcm_book.pages.search import searchable_text


def test_controls_are_left_out_and_only_blocks_end_a_word():
    html = (
        "<p>Why?</p><select><option>1</option><option>2</option></select><button>Run</button>"
        "<table><tr><td>7</td><td>0</td><td>Config<wbr>Map</td></tr></table>"
        "<script>code</script><figcaption>Because.</figcaption>"
    )
    assert searchable_text(html).split() == ["Why?", "7", "0", "ConfigMap", "Because."]


def test_a_players_help_is_left_out():
    html = '<figure class="kcm-film"><div class="kcm-about"><p>Help.</p></div></figure>Text.'
    assert searchable_text(html).split() == ["Text."]
