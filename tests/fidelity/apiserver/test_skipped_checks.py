"""``serve`` warns about exactly the requests that a real server passes to a webhook or a policy."""

import pytest

from kcm_lite.testing.served import served
from tests.fidelity.apiserver.client import Client, Pair
from tests.support.controlplane import ABSENT_COMPONENTS
from tests.support.manifests import config_map, manifest, secret
from tests.support.serve import MERGE, collection_of
from tests.support.webhooks import ADMISSION, SKIPPED, announced, rule, webhook

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings(f"ignore:{SKIPPED}")]


def labeled(obj, **labels):
    return {**obj, "metadata": {**obj["metadata"], "labels": labels}}


@pytest.fixture(scope="module")
def simulated_server():
    """A separate server, so that the shared one has no skipped checks to warn about."""
    with served(controllers="-*", nodes=0, disable=ABSENT_COMPONENTS) as cluster:
        yield Client(cluster.kubeconfig)


@pytest.fixture
def install(both, namespace):
    """Create objects, and wait until the real server applies them to a request."""
    paths = []

    def create(objects, method, path, body=None, headers=None):
        for obj in objects:
            paths.append(both.ours.create(obj))
            both.real.create(obj)
        probe = (method, f"{path}?dryRun=All", body, headers)
        both.real.wait_for("/version", lambda _: intercepted(both.real.request(*probe)))

    yield create
    for path in paths:
        for client in both:
            client.request("DELETE", path)


def intercepted(response):
    return "failed calling webhook" in response.text or "denied request" in response.text


def agree(both: Pair, method, path, body=None, headers=None):
    """Send a dry run to both servers, and return whether a webhook or a policy applied."""
    separator = "&" if "?" in path else "?"
    ours, real = (c.request(method, f"{path}{separator}dryRun=All", body, headers) for c in both)
    assert ours.status < 400, ours.text
    assert bool(announced(ours)) is intercepted(real), f"{method} {path}: {real.text}"
    return intercepted(real)


def only_in(namespace):
    return {"matchLabels": {"kubernetes.io/metadata.name": namespace}}


@pytest.mark.parametrize("phase", ["Mutating", "Validating"])
def test_operations_and_selectors(both, install, namespace, phase):
    maps = collection_of(config_map(), namespace)
    chosen = labeled(config_map("chosen"), check="yes")
    for client in both:
        client.create(chosen, namespace)
        client.create(config_map("other"), namespace)
    hook = webhook(
        namespace,
        rule("configmaps", "UPDATE DELETE"),
        rule("secrets", "CREATE", scope="Namespaced"),
        rule("serviceaccounts", scope="Cluster"),
        phase=phase,
        namespaceSelector=only_in(namespace),
        objectSelector={"matchLabels": {"check": "yes"}},
    )
    install([hook], "DELETE", f"{maps}/chosen")
    assert agree(both, "DELETE", f"{maps}/chosen")
    assert agree(both, "DELETE", maps)
    assert agree(both, "PUT", f"{maps}/chosen", config_map("chosen"))
    assert agree(both, "PATCH", f"{maps}/other", {"metadata": {"labels": {"check": "yes"}}}, MERGE)
    assert agree(both, "POST", collection_of(secret(), namespace), labeled(secret(), check="yes"))
    assert not agree(both, "POST", collection_of(secret()), labeled(secret(namespace), check="yes"))
    assert not agree(both, "POST", maps, labeled(config_map(), check="yes"))
    assert not agree(both, "DELETE", f"{maps}/other")
    assert not agree(both, "DELETE", f"{maps}?labelSelector=!check")
    assert not agree(both, "GET", f"{maps}/chosen")
    account = labeled(manifest("v1", "ServiceAccount"), check="yes")
    assert not agree(both, "POST", collection_of(account, namespace), account)


@pytest.mark.parametrize("policy", ["Equivalent", "Exact"])
def test_subresources_and_versions(both, install, namespace, policy):
    spec = {"maxReplicas": 2, "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "A", "name": "a"}}
    for client in both:
        path = client.create(
            manifest("autoscaling/v2", "HorizontalPodAutoscaler", spec=spec), namespace
        )
    old_path, change = path.replace("/v2/", "/v1/"), {"status": {"desiredReplicas": 1}}
    status = rule("*/status", group="autoscaling", version="v1")
    hook = webhook(namespace, status, namespaceSelector=only_in(namespace), matchPolicy=policy)
    install([hook], "PATCH", f"{old_path}/status", change, MERGE)
    assert agree(both, "PATCH", f"{old_path}/status", change, MERGE)
    assert agree(both, "PATCH", f"{path}/status", change, MERGE) is (policy == "Equivalent")
    assert not agree(both, "PATCH", old_path, change, MERGE)


def test_a_policy_applies_where_it_is_bound(both, install, namespace):
    def policy(name, resources, **more):
        constraints = {"resourceRules": [rule(resources)], **more}
        spec = {"matchConstraints": constraints, "validations": [{"expression": "false"}]}
        return manifest(ADMISSION, "ValidatingAdmissionPolicy", name, spec=spec)

    exempt = [rule("configmaps", resourceNames=["exempt"])]
    scope = {"namespaceSelector": only_in(namespace)}
    spec = {"policyName": namespace, "validationActions": ["Deny"], "matchResources": scope}
    objects = [
        policy(f"{namespace}-unbound", "secrets"),
        policy(namespace, "configmaps", excludeResourceRules=exempt),
        manifest(ADMISSION, "ValidatingAdmissionPolicyBinding", namespace, spec=spec),
    ]
    maps = collection_of(config_map(), namespace)
    install(objects, "POST", maps, config_map())
    assert agree(both, "POST", maps, config_map())
    assert not agree(both, "POST", maps, config_map("exempt"))
    assert not agree(both, "POST", collection_of(config_map()), config_map(namespace))
    assert not agree(both, "POST", collection_of(secret(), namespace), secret())
