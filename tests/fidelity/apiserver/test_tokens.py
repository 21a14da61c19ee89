"""Service account tokens identify their account, as on a real API server."""

import json
from base64 import b64encode, urlsafe_b64decode

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from tests.support.manifests import manifest, secret
from tests.support.rbac import denial, grant, rule

pytestmark = pytest.mark.slow

AUTHENTICATION = "/apis/authentication.k8s.io/v1"
POD = manifest("v1", "Pod", spec={"containers": [{"name": "a", "image": "a"}]})


def token_path(namespace, account="default"):
    return f"/api/v1/namespaces/{namespace}/serviceaccounts/{account}/token"


def token_for(api, namespace, account="default", **spec):
    response = api.request("POST", token_path(namespace, account), {"spec": spec})
    assert response.status == 201, response.text
    return response.json()["status"]["token"]


def reviewed(api, token, **spec):
    body = {"spec": {"token": token, **spec}}
    return api.request("POST", f"{AUTHENTICATION}/tokenreviews", body).json()["status"]


def test_a_token_identifies_its_account(api, namespace):
    token, name = token_for(api, namespace), f"system:serviceaccount:{namespace}:default"
    response = api.using(token).request("GET", f"/api/v1/namespaces/{namespace}/secrets")
    assert response.status == 403
    assert f'User "{name}" cannot list resource "secrets"' in response.json()["message"]
    claims = json.loads(urlsafe_b64decode(token.split(".")[1] + "=="))
    assert (claims["sub"], claims["exp"] - claims["iat"]) == (name, 3600)
    user = {
        "username": name,
        "uid": claims["kubernetes.io"]["serviceaccount"]["uid"],
        "groups": [
            "system:serviceaccounts",
            f"system:serviceaccounts:{namespace}",
            "system:authenticated",
        ],
        "extra": {"authentication.kubernetes.io/credential-id": [f"JTI={claims['jti']}"]},
    }
    assert reviewed(api, token) == {"authenticated": True, "user": user, "audiences": claims["aud"]}
    whoami = api.using(token).request("POST", f"{AUTHENTICATION}/selfsubjectreviews", {})
    assert whoami.json()["status"] == {"userInfo": user}


def test_a_token_is_valid_only_for_its_audiences(api, namespace):
    token = token_for(api, namespace, audiences=["vault", "other"])
    assert api.using(token).request("GET", "/api").status == 401
    assert reviewed(api, token, audiences=["vault", "third"])["audiences"] == ["vault"]
    assert reviewed(api, token, audiences=["third"])["error"] == (
        '[invalid bearer token, token audiences ["vault" "other"] is invalid for the target'
        ' audiences ["third"]]'
    )


def test_an_altered_token_is_rejected(api, namespace):
    api.create(manifest("v1", "ServiceAccount", "other"), namespace)
    own, other = (token_for(api, namespace, name).split(".") for name in ("default", "other"))
    for token in (f"{own[0]}.{other[1]}.{own[2]}", f"{own[0]}.{own[1]}.", "..", "a"):
        assert api.using(token).request("GET", "/api").status == 401
    assert reviewed(api, "a") == {"user": {}, "error": "invalid bearer token"}


@pytest.mark.parametrize("kind", ["ServiceAccount", "Secret", "Pod", "Node"])
def test_a_token_stops_working_when_its_object_is_deleted(api, namespace, kind):
    obj = {"Secret": secret(), "Pod": POD}.get(kind) or manifest("v1", kind, namespace)
    path, name = api.create(obj, namespace), obj["metadata"]["name"]
    if kind == "ServiceAccount":
        working, unused = (token_for(api, namespace, name) for _ in range(2))
    else:
        ref = {"apiVersion": "v1", "kind": kind, "name": name}
        working, unused = (token_for(api, namespace, boundObjectRef=ref) for _ in range(2))
    extra = reviewed(api, working)["user"]["extra"]
    named = extra.get(f"authentication.kubernetes.io/{kind.lower()}-name")
    assert named == ([name] if kind in ("Pod", "Node") else None)
    api.request("DELETE", path)
    # A real server caches a successful authentication for ten seconds, so use a fresh token.
    api.using(unused).wait_for("/api", lambda response: response.status == 401)
    api.create(obj, namespace)
    status = api.using(unused).request("GET", "/api").status
    api.request("DELETE", path)  # other tests expect a cluster without nodes
    assert status == 401


@pytest.mark.parametrize(
    "body",
    [
        {"spec": {"expirationSeconds": 599}},
        {"spec": {"expirationSeconds": 2**32 + 1}},
        {"spec": {"boundObjectRef": {"apiVersion": "v1", "kind": "ConfigMap", "name": "a"}}},
        {"spec": {"boundObjectRef": {"apiVersion": "v1", "kind": "Secret", "name": "a"}}},
        {"spec": {"boundObjectRef": {"kind": "Pod", "name": "a", "uid": "1"}}},
        {"metadata": {"name": "other"}},
    ],
    ids=str,
)
def test_invalid_token_requests(both, namespace, body):
    for client in both:
        client.create(POD, namespace)
    assert both.compare("POST", token_path(namespace), body).status >= 400


def test_a_token_binds_only_to_a_pod_of_its_account(api, namespace):
    api.create(manifest("v1", "ServiceAccount", "other"), namespace)
    api.create({**POD, "spec": {**POD["spec"], "serviceAccountName": "other"}}, namespace)
    body = {"spec": {"boundObjectRef": {"apiVersion": "v1", "kind": "Pod", "name": "a"}}}
    assert api.request("POST", token_path(namespace, "other"), body).status == 201
    assert api.request("POST", token_path(namespace), body).status == 400


def test_a_token_request_is_defaulted(both, namespace):
    def defaults(response):
        return [response.json()["spec"][name] for name in ("audiences", "expirationSeconds")]

    both.compare("POST", token_path(namespace), {}, view=defaults)
    assert both.compare("POST", token_path(namespace, "absent"), {}).status == 404


def test_a_signing_request_records_its_requester_and_needs_an_approver(both, namespace):
    key = ec.generate_private_key(ec.SECP256R1())
    builder = x509.CertificateSigningRequestBuilder(x509.Name.from_rfc4514_string("CN=a"))
    pem = builder.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)
    group = "certificates.k8s.io"
    rules = rule("*", "certificatesigningrequests */approval */status", group)
    approver = rule("approve", "signers", group, resourceNames=["a.io/*"])
    me = grant(both, namespace, rules, approver, cluster=True)
    path = f"/apis/{group}/v1/certificatesigningrequests"
    for domain, status in (("a.io", 200), ("b.io", 403)):
        spec = {"request": b64encode(pem).decode(), "signerName": f"{domain}/x"}
        spec |= {"usages": ["client auth"], "username": "forged", "uid": "forged"}
        csr = manifest(
            f"{group}/v1", "CertificateSigningRequest", f"{namespace}.{domain}", spec=spec
        )
        created = me.compare("POST", path, csr, view=lambda r: r.json()["spec"]).json()
        assert created["spec"]["username"] == namespace
        csr["spec"] = created["spec"]
        csr["status"] = {"conditions": [{"type": "Approved", "status": "True"}]}
        approval = f"{path}/{namespace}.{domain}/approval"
        assert me.compare("PUT", approval, csr, view=denial).status == status
