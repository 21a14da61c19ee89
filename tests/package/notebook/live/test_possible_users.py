"""The shortcut that finds the users of an edited name agrees with a look at every statement."""

import ast
import random
from importlib import import_module

import pytest

from kcm_lite.notebook.live.modules import Change, LoadedPackage, refers_to
from tests.support.tools import ROOT
from tests.support.trials import trials


def depends_on(module, statement, change):
    node = statement.node
    if isinstance(node, ast.ImportFrom):
        return node.module == change.module.__name__ and node.names[0].name == change.name
    uses = statement.uses
    return refers_to(module, uses.read | uses.called | uses.deferred, change)


@pytest.mark.slow
def test_no_statement_that_depends_on_a_name_is_skipped():
    modules = [
        import_module(".".join(path.relative_to(ROOT).with_suffix("").parts))
        for folder in ("reconcile", "controllers/replicaset", "controllers/job")
        for path in sorted(ROOT.glob(f"kcm_lite/{folder}/[a-z]*.py"))
    ]
    package = LoadedPackage()
    statements = [(module, each) for module in modules for each in package.statements(module)]
    changes = [Change(module, name, True) for module, each in statements for name in each.names]
    kinds = set()
    for change in random.Random(1).sample(changes, trials(200, full=len(changes))):
        expected = [user for user in statements if depends_on(*user, change)]
        candidates = package.possible_users(change, modules)
        assert [user for user in candidates if depends_on(*user, change)] == expected, change
        kinds.update(type(statement.node) for _, statement in expected)
    assert kinds >= {ast.ImportFrom, ast.Assign, ast.FunctionDef, ast.ClassDef}
