"""With kubeadm's flags, every controller of v1.22 is built, and has upstream's permissions."""

import random
from datetime import UTC, datetime

import pytest

from kcm_lite.client.kubeconfig import Access
from kcm_lite.clock import VirtualClock
from kcm_lite.manager.command import answer
from kcm_lite.manager.featuregates import FeatureGates
from kcm_lite.manager.flags import flags_of
from kcm_lite.manager.options import new_options
from kcm_lite.manager.registry import new_controller_initializers
from kcm_lite.manager.start import new_context
from kcm_lite.manager.startupreport import MANAGER_FLAGS, effective_flags
from kcm_lite.remote.manager.run import accounts_of
from kcm_lite.remote.transport import HttpTransport
from tests.fidelity.controllers.managers import KUBEADM_FLAGS, write_certificates
from tests.support.tools import ROOT


@pytest.fixture(autouse=True)
def certificates(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_certificates(tmp_path)
    (tmp_path / "server.key").write_bytes((tmp_path / "client.key").read_bytes())


def config(flags=KUBEADM_FLAGS):
    flags = [flag for flag in flags if "kubeconfig=" not in flag]
    return answer([*flags, "--secure-port=0"], now=datetime.now(UTC)).config


def build(completed):
    """Return the effective flags and the skipped controllers. This sends no request."""
    transport = HttpTransport(Access(""))
    context = new_context(completed, transport, VirtualClock(), rng=random.Random(0))
    return effective_flags(context), context.skipped


def test_kubeadms_flags_take_effect():
    completed = config()
    effective, skipped = build(completed)
    unused = set(completed.config._given_flags) - effective
    assert unused == {"cluster-name", "requestheader-client-ca-file"}
    old = new_controller_initializers(FeatureGates.for_release("1.22"), cloud_loops=False)
    assert not {descriptor.name for descriptor in old.values()} & set(skipped)


def test_no_controller_mentions_a_flag_that_is_reported_as_unused():
    """If this fails, read the flag in the build function, or list it in ``register_controller``."""
    unused = set(flags_of(new_options())) - build(config())[0]
    source = "".join(p.read_text("utf-8") for p in ROOT.glob("kcm_lite/controllers/**/*.py"))
    assert "flex-volume-plugin-dir" in unused
    assert [flag for flag in unused if f'"{flag}"' in source] == []


def test_the_managers_own_flags_exist():
    assert set(flags_of(new_options())) >= MANAGER_FLAGS


def test_every_service_account_has_a_default_role(control_plane):
    path = "/apis/rbac.authorization.k8s.io/v1"
    bindings = [
        binding
        for kind in ("clusterrolebindings", "rolebindings")
        for binding in control_plane.request("GET", f"{path}/{kind}").json()["items"]
        if binding["metadata"]["name"].startswith("system:controller:")
    ]
    bound = {subject["name"] for binding in bindings for subject in binding["subjects"]}
    accounts = set(accounts_of(config()).values())
    assert len(accounts) > 25 and accounts <= bound
