"""The advice for a real cluster turns off only what this manager replaces."""

import re

import pytest

from kcm_lite.mini.advice import advise
from kcm_lite.mini.options import CONTROLLERS, new_config

KNOWN = CONTROLLERS | {"budget": object(), "my_TTL": object()}
NAME, NAMESPACE = "--leader-elect-resource-name", "--leader-elect-resource-namespace"
IN_SHOP = f"{NAMESPACE}=shop"


@pytest.mark.parametrize(
    ("flags", "entries", "lease"),
    [
        ("", "-replicaset,-deployment,-job", f"{NAME}=my-manager"),
        ("--controllers=budget,job", "-job", f"{NAME}=my-manager"),
        ("--controllers=budget,my_TTL", None, f"{NAME}=my-manager-budget"),
        ("--controllers=my_TTL", None, f"{NAME}=my-manager-my-ttl"),
        ("--controllers=job --namespace=shop", "-job", f"{NAME}=my-manager {IN_SHOP}"),
        ("--controllers=budget --namespace=shop", None, f"{NAME}=my-manager-budget {IN_SHOP}"),
        (f"--controllers=job --namespace=shop {NAME}=mine", "-job", ""),
        ("--controllers=job --leader-elect=false", "-job", ""),
    ],
)
def test_it_names_the_controllers_to_turn_off_and_a_lease(flags, entries, lease):
    advice = advise(new_config(*flags.split(), known=KNOWN))
    assert re.findall(r"Put (\S+) at the front", advice) == ([entries] if entries else [])
    assert re.findall(r"--leader\S+", advice) == lease.split()
    affects_others = bool(entries) and "--namespace" in flags
    assert ("kube-system, and no other manager may run" in advice) == affects_others
    assert "another name" not in advice
    new_config(*lease.split())  # the name is valid


def test_an_own_controller_with_a_built_in_name_can_be_renamed_instead():
    advice = advise(new_config(known=CONTROLLERS | {"job": object()}))
    assert re.findall(r"named (\w+) only observes, give it another name", advice) == ["job"]
