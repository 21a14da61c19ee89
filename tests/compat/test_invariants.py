"""The modules that were merged into ``invariants`` still provide their own rules."""

from kcm_lite.sim.checks import clockwork, invariants, namespaces, nodes, services, sets


def test_each_released_module_has_its_share_of_the_rules():
    tables = [module.RULES for module in (clockwork, namespaces, sets, nodes, services)]
    assert [len(table) for table in tables] == [2, 2, 3, 4, 2]
    rules = [rule for table in tables for rule in table.items()]
    assert len(set(rules)) == len(rules)
    assert set(rules) <= set(invariants.RULES.items())
