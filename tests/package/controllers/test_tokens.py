"""Secrets for the tokens of service accounts: filled, put right, gone with their account."""

import json
import random
import subprocess
import sys
from base64 import b64decode, b64encode, urlsafe_b64decode
from collections.abc import Callable, Iterator
from datetime import UTC, datetime
from hashlib import sha256
from pathlib import Path
from typing import Any

import pytest
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa
from cryptography.hazmat.primitives.asymmetric.utils import encode_dss_signature
from cryptography.hazmat.primitives.serialization import (
    BestAvailableEncryption,
    Encoding,
    NoEncryption,
    PrivateFormat,
    PublicFormat,
)

from kcm_lite.api.codec.serial import decode, encode
from kcm_lite.api.core import ObjectReference
from kcm_lite.api.errors import InternalError, NotFound
from kcm_lite.api.meta import Object, ObjectMeta, replace
from kcm_lite.api.services import ServiceAccount
from kcm_lite.controllers.serviceaccounttoken import ACCOUNT, ACCOUNT_UID, AGENT, TYPE
from kcm_lite.manager.command import answer
from kcm_lite.manager.pki import self_signed
from kcm_lite.manager.start import ManagerContext, new_context, run
from kcm_lite.manager.validation import InvalidOptions
from kcm_lite.remote.manager.run import accounts_of
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.types import DropWatch
from kcm_lite.trace import ApiWrite, Note

CONTROLLER = "serviceaccount-token-controller"
FLAG = "--service-account-private-key-file"
NOW = datetime(2026, 1, 1, tzinfo=UTC)
CURVES = {
    "ES256": (ec.SECP256R1(), hashes.SHA256()),
    "ES384": (ec.SECP384R1(), hashes.SHA384()),
    "ES512": (ec.SECP521R1(), hashes.SHA512()),
}


def pem(key: Any, form: PrivateFormat = PrivateFormat.PKCS8, password: bytes = b"") -> bytes:
    """A private key as files have it."""
    how = BestAvailableEncryption(password) if password else NoEncryption()
    found: bytes = key.private_bytes(Encoding.PEM, form, how)
    return found


@pytest.fixture(scope="module")
def rsa_key() -> rsa.RSAPrivateKey:
    return rsa.generate_private_key(65537, 2048)


@pytest.fixture
def key_file(rsa_key: rsa.RSAPrivateKey, tmp_path: Path) -> Path:
    path = tmp_path / "sa.key"
    path.write_bytes(pem(rsa_key))
    return path


def managed(cluster: Cluster, *flags: str) -> ManagerContext:
    """Run a manager in a cluster; a minus alone leaves only the token controller."""
    config = answer(["--secure-port=0", "--controllers=-job", *flags], now=NOW).config
    assert config is not None
    context = new_context(
        config, cluster.transport, cluster.clock, rng=random.Random(0), trace=cluster.trace
    )
    cluster.clock.run(run(context))
    cluster.run_for(1)
    return context


# ---- what a user does


def kind_of(cluster: Cluster) -> type[Object]:
    found = cluster.server.kinds.find("v1", "Secret")
    assert found is not None
    return found.type


def secret_of(cluster: Cluster, name: str = "bot-token") -> dict[str, Any] | None:
    """A Secret as kubectl shows it; None if there is none."""
    try:
        return encode(cluster.server.get(kind_of(cluster), "default", name))
    except NotFound:
        return None


def there(cluster: Cluster, name: str = "bot-token") -> dict[str, Any]:
    found = secret_of(cluster, name)
    assert found is not None
    return found


def ask(cluster: Cluster, name: str = "bot-token", account: str = "bot", **more: Any) -> None:
    """Create a Secret that wants a token."""
    annotations = {ACCOUNT: account, **more.pop("annotations", {})}
    raw = {"type": TYPE, "metadata": {"name": name, "annotations": annotations}, **more}
    raw["metadata"]["namespace"] = "default"
    cluster.server.create(decode(raw, kind_of(cluster)))


def patch(cluster: Cluster, body: dict[str, Any], name: str = "bot-token") -> None:
    cluster.server.patch(kind_of(cluster), "default", name, body)


def account(cluster: Cluster, name: str = "bot") -> ServiceAccount:
    """Create an account."""
    return cluster.create(ServiceAccount(metadata=ObjectMeta(name=name)))


def writes(cluster: Cluster) -> list[tuple[str, str, int]]:
    return [(w.verb, w.name, w.code) for w in cluster.trace.of(ApiWrite, agent=AGENT)]


# ---- tokens


def part(text: str) -> bytes:
    assert "=" not in text
    return urlsafe_b64decode(text + "=" * (-len(text) % 4))


def verified(secret: dict[str, Any], public: Any) -> tuple[dict[str, str], dict[str, str]]:
    """The header and the claims of a token whose signature is good."""
    token = b64decode(secret["data"]["token"]).decode()
    text, _, signature = token.rpartition(".")
    header, claims = (json.loads(part(one)) for one in text.split("."))
    raw = part(signature)
    if header["alg"] == "RS256":
        public.verify(raw, text.encode(), padding.PKCS1v15(), hashes.SHA256())
    else:
        half, digest = len(raw) // 2, CURVES[header["alg"]][1]
        assert half == (public.key_size + 7) // 8
        r, s = (int.from_bytes(number, "big") for number in (raw[:half], raw[half:]))
        public.verify(encode_dss_signature(r, s), text.encode(), ec.ECDSA(digest))
    return header, claims


def key_id(public: Any) -> str:
    der = public.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
    return sha256(der).hexdigest()


def test_a_secret_gets_what_programs_wait_for(
    bare_cluster: Cluster, rsa_key: rsa.RSAPrivateKey, key_file: Path, tmp_path: Path
) -> None:
    certificate = self_signed("test", ["127.0.0.1"], NOW, elliptic=True)[0]
    (tmp_path / "ca.crt").write_bytes(certificate)
    managed(bare_cluster, f"{FLAG}={key_file}", f"--root-ca-file={tmp_path}/ca.crt")
    uid = account(bare_cluster).metadata.uid
    ask(bare_cluster, data={"mine": "c3RheXM="})  # at once: the cache does not have the account yet
    bare_cluster.run_for(1)
    found = there(bare_cluster)
    assert found["metadata"]["annotations"] == {ACCOUNT: "bot", ACCOUNT_UID: uid}
    data = {key: b64decode(value) for key, value in found["data"].items()}
    assert data.keys() == {"ca.crt", "mine", "namespace", "token"}
    assert (data["ca.crt"], data["namespace"], data["mine"]) == (certificate, b"default", b"stays")
    header, claims = verified(found, rsa_key.public_key())
    assert header["alg"] == "RS256"
    assert part(header["kid"]).hex() == key_id(rsa_key.public_key())
    assert claims == {
        "iss": "kubernetes/serviceaccount",
        "sub": "system:serviceaccount:default:bot",
        "kubernetes.io/serviceaccount/namespace": "default",
        "kubernetes.io/serviceaccount/secret.name": "bot-token",
        "kubernetes.io/serviceaccount/service-account.name": "bot",
        "kubernetes.io/serviceaccount/service-account.uid": uid,
    }
    assert writes(bare_cluster) == [("update", "bot-token", 200)], "one write"
    with pytest.raises(InvalidSignature):
        verified(found, rsa.generate_private_key(65537, 2048).public_key())


@pytest.mark.parametrize("algorithm", CURVES)
def test_keys_on_curves(algorithm: str, bare_cluster: Cluster, tmp_path: Path) -> None:
    key = ec.generate_private_key(CURVES[algorithm][0])
    parameters = b"-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n"
    (tmp_path / "key").write_bytes(parameters + pem(key, PrivateFormat.TraditionalOpenSSL))
    managed(bare_cluster, f"{FLAG}={tmp_path}/key")
    account(bare_cluster)
    for name in ("one", "two"):
        ask(bare_cluster, name)
    bare_cluster.run_for(1)
    for name in ("one", "two"):
        header, claims = verified(there(bare_cluster, name), key.public_key())
        assert header["alg"] == algorithm
        assert part(header["kid"]).hex() == key_id(key.public_key())
        assert claims["kubernetes.io/serviceaccount/secret.name"] == name


@pytest.mark.parametrize("curve", [False, True])
def test_the_same_run_gives_the_same_token(
    curve: bool, rsa_key: rsa.RSAPrivateKey, tmp_path: Path
) -> None:
    key = ec.generate_private_key(ec.SECP256R1()) if curve else rsa_key
    (tmp_path / "key").write_bytes(pem(key))
    found = []
    for _ in range(2):
        cluster = Cluster(controllers=())
        managed(cluster, f"{FLAG}={tmp_path}/key")
        account(cluster)
        ask(cluster)
        cluster.run_for(1)
        found.append(there(cluster)["data"]["token"])
        cluster.close()
    assert found[0] == found[1]


# ---- what others change


@pytest.mark.parametrize("lost", ["token", "namespace", "ca.crt"])
def test_what_a_secret_loses_comes_back(
    lost: str, bare_cluster: Cluster, key_file: Path, tmp_path: Path
) -> None:
    (tmp_path / "ca.crt").write_bytes(self_signed("test", ["127.0.0.1"], NOW, elliptic=True)[0])
    managed(bare_cluster, f"{FLAG}={key_file}", f"--root-ca-file={tmp_path}/ca.crt")
    account(bare_cluster)
    ask(bare_cluster)
    bare_cluster.run_for(1)
    before = there(bare_cluster)["data"]
    patch(bare_cluster, {"data": {lost: None}, "metadata": {"labels": {"mine": "stays"}}})
    assert lost not in there(bare_cluster)["data"]
    bare_cluster.run_for(1)
    after = there(bare_cluster)
    assert after["data"] == before and after["metadata"]["labels"] == {"mine": "stays"}
    assert len(writes(bare_cluster)) == 2


def test_a_token_that_is_there_stays(bare_cluster: Cluster, key_file: Path) -> None:
    managed(bare_cluster, f"{FLAG}={key_file}")
    account(bare_cluster)
    given = {"token": b64encode(b"of another key").decode()}
    ask(bare_cluster, data=given)
    bare_cluster.run_for(1)
    assert there(bare_cluster)["data"] == {**given, "namespace": b64encode(b"default").decode()}


def test_other_secrets_are_left_alone(bare_cluster: Cluster, key_file: Path) -> None:
    managed(bare_cluster, f"{FLAG}={key_file}")
    account(bare_cluster)
    ask(bare_cluster, "opaque", type="Opaque")
    bare_cluster.run_for(1)
    assert writes(bare_cluster) == []
    bare_cluster.delete("serviceaccount/bot")
    bare_cluster.run_for(1)
    assert writes(bare_cluster) == []


# ---- accounts that go


def test_a_secret_goes_with_its_account(bare_cluster: Cluster, key_file: Path) -> None:
    managed(bare_cluster, f"{FLAG}={key_file}")
    for name in ("bot", "other"):
        account(bare_cluster, name)
        ask(bare_cluster, f"{name}-token", name)
    ask(bare_cluster, "unknown", "never-there")
    bare_cluster.run_for(1)
    assert secret_of(bare_cluster, "unknown") is None
    bare_cluster.delete("serviceaccount/bot")
    bare_cluster.run_for(1)
    assert secret_of(bare_cluster) is None
    assert there(bare_cluster, "other-token")["data"]["token"]


def test_an_account_that_came_back_is_another_one(bare_cluster: Cluster, key_file: Path) -> None:
    managed(bare_cluster, f"{FLAG}={key_file}")
    old = account(bare_cluster).metadata.uid
    ask(bare_cluster)
    bare_cluster.run_for(1)
    bare_cluster.delete("serviceaccount/bot")
    new = account(bare_cluster).metadata.uid
    ask(bare_cluster, "stranger", annotations={ACCOUNT_UID: old})
    ask(bare_cluster, "new", annotations={ACCOUNT_UID: new})
    bare_cluster.run_for(1)
    assert (
        old != new
        and secret_of(bare_cluster) is None
        and secret_of(bare_cluster, "stranger") is None
    )
    assert there(bare_cluster, "new")["metadata"]["annotations"][ACCOUNT_UID] == new


def test_an_account_that_came_back_unseen_is_another_one(
    bare_cluster: Cluster, key_file: Path
) -> None:
    managed(bare_cluster, f"{FLAG}={key_file}")
    account(bare_cluster)
    ask(bare_cluster)
    bare_cluster.run_for(1)
    bare_cluster.inject(
        DropWatch(resource="serviceaccounts", at=bare_cluster.now, lasts=5, expired=True)
    )
    bare_cluster.run_for(1)
    bare_cluster.delete("serviceaccount/bot")
    account(bare_cluster)
    bare_cluster.run_for(1)
    assert secret_of(bare_cluster) is not None, "nobody has told the manager"
    bare_cluster.run_for(60)
    assert secret_of(bare_cluster) is None


def test_what_happened_while_no_manager_ran_is_made_up_for(
    bare_cluster: Cluster, key_file: Path
) -> None:
    account(bare_cluster)
    ask(bare_cluster)
    ask(bare_cluster, "old", annotations={ACCOUNT_UID: "of-a-deleted-one"})
    bare_cluster.run_for(1)
    managed(bare_cluster, f"{FLAG}={key_file}")
    assert there(bare_cluster)["data"]["token"] and secret_of(bare_cluster, "old") is None


def test_an_account_forgets_a_secret_that_is_gone(bare_cluster: Cluster, key_file: Path) -> None:
    managed(bare_cluster, f"{FLAG}={key_file}")
    refs = tuple(ObjectReference(name=name) for name in ("bot-token", "mine"))
    bare_cluster.server.update(replace(account(bare_cluster), secrets=refs))
    ask(bare_cluster)
    bare_cluster.run_for(1)
    bare_cluster.server.delete(kind_of(bare_cluster), "default", "bot-token")
    bare_cluster.run_for(1)
    found = bare_cluster.server.get(ServiceAccount, "default", "bot")
    assert [ref.name for ref in found.secrets] == ["mine"]


def test_a_write_that_fails_comes_again(
    bare_cluster: Cluster, key_file: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    managed(bare_cluster, f"{FLAG}={key_file}")
    account(bare_cluster)
    call, failures = bare_cluster.transport.call, 0

    async def fails(request: Any) -> Any:
        nonlocal failures
        if request.agent == AGENT and failures < 12:
            failures += 1
            raise InternalError("no luck")
        return await call(request)

    monkeypatch.setattr(bare_cluster.transport, "call", fails)
    ask(bare_cluster)
    bare_cluster.run_for(120)
    assert failures == 12 and there(bare_cluster)["data"]["token"]


# ---- whether it runs


def test_without_a_key_it_starts_nothing(bare_cluster: Cluster) -> None:
    context = managed(bare_cluster)
    assert context.skipped[CONTROLLER] == "disabled because there is no private key"
    assert not context.controllers.informers.informers


def test_a_cluster_in_a_variable_has_none() -> None:
    cluster = Cluster()
    account(cluster)
    ask(cluster)
    cluster.run_for(10)
    assert "data" not in there(cluster)
    (note,) = cluster.trace.of(Note, source="cluster")
    assert "serviceaccount-controller" in note.text and CONTROLLER not in note.text
    cluster.close()


def bad_keys() -> Iterator[tuple[str, Callable[[rsa.RSAPrivateKey], bytes], str]]:
    no_key = "data does not contain a valid RSA or ECDSA private key"
    yield "text", lambda key: b"secret", no_key
    yield "cut", lambda key: pem(key)[:-200], no_key
    yield "locked", lambda key: pem(key, password=b"x"), no_key
    yield "locked-old", lambda key: pem(key, PrivateFormat.TraditionalOpenSSL, b"x"), no_key
    asn1 = b"-----BEGIN PRIVATE KEY-----\nMAQCAgEA\n-----END PRIVATE KEY-----\n"
    yield "asn1", lambda key: asn1, no_key
    public = Encoding.PEM, PublicFormat.SubjectPublicKeyInfo
    yield "public", lambda key: key.public_key().public_bytes(*public), no_key
    edwards = pem(ed25519.Ed25519PrivateKey.generate())
    yield "edwards", lambda key: edwards, "unknown private key type, must be RSA or ECDSA"
    small = pem(ec.generate_private_key(ec.SECP224R1()))
    yield "small", lambda key: small, "unknown private key curve, must be 256, 384, or 521"


@pytest.mark.parametrize(
    ("make", "message"), [pytest.param(*rest, id=name) for name, *rest in bad_keys()]
)
def test_a_bad_key_ends_the_start(
    make: Callable[[rsa.RSAPrivateKey], bytes],
    message: str,
    rsa_key: rsa.RSAPrivateKey,
    bare_cluster: Cluster,
    tmp_path: Path,
) -> None:
    (tmp_path / "key").write_bytes(make(rsa_key))
    with pytest.raises(InvalidOptions) as caught:
        managed(bare_cluster, f"{FLAG}={tmp_path}/key")
    assert str(caught.value) == f"error reading private key file {tmp_path}/key: {message}"


@pytest.mark.slow
def test_without_the_library_the_error_says_what_to_install(key_file: Path) -> None:
    words = ["controller-manager", "--secure-port=0", "--cluster=example:web", f"{FLAG}={key_file}"]
    program = "import sys; sys.modules['cryptography'] = None; from kcm_lite.cli import main; "
    run = [sys.executable, "-c", f"{program}sys.exit(main({words!r}))"]
    done = subprocess.run(run, capture_output=True, text=True, check=False)
    assert done.returncode == 1 and "needs cryptography; install" in done.stderr


def test_it_works_with_the_managers_own_rights() -> None:
    """The others may log in with its tokens."""
    words = ["--secure-port=0", "--use-service-account-credentials"]
    config = answer(words, now=NOW).config
    assert config is not None
    found = accounts_of(config)
    assert AGENT not in found and found["deployment-controller"] == "deployment-controller"
