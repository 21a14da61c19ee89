"""The helpers of the last page, and the recipes of the project's README, on other kinds."""

import base64
import secrets
import textwrap
from contextlib import closing
from types import SimpleNamespace

import pytest

from kcm_lite._workbook.cells import read_cells
from kcm_lite.notebook._chapters import package, project
from kcm_lite.sim import Sandbox
from tests.book import guides
from tests.mini.workloads import crd

POLICY = {
    "podSelector": {},
    "policyTypes": ["Ingress"],
    "ingress": [{"from": [{"podSelector": {}}]}],
}


@pytest.fixture(scope="module")
def reader():
    """The names in the reader's package."""
    names = package.load(tuple(cell for cell in read_cells() if cell.module))
    names["API_VERSIONS"].update(Tenancy="example.com/v1", NetworkPolicy="networking.k8s.io/v1")
    yield SimpleNamespace(**names)
    package.load.cache_clear()
    package.current.clear()


@pytest.fixture
def sandbox():
    with closing(Sandbox(controllers=["garbage-collector", "deployment", "replicaset"])) as sandbox:
        yield sandbox


def start(reader, sandbox, kind, sync, *children):
    def build(client, informers):
        controller = reader.Controller(client, informers, kind, sync)
        for child in children:
            reader.watch_children(controller, child)
        return controller

    sandbox.start(reader.run, reader.new_config("--leader-elect=false", known={"own": build}))
    sandbox.run_for(10)


def start_tenancy(reader, sandbox, exact):
    async def sync(controller, key):
        tenancy = controller.cache[key]
        owned = {"name": key, "ownerReferences": [reader.owner_reference(tenancy)]}
        metadata = owned | {"labels": tenancy["spec"]["labels"]}
        await reader.ensure(controller, {"kind": "Namespace", "metadata": metadata})
        policy = {"kind": "NetworkPolicy", "metadata": owned | {"namespace": key}, "spec": POLICY}
        await reader.ensure(controller, policy, exact)

    sandbox.apply(crd("Tenancy", "tenancies", "Cluster"))
    header = {"apiVersion": "example.com/v1", "kind": "Tenancy", "metadata": {"name": "acme"}}
    sandbox.apply(header | {"spec": {"labels": {"tier": "gold", "team": "a"}}})
    start(reader, sandbox, "Tenancy", sync, "Namespace", "NetworkPolicy")
    assert [r.method for r in sandbox.requests if r.method != "GET"] == ["POST", "POST"]


def test_a_label_that_is_no_longer_desired_is_removed_and_those_of_others_stay(reader, sandbox):
    start_tenancy(reader, sandbox, exact=False)
    sandbox.patch("namespace/acme", {"metadata": {"labels": {"theirs": "yes"}}})
    sandbox.patch("tenancy/acme", {"spec": {"labels": {"tier": None}}})
    sandbox.run_for(10)
    labels = sandbox.read("namespace/acme")["metadata"]["labels"]
    assert labels.keys() == {"team", "theirs", "kubernetes.io/metadata.name"}


@pytest.mark.parametrize("exact", [False, True])
@pytest.mark.parametrize(
    ("edit", "only_adds"),
    [
        ({"ingress": [{"from": [{"ipBlock": {"cidr": "0.0.0.0/0"}}]}]}, False),
        ({"ingress": [{"from": [{"namespaceSelector": {}}]}]}, False),
        ({"podSelector": {"matchLabels": {"no": "pod"}}}, True),
    ],
)
def test_an_edit_is_undone_unless_it_only_adds_a_field(reader, sandbox, edit, only_adds, exact):
    start_tenancy(reader, sandbox, exact)
    sandbox.patch("networkpolicy/acme", {"spec": edit}, namespace="acme")
    sandbox.run_for(10)
    is_undone = sandbox.read("networkpolicy/acme", namespace="acme")["spec"] == POLICY
    assert is_undone == (exact or not only_adds)


def test_someone_elses_deployment_is_left_alone_and_the_website_is_not_ready(reader, sandbox):
    sandbox.ensure_namespace("my-operator")
    sandbox.apply(reader.CRD)
    sandbox.apply(reader.EXAMPLE)
    theirs = reader.new_deployment(sandbox.read("website/blog"))
    sandbox.apply(theirs | {"apiVersion": "apps/v1", "metadata": {"name": "blog"}})
    sandbox.start(reader.run, reader.operator_config()).run_for(30)
    assert sandbox.read("deployment/blog")["metadata"]["generation"] == 1
    assert reader.condition(sandbox.read("website/blog"), "Ready")["status"] == "False"
    assert "already exists" in sandbox.log[-1][2]


def test_a_deleted_record_is_published_again(reader, sandbox):
    sandbox.ensure_namespace("my-operator")
    sandbox.apply(reader.CRD)
    sandbox.apply(reader.EXAMPLE.replace("blog", "www.blog"))
    sandbox.start(reader.run, reader.operator_config()).run_for(30)
    sandbox.delete("configmap/default.www.blog", namespace="my-operator")
    sandbox.run_for(1)
    assert sandbox.read("configmap/default.www.blog", namespace="my-operator")


def test_the_recipes_of_the_readme(reader, sandbox):
    blocks = guides.blocks(project.TEMPLATE / "README.md.txt")
    body = "".join(text for language, text in blocks if language == "python")
    names = vars(reader) | {"base64": base64, "secrets": secrets}
    header = "async def sync(controller, key):\n    website = controller.cache[key]\n"
    exec(header + textwrap.indent(body, "    "), names)
    sandbox.apply(reader.CRD)
    sandbox.apply(reader.EXAMPLE)
    metadata = {"namespace": "my-operator", "name": "shared"}
    sandbox.apply(
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"a": "b"}}
    )
    start(reader, sandbox, "Website", names["sync"], "Secret", "ConfigMap")
    password = sandbox.read("secret/blog")["data"]
    sandbox.inject({"fault": "crashManager"})
    sandbox.patch("website/blog", {"spec": {"pages": {"not/valid": "x"}}})
    sandbox.run_for(10)
    assert sandbox.read("secret/blog")["data"] == password
    shared = sandbox.read("configmap/shared", namespace="my-operator")["data"]
    assert sorted(shared.values()) == ["b", "default/blog"]
    assert "not/valid" in reader.condition(sandbox.read("website/blog"), "Ready")["message"]
