"""The tool that checks the table of Go names, on a small checkout of our own."""

import pytest

from kcm_lite.notebook.calls.names import GoFunction
from tools import go_names

FILE = "pkg/controller/fleet/fleet.go"
SOURCE = """
func NewFleet() *Fleet {
\tf.enqueueShip = f.enqueue
}

func (f *Fleet) addShip(ship *Ship) {
\tf.route(ship) // does not call sink(ship)
}

func (f *Fleet) route(ship *Ship) { f.enqueueShip(ship) }

func (f *Queue[T]) enqueue(ship *Ship) {
}

func sink(ship *Ship) {
}
"""


@pytest.mark.parametrize(
    ("file", "name", "callers", "problem"),
    [
        (FILE, "Queue.enqueue", ("Fleet.addShip",), None),
        ("", "Fleet.launch", (), None),
        (FILE, "Fleet.enqueue", (), f"{FILE} has no function Fleet.enqueue"),
        (FILE, "sink", ("Fleet.addShip",), "Fleet.addShip does not call sink"),
        ("", "sink", (), f"sink is listed as gone, but {FILE} has it"),
    ],
)
def test_a_row_is_compared_with_the_source(tmp_path, file, name, callers, problem):
    (tmp_path / FILE).parent.mkdir(parents=True)
    (tmp_path / FILE).write_text(SOURCE, encoding="utf-8")
    rows = [
        GoFunction("Fleet", FILE, "Fleet.addShip", callers=("informer",)),
        GoFunction("Fleet", file, name, callers=callers),
    ]
    assert list(go_names.problems(tmp_path, rows)) == ([problem] if problem else [])


def test_the_extraction_finds_the_exact_lines_of_each_function(tmp_path):
    functions = {
        "Moor": "// Moor has\n// a comment.\nfunc Moor() {\n\tif full {\n\t}\n}",
        "Dock.Moor": "func (d *Dock) Moor() int { return 1 } // not {",
        "Buoy.Moor": "func (Buoy) Moor() {}",
        "Chart.Moor": "func (c Chart[K, V]) Moor(\n\tship interface{},\n) struct{} {\n}",
        "MoorAll": "func MoorAll[T interface{ ~[]int }](ships T) {\n}",
        "flag": 'func flag() {\n\traise(`\n}\nfunc ghost() {`, \'}\', "\\"}//")\n}',
        "drift": "func drift() {\n\t/* it's\n}\n*/\n}",
    }
    text = "\n\n".join(["/*\nfunc wreck() {}\n*/", *functions.values(), "func truncated() {"])
    (tmp_path / "harbor.go").write_text(text, encoding="utf-8")
    (found,) = go_names.extract([tmp_path / "harbor.go"])
    assert {name: function["source"] for name, function in found.items()} == functions
    for function in found.values():
        lines = text.splitlines()[function["first"] - 1 : function["last"]]
        assert lines == function["source"].splitlines()
    assert found["Moor"]["body"] == ["", "", "", "if full {", "}", "}"]
    assert found["Chart.Moor"]["body"] == ["", "", "", "}"]
    rows = [GoFunction("Harbor", "harbor.go", "Moor")]
    assert go_names.anchors(tmp_path, rows) == {"harbor.go": {"Moor": "L5-L10"}}


def test_another_folder_is_rejected(tmp_path, capsys):
    with pytest.raises(SystemExit):
        go_names.main([str(tmp_path)])
    assert "pass the root of a Kubernetes checkout" in capsys.readouterr().err
