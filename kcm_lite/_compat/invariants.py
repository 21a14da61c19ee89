"""Released subsets of `kcm_lite.sim.checks.invariants.RULES`."""

from kcm_lite.sim.checks.invariants import RULES

CLOCKWORK = {name: RULES[name] for name in ("once", "bounds")}
NAMESPACES = {name: RULES[name] for name in ("emptied", "account")}
SETS = {name: RULES[name] for name in ("numbered", "in order", "one a node")}
NODES = {name: RULES[name] for name in ("vouched", "evicted", "forced", "noted")}
SERVICES = {name: RULES[name] for name in ("reachable", "within")}
