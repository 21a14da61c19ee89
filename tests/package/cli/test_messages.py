"""Errors are full clauses with a remedy, and the report flags assertions that check too little."""

import ast
import re
from pathlib import Path

import pytest

import kcm_lite
from kcm_lite.cli import main

BASE = "id: s\nuntil: 5\n"


@pytest.fixture
def simulate(tmp_path, capsys):
    def run(text):
        path = tmp_path / "s.yaml"
        path.write_text(text)
        return main(["simulate", str(path)]), "".join(capsys.readouterr())

    return run


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("id: s\nobjects: []", 'line 1: until: the required key "until" is missing; set it to '),
        (BASE + "actions: [{at: 1, do: deletePod}]", "is missing; set it to one of oldest, "),
        (BASE + "actions: [{at: 1, do: drian}]", '"drian" (did you mean "drain"?)\n'),
        (BASE + "assertions: []", '"assertions" (did you mean "expect"?)\n'),
        (BASE + "zzz: []", 'unknown key "zzz"; allowed: actions, '),
        (BASE + "expect: [{pods: {node: 1}, count: 0}]", "want a node name such as node-1"),
        (BASE + "expect: [{path: a[0].b}]", "quote any value that contains brackets"),
    ],
)
def test_an_error_says_how_to_fix_the_input(simulate, text, message):
    code, output = simulate(text)
    assert code == 2 and message in output


def test_no_problem_starts_with_a_verb_that_lacks_a_subject():
    verb = re.compile(r"""f?['"](is|are|has|must|can|cannot be|requires|needs) """)
    found = [
        f"{path.name}:{node.lineno}"
        for path in Path(kcm_lite.__file__).with_name("sim").rglob("*.py")
        if "Problem(" in (source := path.read_text(encoding="utf-8"))
        for node in ast.walk(ast.parse(source))
        if isinstance(node, ast.Call) and getattr(node.func, "id", "") == "Problem"
        if any(verb.match(ast.unparse(argument)) for argument in node.args)
    ]
    assert not found


def test_simulate_without_input_suggests_an_example(capsys):
    with pytest.raises(SystemExit, match="2"):
        main(["simulate"])
    assert "kcm-lite simulate example:web" in capsys.readouterr().err


def test_only_a_node_that_never_existed_gets_a_note(simulate):
    actions = "actions: [{at: 1, do: addNode}, {at: 2, do: removeNode, node: 2}]\nexpect:\n"
    names = ("node1", "node-1", "node-2", "node-4")
    expect = "".join(f"- {{pods: {{node: {name}}}, count: 0}}\n" for name in names)
    code, output = simulate(BASE + actions + expect)
    assert code == 0 and output.count("no node named") == 1
    assert '"node1" existed during the run (did you mean "node-1"?)' in output


def test_only_an_interval_that_outlasts_the_run_gets_a_note(simulate):
    intervals = ("[1, 9]", "[1, 5]", "true", "6")
    expect = "".join(f"- {{always: {i}, pods: {{}}, count: 0}}\n" for i in intervals)
    code, output = simulate(f"{BASE}expect:\n{expect}")
    assert code == 0
    assert re.findall(r"expect\[(\d)\].always: the interval ends", output) == ["0", "3"]


def test_the_timeline_names_new_fields_and_the_end_of_a_fault(simulate):
    actions = "actions: [{at: 1, do: cordonNode, node: 1}, {at: 2, do: stallWatch, for: 1}]"
    _, output = simulate(BASE + actions)
    assert "user sets spec.unschedulable to true" in output
    assert "fault: stallWatch ended" in output


def test_the_manager_help_describes_the_flags_that_upstream_lacks(capsys):
    assert main(["controller-manager", "--help"]) == 0
    output = capsys.readouterr().out
    for flag in ("cluster FILE", "until TIME", "all", "real-time", "token TOKEN"):
        assert re.search(rf"^ +--{flag} +[A-Z]", output, re.M)


def test_the_help_says_that_a_dump_can_be_undecided(capsys):
    with pytest.raises(SystemExit, match="0"):
        main(["simulate", "--help"])
    output = " ".join(capsys.readouterr().out.split())
    assert "in a dump that has not settled, the status is 3" in output


@pytest.mark.parametrize("words", [["simulate", "example:web"], ["serve"], ["examples"]])
def test_an_unknown_flag_prints_the_usage_of_its_command(words, capsys):
    with pytest.raises(SystemExit, match="2"):
        main([*words, "--bogus"])
    err = capsys.readouterr().err
    assert err.startswith(f"usage: kcm-lite {words[0]} ")
    assert err.endswith("error: unrecognized arguments: --bogus\n")
