"""CertificateSigningRequests are approved, signed and deleted."""

import subprocess
import sys
from contextlib import closing
from datetime import timedelta
from ipaddress import ip_address

import pytest
from cryptography import x509

from kcm_lite.api.kinds.lookup import untyped
from kcm_lite.reconcile.flags import InvalidFlag
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input import durations
from kcm_lite.trace import ApiWrite, SyncEnd
from tests.support.certificates import (
    CLIENT,
    KEYS,
    KUBELET_CLIENT,
    KUBELET_SERVING,
    NODE,
    certificate_of,
    csr,
    decision,
    write_ca,
)

CSR = untyped("certificates.k8s.io/v1", "CertificateSigningRequest")
HOUR, START = 3600, durations.START.replace(microsecond=0)
DNS, IP = x509.DNSName("worker"), x509.IPAddress(ip_address("10.0.0.1"))
EMAIL, URI = x509.RFC822Name("a@example.com"), x509.UniformResourceIdentifier("spiffe://a/b")


def files(path, prefix="cluster-signing"):
    return {f"{prefix}-cert-file": f"{path}.crt", f"{prefix}-key-file": f"{path}.key"}


@pytest.fixture
def start():
    made = []
    yield lambda **arguments: made.append(Cluster(0, **arguments)) or made[-1]
    for cluster in made:
        cluster.close()


def status(cluster, name):
    cluster.run_for(1)
    return cluster.object(f"csr/{name}").status or {}


def decide(cluster, request, verdict="Approved"):
    """Create a CSR, approve or deny it, and return its status a second later."""
    name = request["metadata"]["name"]
    cluster.apply(request)
    cluster.server.patch(CSR, "", name, decision(verdict), subresource="approval")
    return status(cluster, name)


# ---- signing


@pytest.mark.parametrize("key", KEYS)
def test_every_type_of_key_works_for_the_ca_and_the_request(start, tmp_path, key):
    ca = write_ca(tmp_path / "ca", START, key=key)
    issued = certificate_of(decide(start(settings=files(tmp_path / "ca")), csr("a", key=key)))
    issued.verify_directly_issued_by(ca)
    assert issued.subject.rfc4514_string() == "CN=jane"


@pytest.mark.parametrize(
    ("spec", "longest", "expected"),
    [
        ({}, 8760 * HOUR, 8760 * HOUR - 300),
        ({"expirationSeconds": 600}, HOUR, 600),
        ({"expirationSeconds": 2 * HOUR}, HOUR, HOUR),
        ({"expirationSeconds": 8 * HOUR}, 24 * HOUR, 8 * HOUR - 300),
        ({}, 20 * 8760 * HOUR, 3650 * 24 * HOUR),  # when the CA expires
    ],
)
def test_the_validity_period(start, spec, longest, expected):
    cluster = start(settings={"cluster-signing-duration": longest})
    issued = certificate_of(decide(cluster, csr("a", **spec)))
    assert issued.not_valid_before_utc == START - timedelta(minutes=5)
    assert issued.not_valid_after_utc == START + timedelta(seconds=expected)


def test_a_request_cannot_obtain_a_ca_certificate(start):
    wanted = x509.BasicConstraints(ca=True, path_length=None)
    issued = certificate_of(decide(start(), csr("a", extensions=[wanted])))
    assert not issued.extensions.get_extension_for_class(x509.BasicConstraints).value.ca


@pytest.mark.parametrize(
    ("signer", "subject", "more", "message"),
    [
        (CLIENT, "CN=a", {"usages": ["cert sign"]}, "invalid usage for client certificate"),
        (CLIENT, "CN=a", {"usages": ["digital signature"]}, "missing required usage"),
        (KUBELET_CLIENT, f"{NODE},O=system:masters", {}, "subject organization is not"),
        (KUBELET_CLIENT, "CN=a,O=system:nodes", {}, "subject common name does not"),
        (KUBELET_CLIENT, NODE, {"names": [IP, DNS]}, "DNS subjectAltNames are not"),
        (KUBELET_CLIENT, NODE, {"usages": ["client auth"]}, "usages did not match"),
        (KUBELET_SERVING, NODE, {}, "DNS or IP subjectAltName is required"),
        (KUBELET_SERVING, NODE, {"names": [IP, URI, EMAIL]}, "Email subjectAltNames are not"),
        (KUBELET_SERVING, "CN=a,O=system:nodes", {"names": [DNS]}, "subject common name does"),
    ],
)
def test_a_request_that_the_signer_rejects_fails(start, signer, subject, more, message):
    found = decide(start(), csr("a", signer, subject, **more))
    _, failed = found["conditions"]
    assert (failed["type"], failed["reason"]) == ("Failed", "SignerValidationFailure")
    assert failed["message"].startswith(message) and "certificate" not in found


def test_only_approved_requests_for_built_in_signers_are_signed(start):
    cluster = start()
    cluster.apply(csr("pending"))
    assert "certificate" not in decide(cluster, csr("denied"), "Denied")
    assert "certificate" not in decide(cluster, csr("foreign", "example.com/signer"))
    assert not list(cluster.trace.of(ApiWrite, agent="certificate-controller"))


def test_each_signer_can_have_its_own_ca(start, tmp_path):
    ca = write_ca(tmp_path / "serving", START)
    cluster = start(settings=files(tmp_path / "serving", "cluster-signing-kubelet-serving"))
    found = decide(cluster, csr("serving", KUBELET_SERVING, NODE, names=[DNS]))
    certificate_of(found).verify_directly_issued_by(ca)
    assert "certificate" not in decide(cluster, csr("client"))


def test_the_ca_is_reloaded_once_both_files_are_valid(start, tmp_path, caplog):
    old, new = write_ca(tmp_path / "ca", START), write_ca(tmp_path / "new", START)
    cluster = start(settings=files(tmp_path / "ca"))
    (tmp_path / "new.crt").replace(tmp_path / "ca.crt")
    certificate_of(decide(cluster, csr("halfway"))).verify_directly_issued_by(old)
    assert "private key does not match public key" in caplog.text
    (tmp_path / "new.key").replace(tmp_path / "ca.key")
    certificate_of(decide(cluster, csr("after"))).verify_directly_issued_by(new)


def test_an_expired_ca_signs_nothing_until_it_is_replaced(start, tmp_path):
    write_ca(tmp_path / "ca", START, days=-1)
    cluster = start(settings=files(tmp_path / "ca"))
    assert "certificate" not in decide(cluster, csr("a"))
    assert any("the signer has expired" in sync.error for sync in cluster.trace.of(SyncEnd))
    write_ca(tmp_path / "ca", START)
    cluster.run_for(5)
    assert "certificate" in status(cluster, "a")


@pytest.mark.parametrize(
    ("file", "change", "message"),
    [
        ("ca.crt", None, "ca.crt: no such file or directory"),
        ("ca.crt", lambda text: "junk", "failed to find any PEM data in certificate input"),
        ("ca.crt", lambda text: text * 2, "expected 1 certificate, found 2"),
        ("ca.key", lambda text: "", "failed to find any PEM data in key input"),
    ],
)
def test_unusable_files_abort_startup(start, tmp_path, file, change, message):
    write_ca(tmp_path / "ca", START)
    path = tmp_path / file
    path.write_text(change(path.read_text())) if change else path.unlink()
    with pytest.raises(InvalidFlag, match=message):
        start(settings=files(tmp_path / "ca"))


def test_the_same_seed_issues_the_same_certificate():
    request, issued = csr("a"), set()
    for _ in range(2):
        with closing(Cluster(0)) as cluster:
            issued.add(decide(cluster, request)["certificate"])
    assert len(issued) == 1


def test_without_cryptography_the_error_names_the_extra(start, monkeypatch):
    cluster, request = start(), csr("a")
    monkeypatch.setitem(sys.modules, "cryptography", None)
    assert "certificate" not in decide(cluster, request)
    assert any("need cryptography; install" in sync.error for sync in cluster.trace.of(SyncEnd))


def test_an_ordinary_simulation_imports_only_the_settings():
    code = (
        "import sys; from kcm_lite.sim.cluster import Cluster; Cluster().run_for(1);"
        "print([m for m in sys.modules if 'cryptography' in m or 'ers.certificates.' in m])"
    )
    settings = "['kcm_lite.controllers.certificates.settings']\n"
    assert subprocess.check_output([sys.executable, "-c", code], text=True) == settings


# ---- approving


def allow(cluster, group, subresource):
    meta, version = {"name": subresource}, "rbac.authorization.k8s.io/v1"
    rule = {"apiGroups": ["certificates.k8s.io"], "verbs": ["create"]}
    rule["resources"] = [f"certificatesigningrequests/{subresource}"]
    role = {"apiVersion": version, "kind": "ClusterRole", "metadata": meta, "rules": [rule]}
    binding = {"apiVersion": version, "kind": "ClusterRoleBinding", "metadata": meta}
    binding["roleRef"] = {"apiGroup": version[:-3], "kind": "ClusterRole", **meta}
    cluster.apply([role, binding | {"subjects": [{"kind": "Group", "name": group}]}])


def test_a_node_may_renew_only_its_own_certificate(start):
    cluster = start()
    allow(cluster, "nodes", "selfnodeclient")
    for name in ("worker", "other"):
        user = {"username": f"system:node:{name}", "groups": ["nodes"]}
        cluster.apply(csr(name, KUBELET_CLIENT, NODE, **user))
    found = status(cluster, "worker")
    assert found["conditions"][0]["message"].startswith("Auto approving self kubelet")
    assert "certificate" in found and status(cluster, "other") == {}


def test_a_request_is_approved_once_the_permission_is_granted(start):
    cluster, user = start(), {"username": "token", "groups": ["joiners"]}
    cluster.apply(csr("join", KUBELET_CLIENT, NODE, **user))
    cluster.apply(csr("serving", KUBELET_SERVING, NODE, names=[DNS], **user))
    cluster.apply(csr("admin", KUBELET_CLIENT, f"{NODE},O=system:masters", **user))
    cluster.run_for(60)
    assert status(cluster, "join") == {}
    assert sum(sync.key == "join" for sync in cluster.trace.of(SyncEnd)) < 15  # it backs off
    allow(cluster, "joiners", "nodeclient")
    cluster.run_for(60)
    assert status(cluster, "join")["conditions"][0]["reason"] == "AutoApproved"
    assert status(cluster, "serving") == status(cluster, "admin") == {}
    assert "SubjectAccessReview" not in {resource.kind for resource in cluster.server.kinds}


# ---- cleaning


def test_old_requests_are_deleted_on_the_hour(start):
    cluster = start()
    cluster.apply(csr("pending"))
    decide(cluster, csr("unissued", "example.com/signer"))
    decide(cluster, csr("issued"))
    decide(cluster, csr("denied"), "Denied")
    decide(cluster, csr("failed", usages=["any"]))
    decide(cluster, csr("expired", expirationSeconds=600))

    def left(hours):
        cluster.run_until(hours * HOUR)
        return {found.metadata.name for found in cluster.objects(CSR)}

    assert len(left(0.99)) == 6
    assert left(1.5) == {"pending", "unissued", "issued", "denied", "failed"}
    assert left(2.5) == left(23.9) == {"pending", "unissued"}
    assert left(25.5) == set()
