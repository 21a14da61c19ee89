"""Aggregated roles, node annotations and ranges, certificates and bootstrap tokens."""

import warnings
from datetime import UTC, datetime, timedelta
from ipaddress import ip_address, ip_network

from cryptography import x509
from cryptography.x509.oid import NameOID

from tests.fidelity.controllers.cluster import conditions, names, stable
from tests.fidelity.controllers.managers import UPSTREAM
from tests.fidelity.controllers.story import story
from tests.support.certificates import (
    CLIENT,
    KUBELET_CLIENT,
    KUBELET_SERVING,
    NODE,
    bootstrap_token,
    certificate_of,
    cluster_info,
    csr,
    decision,
    describe,
    write_ca,
)
from tests.support.manifests import manifest

RBAC, CSR = "rbac.authorization.k8s.io", "CertificateSigningRequest"
SIGNER = "certificatesigningrequest-signing-controller"
APPROVER = "certificatesigningrequest-approving-controller"


def cluster_role(name, labels=None, **fields):
    role = manifest(f"{RBAC}/v1", "ClusterRole", name, **fields)
    role["metadata"]["labels"] = labels or {}
    return role


def bind(cluster, role, group):
    name, subjects = f"{cluster.namespace}-{role}", [{"kind": "Group", "name": group}]
    ref = {"apiGroup": RBAC, "kind": "ClusterRole", "name": role}
    cluster.create(
        manifest(f"{RBAC}/v1", "ClusterRoleBinding", name, roleRef=ref, subjects=subjects)
    )


def ago(**duration):
    return f"{datetime.now(UTC) - timedelta(**duration):%Y-%m-%dT%H:%M:%SZ}"


def approve(cluster, request):
    """Create and approve a CSR, and return its status once it is issued or has failed."""
    name = cluster.create(request)["metadata"]["name"]
    cluster.patch(CSR, name, decision("Approved"), "approval")

    def finished(found):
        return "certificate" in found["status"] or "Failed" in conditions(found)

    return cluster.wait_for(CSR, name, finished)["status"]


@story("clusterrole-aggregation-controller", ci=True)
def roles_are_aggregated(cluster):
    """An aggregated ClusterRole gains and loses rules, and the built-in roles get theirs."""
    me = cluster.namespace
    rules = [{"apiGroups": [me], "resources": [name], "verbs": ["get"]} for name in "abc"]
    selectors = [{"matchLabels": {me: value}} for value in ("first", "second")]
    cluster.create(cluster_role(f"{me}-a", {me: "second"}, rules=rules[:2]))
    cluster.create(cluster_role(f"{me}-b", {me: "first"}, rules=rules[1:]))
    cluster.create(cluster_role(me, aggregationRule={"clusterRoleSelectors": selectors}))
    role = cluster.wait_for("ClusterRole", me, lambda role: len(role["rules"] or ()) == 3)
    owners = [f for f in role["metadata"]["managedFields"] if f["operation"] == "Apply"]
    cluster.delete("ClusterRole", f"{me}-a")
    cluster.delete("ClusterRole", f"{me}-b")
    cluster.wait_for("ClusterRole", me, lambda role: not role["rules"])
    view = cluster.wait_for("ClusterRole", "view", lambda role: role["rules"])["rules"]
    admin = cluster.wait_for("ClusterRole", "admin", lambda r: view[0] in (r["rules"] or ()))
    return role["rules"], stable(owners, "time"), admin["rules"]


@story("ttl-controller", ci=True)
def nodes_get_a_ttl(cluster):
    """A node gets the TTL annotation, and gets it back after a user changes it."""
    name, ttl = cluster.add_node("a"), "node.alpha.kubernetes.io/ttl"
    first = cluster.wait_for("Node", name, lambda node: node["metadata"]["annotations"][ttl])
    cluster.patch("Node", name, {"metadata": {"annotations": {ttl: "7"}}})
    last = cluster.wait_for("Node", name, lambda node: node["metadata"]["annotations"][ttl] != "7")
    return [node["metadata"]["annotations"][ttl] for node in (first, last)]


def pod_cidrs(cluster, name):
    return cluster.wait_for("Node", name, lambda node: node["spec"]["podCIDRs"])["spec"]["podCIDRs"]


@story("node-ipam-controller", ci=True)
def nodes_get_pod_ranges(cluster):
    """New nodes get distinct subnets of the cluster CIDR."""
    ranges = {ip_network(pod_cidrs(cluster, cluster.add_node(name))[0]) for name in "ab"}
    return [(str(found.supernet(new_prefix=16)), found.prefixlen) for found in ranges]


@story("node-ipam-controller", exclusive=True)
def pod_ranges_run_out(cluster):
    """A dual-stack allocator skips the Service range, runs out, and reuses a released subnet."""
    me = cluster.namespace
    cluster.managers.restart(
        "--cluster-cidr=10.244.0.0/16,fd00::/62",
        "--service-cluster-ip-range=10.96.0.0/12,fd00::/63",
    )
    seen = []
    for name in "abc":
        cluster.create(manifest("v1", "Node", f"{me}-{name}"))
        if name != "c":
            seen.append(pod_cidrs(cluster, f"{me}-{name}")[1])
    seen.append(cluster.wait_for_event("Node", f"{me}-c", "CIDRNotAvailable", "default"))
    cluster.delete("Node", f"{me}-a")
    seen.append(pod_cidrs(cluster, f"{me}-c")[1])
    for name in "bc":
        cluster.delete("Node", f"{me}-{name}")
    cluster.managers.restart()
    return seen


@story(SIGNER, ci=True)
def requests_are_signed(cluster):
    """Each signer issues certificates with the same fields, and rejects the same requests."""
    dns, ip = x509.DNSName("worker"), x509.IPAddress(ip_address("10.0.0.1"))
    email, uri = x509.RFC822Name("a@example.com"), x509.UniformResourceIdentifier("spiffe://a/b")
    with warnings.catch_warnings(action="ignore"):
        long = x509.NameAttribute(NameOID.COMMON_NAME, f"system:node:{'a' * 60}", _validate=False)
    long = x509.Name([x509.NameAttribute(NameOID.ORGANIZATION_NAME, "system:nodes"), long])
    rsa = {"key": "rsa", "usages": ["client auth", "key encipherment", "digital signature"]}
    cases = [
        (CLIENT, "C=DE,O=b,DC=example,CN=jane,OU=c,O=a,L=Köln", rsa),
        (CLIENT, "CN=a", {"key": "ed25519", "usages": ["client auth"], "expirationSeconds": 600}),
        (CLIENT, "", {"names": [uri, ip, email, dns], "expirationSeconds": 86400}),
        (CLIENT, "CN=a", {"extensions": [x509.BasicConstraints(ca=True, path_length=None)]}),
        (CLIENT, "CN=a", {"usages": ["client auth", "server auth"]}),
        (CLIENT, "CN=a", {"usages": ["digital signature"]}),
        (KUBELET_CLIENT, long, {}),
        (KUBELET_CLIENT, NODE, {"names": [uri, ip]}),
        (KUBELET_CLIENT, NODE, {"usages": ["client auth"]}),
        (KUBELET_CLIENT, "CN=a,O=system:nodes", {}),
        (KUBELET_SERVING, NODE, {"names": [ip, dns]}),
        (KUBELET_SERVING, NODE, {"names": [dns, uri]}),
        (KUBELET_SERVING, NODE, {"names": [email]}),
        (KUBELET_SERVING, "CN=system:node:a", {"names": [dns]}),
        (KUBELET_SERVING, NODE, {"names": [dns], "usages": ["server auth"]}),
    ]
    ca, seen = x509.load_pem_x509_certificate((cluster.folder / "ca.crt").read_bytes()), []
    for i, (signer, subject, more) in enumerate(cases):
        status = approve(cluster, csr(f"{cluster.namespace}-{i}", signer, subject, **more))
        if "certificate" in status:
            certificate_of(status).verify_directly_issued_by(ca)
            seen.append(describe(certificate_of(status)))
        else:
            seen.append(stable(status["conditions"][-1]))
    return seen


@story(SIGNER, exclusive=True)
def signers_have_their_own_cas(cluster):
    """Each signer uses its own RSA, ECDSA or Ed25519 CA, and picks up a replaced one."""
    flags = ["--cluster-signing-cert-file=", "--cluster-signing-key-file="]
    now, me, seen = datetime.now(UTC), cluster.namespace, []
    keys = {"kubelet-serving": "rsa", "kubelet-client": "p384", "kube-apiserver-client": "ed25519"}
    for name, key in keys.items():
        write_ca(cluster.folder / name, now, key=key)
        flags += [f"--cluster-signing-{name}-cert-file={name}.crt"]
        flags += [f"--cluster-signing-{name}-key-file={name}.key"]
    cluster.managers.restart(*flags, "--cluster-signing-duration=48h")
    for i, signer in enumerate((KUBELET_SERVING, KUBELET_CLIENT, CLIENT)):
        hosts = [x509.DNSName("worker")] if signer == KUBELET_SERVING else []
        status = approve(cluster, csr(f"{me}-{i}", signer, NODE, names=hosts))
        seen.append(describe(certificate_of(status)))
    short_lived = write_ca(cluster.folder / "kube-apiserver-client", now, days=1)
    attempts = iter(range(1000))
    cluster.wait_until(
        lambda: certificate_of(approve(cluster, csr(f"{me}-new-{next(attempts)}"))),
        lambda issued: issued.not_valid_after_utc == short_lived.not_valid_after_utc,
        "a certificate that expires with the new CA",
        timeout=60,
    )
    cluster.managers.restart()
    return seen


@story(APPROVER, ci=True)
def kubelet_requests_are_approved(cluster):
    """A kubelet's client CSR is approved only if RBAC allows it, and a serving CSR is not."""
    me, prefix = cluster.namespace, "system:certificates.k8s.io:certificatesigningrequests"
    bind(cluster, "system:node-bootstrapper", me)
    bind(cluster, f"{prefix}:selfnodeclient", me)
    bind(cluster, f"{prefix}:nodeclient", f"{me}-joiners")
    review = {"verb": "create", "group": "certificates.k8s.io", "subresource": "nodeclient"}
    review["resource"] = "certificatesigningrequests"
    spec = {"groups": [f"{me}-joiners"], "resourceAttributes": review}
    check = manifest("authorization.k8s.io/v1", "SubjectAccessReview", "", spec=spec)
    cluster.wait(lambda: cluster.create(check)["status"]["allowed"], "the bindings to take effect")
    requests = {
        "other": ("system:node:other", KUBELET_CLIENT, []),
        "serving": ("system:node:worker", KUBELET_SERVING, [f"{me}-joiners"]),
        "own": ("system:node:worker", KUBELET_CLIENT, []),
        "join": ("token", KUBELET_CLIENT, [f"{me}-joiners"]),
    }
    for name, (user, signer, groups) in requests.items():
        cluster.create(csr(f"{me}-{name}", signer, NODE), user=user, groups=[me, *groups])
    for name in ("own", "join"):
        cluster.wait_for(CSR, f"{me}-{name}", lambda found: found["status"]["certificate"])
    return {n: stable(cluster.get(CSR, f"{me}-{n}")["status"], "certificate") for n in requests}


@story("certificatesigningrequest-cleaner-controller", exclusive=True)
def recent_requests_are_kept(cluster):
    """Recent CSRs are kept. Deletion is checked only for kcm-lite, as upstream takes an hour."""
    me = cluster.namespace
    for name, signer, verdict, hours in [
        ("denied-now", CLIENT, "Denied", 0),
        ("issued-now", CLIENT, "Approved", 0),
        ("unissued-today", "example.com/a", "Approved", 2),
        ("old-denied", CLIENT, "Denied", 2),
        ("old-issued", CLIENT, "Approved", 2),
        ("old-unissued", "example.com/a", "Approved", 25),
    ]:
        cluster.create(csr(f"{me}-{name}", signer))
        patch = decision(verdict, lastUpdateTime=ago(hours=hours))
        cluster.patch(CSR, f"{me}-{name}", patch, "approval")
    cluster.wait_for(CSR, f"{me}-old-issued", lambda found: found["status"]["certificate"])
    cluster.managers.restart()
    # Upstream's first scan runs before its cache has synced, and its second an hour later.
    if cluster.managers.implementation != UPSTREAM:
        for name in ("denied", "issued", "unissued"):
            cluster.wait_gone(CSR, f"{me}-old-{name}")
    return [
        name for name in names(cluster.list(CSR)) if name.startswith(me) and "-old-" not in name
    ]


@story("token-cleaner-controller", ci=True)
def expired_tokens_are_deleted(cluster):
    """A bootstrap token is deleted when it expires, or if its expiration is invalid."""
    times = {"later1": ago(hours=-1), "soon01": ago(seconds=-3), "broken": "tomorrow"}
    for token_id, expiration in times.items():
        cluster.create(bootstrap_token(token_id, expiration=expiration))
    for token_id in ("soon01", "broken"):
        cluster.wait_gone("Secret", f"bootstrap-token-{token_id}", "kube-system")
    return bool(cluster.get("Secret", "bootstrap-token-later1", namespace="kube-system"))


@story("bootstrap-signer-controller", ci=True)
def cluster_info_is_signed(cluster):
    """The cluster-info ConfigMap has a signature for each token that may sign it."""
    cluster.create(bootstrap_token("nosign", **{"usage-bootstrap-signing": "false"}))
    cluster.create(bootstrap_token("abcdef"))
    cluster.create(cluster_info("hello", **{"jws-kubeconfig-nosign": "stale"}))
    key, info = "jws-kubeconfig-abcdef", ("ConfigMap", "cluster-info")
    data = cluster.wait_for(*info, lambda found: found["data"][key], "kube-public")["data"]
    cluster.delete("Secret", "bootstrap-token-abcdef", "kube-system")
    cluster.wait_for(*info, lambda found: key not in found["data"], "kube-public")
    cluster.delete(*info, "kube-public")
    return data[key], "jws-kubeconfig-nosign" in data
