"""The outputs and images that ``make export`` saves in notebooks."""

import base64
import json
import re
import subprocess
import uuid

import nbformat
import pandas as pd
import plotly.graph_objects as go
import pytest
from IPython import display
from IPython.core.formatters import DisplayFormatter
from nbformat.v4 import new_code_cell, new_notebook, new_output

from kcm_book.export import figure_images, fresh_outputs, outputs, verdicts
from kcm_book.page_lists import HOUSE_PAGES, OTHERS, WITH_OUTPUTS
from kcm_lite.notebook import answers
from kcm_lite.viz.explorer import Control, Explorer
from kcm_lite.viz.show import Lookup


def bar(height):
    return go.Figure(go.Bar(y=[height]))


def ran(data):
    return [new_code_cell("draw()", outputs=[new_output("display_data", data)])]


def plotted(height, caption="A bar."):
    figure = bar(height).update_layout(meta={"caption": caption})
    return ran({outputs.PLOTLY: json.loads(figure.to_json())})


def saved(path):
    return nbformat.read(path, as_version=4).cells[0].outputs


@pytest.fixture
def path(tmp_path):
    nbformat.write(new_notebook(cells=[new_code_cell("draw()")]), tmp_path / "page.ipynb")
    return tmp_path / "page.ipynb"


@pytest.fixture
def drawn(monkeypatch):
    """The height of each bar that the browser has been asked to draw."""
    heights = []

    def draw(figures, _browser):
        heights.extend(figure["data"][0]["y"][0] for figure in figures.values())
        return dict.fromkeys(figures, f"image{len(heights)}")

    monkeypatch.setattr(figure_images, "draw", draw)
    monkeypatch.setattr(figure_images, "find_browser", lambda: "chromium")
    return heights


def test_an_image_is_drawn_again_only_when_its_data_changes(path, drawn):
    for cells in plotted(1), plotted(1, "Reworded."), plotted(2):
        assert outputs.save(path, cells)
    image, caption = saved(path)
    assert drawn == [1, 2]
    assert (image.data["image/png"], caption.data["text/markdown"]) == ("image2", "A bar.")


def test_an_image_that_jupyterlab_has_replaced_comes_back_from_git(path, drawn):
    without_image = path.read_bytes()
    outputs.save(path, plotted(1))
    committed = path.read_bytes()
    for command in ("init", "add .", "-c user.name=a -c user.email=a@b commit --no-gpg-sign -m a"):
        subprocess.run(["git", *command.split()], cwd=path.parent, check=True, capture_output=True)
    path.write_bytes(without_image)
    outputs.save(path, plotted(1))
    assert (drawn, path.read_bytes()) == ([1], committed)


def test_without_a_browser_a_changed_figure_has_a_warning(path, drawn, monkeypatch, capsys):
    outputs.save(path, plotted(1))
    monkeypatch.setattr(figure_images, "find_browser", lambda: None)
    assert outputs.save(path, plotted(1))
    assert not outputs.save(path, plotted(2))
    assert "KCM_LITE_CHROMIUM" in capsys.readouterr().err
    assert "image/png" not in saved(path)[0].data


def displayed(value):
    return ran(DisplayFormatter().format(value)[0])


def drawing():
    name = f"p{uuid.uuid4().hex[:10]}"
    return display.SVG(f'<svg><clipPath id="{name}"/><g clip-path="url(#{name})"/></svg>')


class Report:
    def __init__(self, html):
        self.html = html

    def __repr__(self):
        return "Two pods"

    def _repr_html_(self):
        return self.html


@pytest.mark.parametrize(
    ("make", "kind"),
    [
        (lambda: Report(f'<b id="{uuid.uuid4()}">Two pods</b>'), "text/html"),
        (lambda: pd.DataFrame({"pods": [1, 2]}).style.highlight_max(), "text/html"),
        (lambda: display.HTML(pd.DataFrame({"pods": [1]}).to_html()), "text/html"),
        (lambda: display.Markdown("**Two** pods"), "text/markdown"),
        (lambda: display.Math("2^n"), "text/latex"),
        (lambda: display.JSON({"pods": 2}), "text/plain"),
        (lambda: display.Image(b"pixels", format="png"), "image/png"),
        (drawing, "image/svg+xml"),
    ],
)
def test_an_ordinary_output_is_saved_and_is_the_same_in_each_run(path, capsys, make, kind):
    outputs.save(path, displayed(make()))
    first = path.read_text()
    outputs.save(path, displayed(make()))
    assert path.read_text() == first and not re.search("0x|object>", first)
    assert kind in saved(path)[0].data
    assert not capsys.readouterr().err


@pytest.mark.parametrize(
    ("html", "is_kept"), [("<b>Two pods</b>", True), ("<script>draw()</script>", False)]
)
def test_an_objects_own_text_is_saved_with_its_html_unless_that_has_a_script(path, html, is_kept):
    outputs.save(path, displayed(Report(html)))
    data = saved(path)[0].data
    assert data.pop("text/plain") == "Two pods"
    assert data == ({"text/html": html} if is_kept else {})


def test_highlighted_code_is_saved_with_its_source_and_without_latex(path):
    outputs.save(path, displayed(display.Code("replicas: 3", language="yaml")))
    data = saved(path)[0].data
    assert (data["text/plain"], set(data)) == ("replicas: 3", {"text/html", "text/plain"})


def test_a_warning_is_saved_without_the_process_id(path):
    (cell,) = displayed(1)
    text = "/tmp/ipykernel_159/1187.py:2: UserWarning: no labels"
    cell.outputs = [nbformat.v4.new_output("stream", name="stderr", text=text)]
    outputs.save(path, [cell])
    assert saved(path)[0].text == "<cell>:2: UserWarning: no labels"


@pytest.mark.parametrize("value", [object(), [object()], display.HTML("<script>draw()</script>")])
def test_an_output_that_cannot_be_saved_has_a_warning(path, capsys, value):
    (cell,) = displayed(value)
    assert outputs.save(path, [cell])
    assert f"#{cell.id}: an output is saved only as" in capsys.readouterr().err
    assert "0x" not in path.read_text()


@pytest.mark.parametrize("passed", [True, False])
def test_a_failed_check_has_a_warning(path, monkeypatch, passed):
    monkeypatch.setattr(answers, "current_shell", object)
    monkeypatch.setattr(display, "display", lambda data, raw: outputs.save(path, ran(data)))
    answers.show_verdict(passed)
    assert any(verdicts.failures(path)) != passed


def test_a_notebook_that_was_edited_while_it_ran_is_left_alone(path, drawn):
    path.write_text(edited := path.read_text().replace("draw()", "mine()"))
    assert not outputs.save(path, plotted(1))
    assert path.read_text() == edited


@pytest.mark.parametrize("only_start", ["", "1"], ids=["build", "export"])
def test_a_widget_is_saved_at_its_starting_values(path, drawn, monkeypatch, only_start):
    monkeypatch.setenv("KCM_STATIC_BOOK", "1")
    monkeypatch.setenv("KCM_STARTING_VALUES_ONLY", only_start)
    grid = {"a": Control([10, 20, 30], unit="s"), "b": [1, 2]}
    data = Explorer(lambda a, b: bar(a + b), grid, start={"a": 20})._repr_mimebundle_()
    assert len(data[outputs.EXPLORER]["points"]) == (1 if only_start else 6)
    outputs.save(path, ran(data))
    assert drawn == [21] and "a = 20 s, b = 1" in saved(path)[0].data["text/markdown"]


@pytest.mark.parametrize(
    ("source", "module", "is_fresh"),
    [
        ("draw()", b'"""Reworded."""\nA = 1', True),
        ("draw()", b"A = 2", False),
        ("inspect.getsource(a)", b'"""Reworded."""\nA = 1', False),
    ],
)
def test_a_notebook_runs_only_after_a_change_that_it_can_show(path, source, module, is_fresh):
    path.write_text(path.read_text().replace("draw()", source))
    record = path.with_name("record.json")
    outputs.FreshOutputs(record, {"a.py": b"A = 1"}).add(path)
    assert (path in outputs.FreshOutputs(record, {"a.py": module})) == is_fresh


def test_a_reference_table_is_saved_as_html_whose_long_values_can_wrap(path):
    table = Lookup([{"controller": "job"}])
    outputs.save(path, ran({"text/html": table._repr_html_(), "text/plain": repr(table)}))
    assert "<td>job</td>" in saved(path)[0].data["text/html"]


@pytest.mark.parametrize("page", [p for p in WITH_OUTPUTS if p in OTHERS])
def test_a_corrected_docstring_runs_no_page_after_the_first_part(page, tmp_path):
    record = tmp_path / "record.json"
    outputs.FreshOutputs(record, {"a.py": b'"Teh."'}).add(outputs.ROOT / page)
    assert outputs.ROOT / page in outputs.FreshOutputs(record, {"a.py": b'"The."'})


def test_other_outputs_as_after_a_merge_make_a_notebook_run(path, drawn):
    fresh = outputs.FreshOutputs(path.with_name("record.json"), {})
    fresh.add(path)
    assert path in fresh
    outputs.save(path, plotted(1))
    assert path not in fresh


@pytest.mark.parametrize(
    ("old", "new", "is_fresh"),
    [
        ('def f():\n    "One."\nf()', 'def f():\n    "Two."  # why\nf()', True),
        ('"One."', '"Two."', False),
        ("f()", "f();", False),
        ("#| export mini.a\nA = 1", "#| export mini.b\nA = 1", False),
        ('def f():\n    "One."\nhelp(f)', 'def f():\n    "Two."\nhelp(f)', False),
    ],
)
def test_a_notebooks_own_docstring_counts_only_if_it_is_shown(path, old, new, is_fresh):
    fresh = outputs.FreshOutputs(path.with_name("record.json"), {})
    nbformat.write(new_notebook(cells=[new_code_cell(old, id="a")]), path)
    fresh.add(path)
    nbformat.write(new_notebook(cells=[new_code_cell(new, id="a")]), path)
    assert (path in fresh) == is_fresh


@pytest.mark.parametrize(
    "name", [n for n in outputs.WITH_OUTPUTS if f"book/{n}.ipynb" in HOUSE_PAGES]
)
def test_a_saved_notebook_is_small_and_shows_its_figures(name):
    """tests/browser checks that they are the figures of the build."""
    content = (outputs.ROOT / f"book/{name}.ipynb").read_bytes()
    assert len(content) < 600_000 and not re.search(b"kcm-film|widget-(view|state)", content)
    for cell in nbformat.reads(content.decode(), as_version=4).cells:
        images = outputs.images_in([cell]).values()
        is_widget = {"widget", "interact"} & set(cell.metadata.get("tags", ()))
        if is_widget or "[Plot]" in str(cell.get("outputs")):
            assert images, f"{cell.id} has no image; run make export"
        assert all(base64.b64decode(image).startswith(b"\x89PNG") for image in images)


@pytest.mark.slow
def test_a_fresh_clone_runs_only_what_local_work_can_affect(path, tmp_path_factory):
    def git(folder, command):
        words = ["git", "-c", "user.name=a", "-c", "user.email=a@b", *command.split()]
        subprocess.run(words, cwd=folder, check=True, capture_output=True)

    def stale():
        record = tmp_path_factory.mktemp("build") / "record.json"
        fresh_outputs.start_from_git(clone, record, paths)
        fresh = outputs.FreshOutputs(record, fresh_outputs.inputs_of(clone))
        return [each for each in paths if each not in fresh]

    clone = tmp_path_factory.mktemp("clone")
    paths = [clone / path.name, clone / "other.ipynb"]
    path.with_name("other.ipynb").write_bytes(path.read_bytes())
    path.with_name("requirements.txt").write_text("a==1")
    assert not fresh_outputs.start_from_git(path.parent, path.with_name("record.json"), [path])
    for command in ("init", "add .", "commit --no-gpg-sign -m a", f"clone . {clone}"):
        git(path.parent, command)
    paths[0].write_text(path.read_text().replace("draw()", "draw(1)"))
    assert stale() == paths[:1]
    (clone / "requirements.txt").write_text("a==2")
    git(clone, "commit --no-gpg-sign -am b")
    assert stale() == paths
