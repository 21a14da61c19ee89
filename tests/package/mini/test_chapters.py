"""The small manager keeps the promises of the six chapters."""

import pytest

from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.notebook import check_manager
from kcm_lite.notebook.rules.catalog import CHAPTERS


@pytest.mark.slow
@pytest.mark.parametrize("rule", [rule.name for group in CHAPTERS for rule in group.rules])
def test_the_small_manager_keeps(rule):
    result = check_manager(run, new_config, rule=rule, show=False)
    assert result.passed, str(result.rules[rule])
