"""Which code makes every later call report its changes, and thereby slows a notebook down."""

import ast

import pytest

from kcm_lite.notebook.chapter.notices import Notices
from kcm_lite.notebook.chapter.workspace import Workspace
from kcm_lite.notebook.package import bindings


@pytest.fixture
def reports(monkeypatch):
    monkeypatch.setattr(bindings, "listener", None)

    def count(earlier, later="f(1)"):
        workspace = Workspace({}, Notices())
        bindings.rewritten(ast.parse(earlier), workspace)
        return ast.unparse(bindings.rewritten(ast.parse(later), workspace)).count("after_binding")

    return count


@pytest.mark.parametrize(
    "code",
    [
        "vars(sandbox)",
        "table.eval('a + b')",
        "stack.push(1)",
        "eval('1 + 1')",
        "exec(text, {})",
        "def f(a): return '{a}'.format(**locals())",
        "if __name__ == '__main__': pass",
        "'table' in globals() and globals()['table']",
        "get_ipython().run_line_magic('pwd', '')",
    ],
)
def test_a_form_that_cannot_change_the_variables_costs_nothing(reports, code):
    assert reports(code) == 0


@pytest.mark.parametrize(
    "code",
    [
        "vars()['A'] = 1",
        "locals().update(A=1)",
        "vars(sys.modules['__main__'])",
        "eval('(A := 1)')",
        "exec(text, {'variables': globals()})",
        "builtins.exec(text)",
        "shell = get_ipython()",
        "IPython.get_ipython().push(values)",
    ],
)
def test_after_any_other_form_calls_report_except_those_of_harmless_builtins(reports, code):
    assert reports(code) == 1
    assert reports(code, "sum(abs(i) for i in range(9))") == 0
