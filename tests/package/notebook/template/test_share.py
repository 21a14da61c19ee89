"""The guide's recipe for a variable number of children, which copies Secrets."""

from contextlib import closing
from importlib.machinery import ModuleSpec
from importlib.util import module_from_spec

import pytest

from kcm_lite.notebook.downloads import project
from kcm_lite.sim import Sandbox
from kcm_lite.testing import assert_fault_tolerant
from tests.package.mini.workloads import crd
from tests.support import guides

NAMESPACES = [
    {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "labels": {"tier": name}}}
    for name in ("a", "b", "test", "live")
]
SETUP = [crd("Share", "shares", "Namespaced"), *NAMESPACES]


@pytest.fixture(scope="module")
def operator(reader):
    blocks = guides.blocks(project.TEMPLATE / "TOOLKIT.md.txt")
    (text,) = (text for _, text in blocks if text.startswith("# my_manager/share.py"))
    exec(text, names := vars(module_from_spec(ModuleSpec("my_manager.share", None))))
    known = {"share": reader.supervised(names["new_share_controller"])}
    config = reader.new_config("--leader-elect=false", known=known)
    return lambda connection: reader.run(connection, config)


def objects_of(team):
    metadata = {"namespace": team, "name": "login"}
    spec = {"secretName": "login", "namespaceLabels": {"tier": "test"}}
    return [
        {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": {team: "eA=="}},
        {"apiVersion": "example.com/v1", "kind": "Share", "metadata": metadata, "spec": spec},
    ]


def copies(sandbox):
    secrets = sandbox.read_all("secrets", namespace="")
    found = {each["metadata"]["namespace"]: list(each["data"]) for each in secrets}
    return {namespace: found[namespace] for namespace in found.keys() - {"a", "b"}}


def move(sandbox):
    sandbox.patch("share/login", {"spec": {"namespaceLabels": {"tier": "live"}}}, namespace="a")


def delete(sandbox):
    sandbox.delete("share/login", namespace="a")


def test_two_shares_do_not_fight_over_a_copy(reader, operator):
    def after(step):
        sandbox.apply(step) if isinstance(step, list) else step(sandbox)
        sandbox.run_for(60)
        return copies(sandbox)

    def ready(team):
        return reader.condition(sandbox.read("share/login", namespace=team), "Ready")

    with closing(Sandbox(controllers=[], nodes=0)) as sandbox:
        sandbox.apply(SETUP)
        sandbox.start(operator)
        assert after(objects_of("a")) == {"test": ["a"]}
        copy = sandbox.read("secret/login", namespace="test")
        after(objects_of("b"))
        assert sandbox.read("secret/login", namespace="test") == copy
        assert ready("a")["status"] == "True" and "is not ours" in ready("b")["message"]
        assert after(move) == {"live": ["a"], "test": ["b"]}
        sandbox.patch("secret/login", {"metadata": {"annotations": None}}, namespace="live")
        sandbox.delete("secret/login", namespace="test")
        assert after([]) == {"live": ["a"], "test": ["b"]}
        assert after(delete) == {"test": ["b"]}
        assert after(lambda _: sandbox.delete("secret/login", namespace="b")) == {}
        assert ready("b")["reason"] == "NoSource"


@pytest.mark.slow
def test_it_passes_the_search(operator):
    def expect_a_copy(sandbox):
        assert copies(sandbox) == {"live": ["a"]}

    def create(sandbox):
        sandbox.apply(objects_of("a"))

    steps = [create, move, expect_a_copy, delete]
    setup = [lambda sandbox: sandbox.apply(SETUP)]
    assert "No fault changed" in assert_fault_tolerant(operator, steps, setup=setup, controllers=[])
