"""What differs between 1.36 and 1.37 outside the controllers, and how each front end says so."""

import asyncio
import json
import random
from datetime import UTC, datetime

import pytest

from kcm_lite.api.apps import StatefulSet
from kcm_lite.api.codec.fieldtable import kinds, manifest_fields
from kcm_lite.api.codec.serial import decode
from kcm_lite.api.codec.wire import wire_form
from kcm_lite.api.core import ConfigMap, Pod
from kcm_lite.api.errors import AlreadyExists
from kcm_lite.api.kinds.catalog import BUILT_IN, CURRENT_RELEASE
from kcm_lite.api.meta import ObjectMeta
from kcm_lite.apiserver.plugins.gated import FIELD_GATES
from kcm_lite.cli import main
from kcm_lite.manager.command import answer
from kcm_lite.manager.featuregates import FeatureGates, known_gates
from kcm_lite.manager.start import gates_for
from kcm_lite.manager.validation import InvalidOptions
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.check import BadInput
from tests.support.manifests import autoscaler, daemon_set, manifest, pod_with, stateful_set
from tests.support.serve import served

RESPONDERS = pod_with(evictionResponders=[{"name": "example.org/a", "priority": 1}])
UNKNOWN = "spec.evictionResponders: unknown field in 1.36: Kubernetes added it in 1.37; use "
TWO_AT_A_TIME = stateful_set(
    updateStrategy={"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": 2}}
)
IGNORED = (
    "StatefulSet/db: spec.updateStrategy.rollingUpdate.maxUnavailable is ignored, because the"
    " feature gate MaxUnavailableStatefulSet is disabled in 1.36; use "
)
BUNDLE = manifest("certificates.k8s.io/v1", "ClusterTrustBundle", spec={"trustBundle": "x"})
PODS = "/api/v1/namespaces/default/pods"


def cluster(release):
    return Cluster(release=release, controllers=[])


def simulate(tmp_path, capsys, document, *options):
    (path := tmp_path / "input.yaml").write_text(json.dumps(document))
    code = main(["simulate", str(path), *options])
    return code, " ".join("".join(capsys.readouterr()).split())


def test_the_library_selects_a_release_for_the_server_and_the_controllers():
    assert (Cluster().release, cluster("1.37").release) == ("1.36", "1.37")
    with pytest.raises(ValueError, match="not between"):
        cluster("1.38")
    with pytest.raises(ValueError, match="release sets both"):
        Cluster(release="1.37", api=FeatureGates())


def test_a_newer_field_names_its_release_in_the_library():
    with pytest.raises(BadInput) as caught:
        cluster("1.36").apply(RESPONDERS)
    assert str(caught.value).endswith(UNKNOWN + 'Cluster(release="1.37")')


def test_a_newer_field_names_its_release_in_simulate_and_in_a_scenario(tmp_path, capsys):
    code, output = simulate(tmp_path, capsys, RESPONDERS)
    assert code == 2 and UNKNOWN + "--release 1.37" in output
    scenario = {"id": "a", "until": 1, "objects": [RESPONDERS]}
    code, output = simulate(tmp_path, capsys, scenario)
    assert code == 2 and UNKNOWN + 'release: "1.37"' in output
    assert UNKNOWN + "--release 1.37" in simulate(tmp_path, capsys, scenario, "--release=1.36")[1]
    code, output = simulate(tmp_path, capsys, scenario | {"release": "1.37"})
    assert code == 0 and "release 1.37" in output


def test_an_alpha_field_is_dropped_unless_its_gate_is_enabled():
    default = cluster("1.37")
    with pytest.warns(UserWarning, match="EvictionRequestAPI is disabled: .* no release enables"):
        default.apply(RESPONDERS)
    assert "evictionResponders" not in wire_form(default.objects(Pod)[0])["spec"]
    gates = FeatureGates.for_release("1.37", {"EvictionRequestAPI": True})
    enabled = Cluster(api=gates, gates=gates_for(gates), controllers=[])
    enabled.apply(RESPONDERS)
    stored = wire_form(enabled.objects(Pod)[0])["spec"]
    assert stored["evictionResponders"] == RESPONDERS["spec"]["evictionResponders"]


def test_a_field_inside_raw_json_is_dropped_and_its_siblings_are_kept():
    made = cluster("1.37")
    volumes = [{"name": "a", "emptyDir": {}}, {"name": "b", "emptyDir": {"mode": 1, "medium": "x"}}]
    with pytest.warns(UserWarning, match=r"Pod/p: spec.volumes\[1\].emptyDir.mode is ignored"):
        made.apply(pod_with(volumes=volumes))
    stored = wire_form(made.objects(Pod)[0])["spec"]["volumes"]
    assert [volume["emptyDir"] for volume in stored[:2]] == [{}, {"medium": "x"}]


def test_a_newer_field_that_bypasses_the_manifest_check_is_dropped_with_a_warning():
    made = cluster("1.36")
    with pytest.warns(UserWarning, match="ignored, because it is unknown in 1.36: Kubernetes"):
        stored = made.create(decode(RESPONDERS))
    assert "evictionResponders" not in wire_form(stored)["spec"]


def test_max_unavailable_is_dropped_with_a_warning_until_1_37(tmp_path, capsys):
    old, new = cluster("1.36"), cluster("1.37")
    with pytest.warns(UserWarning) as caught:
        old.apply(TWO_AT_A_TIME)
    assert [str(warning.message) for warning in caught] == [IGNORED + 'Cluster(release="1.37")']
    new.apply(TWO_AT_A_TIME)
    found = (made.objects(StatefulSet)[0].spec.update_strategy for made in (old, new))
    assert [strategy.rolling_update.max_unavailable for strategy in found] == [None, 2]
    assert IGNORED + "--release 1.37" in simulate(tmp_path, capsys, TWO_AT_A_TIME)[1]
    assert "ignored" not in simulate(tmp_path, capsys, TWO_AT_A_TIME, "--release=1.37")[1]


@pytest.mark.parametrize("release", ["1.36", "1.37"])
def test_an_export_from_1_37_causes_no_warning(tmp_path, capsys, release):
    source = cluster("1.37")
    source.apply(stateful_set())
    exported = wire_form(source.objects(StatefulSet)[0])
    assert exported["spec"]["updateStrategy"]["rollingUpdate"]["maxUnavailable"] == 1
    code, output = simulate(tmp_path, capsys, exported, "--release", release)
    assert code == 0 and "ignored" not in output


def test_a_newer_value_names_its_release():
    with pytest.raises(BadInput, match=r"HPAScaleToZero is disabled in 1.36; use Cluster\("):
        cluster("1.36").apply(autoscaler(minReplicas=0))
    for release in ("1.36", "1.37"):
        with pytest.raises(BadInput, match=r"StatefulSetRecreateStrategy is disabled: .* in 1.37"):
            cluster(release).apply(stateful_set(updateStrategy={"type": "Recreate"}))
    with pytest.raises(BadInput, match="Object or External metric") as caught:
        cluster("1.37").apply(autoscaler(minReplicas=0))
    assert "HPAScaleToZero" not in str(caught.value)


def test_a_value_that_no_gate_allows_names_none():
    for obj in (autoscaler(minReplicas=-1), daemon_set(updateStrategy={"type": "Recreate"})):
        with pytest.raises(BadInput, match=r"minReplicas|updateStrategy") as caught:
            cluster("1.36").apply(obj)
        assert "feature gate" not in str(caught.value)


def test_a_newer_kind_names_its_release():
    with pytest.raises(BadInput, match=r"kind: unknown kind in 1.36: Kubernetes added it in 1.37"):
        cluster("1.36").apply(BUNDLE)
    assert "skipped" not in str(cluster("1.37").apply(BUNDLE))


@pytest.mark.parametrize("release", ["1.36", "1.37"])
def test_serve_has_the_kinds_and_fields_of_its_release(release):
    asyncio.run(check_serve(release))


async def check_serve(release):
    newest = release == "1.37"
    async with served(cluster(release).server) as wire:
        groups = await (await wire.ask("GET", "/apis")).json()
        assert ("storagemigration.k8s.io" in {g["name"] for g in groups["groups"]}) == newest
        bundles = "/apis/certificates.k8s.io/v1/clustertrustbundles"
        assert (await wire.ask("POST", bundles, BUNDLE)).status == (201 if newest else 404)

        strict = await wire.ask("POST", PODS + "?fieldValidation=Strict&dryRun=All", RESPONDERS)
        assert strict.status == (201 if newest else 400)
        unknown = 'unknown field "spec.evictionResponders" in 1.36: Kubernetes added it in 1.37'
        assert newest or unknown in (await strict.json())["message"]

        created = await wire.ask("POST", PODS, RESPONDERS)
        assert "evictionResponders" not in (await created.json())["spec"]
        (warning,) = created.headers.getall("Warning")
        assert ("EvictionRequestAPI is disabled" if newest else "added it in 1.37") in warning

        hpas = "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers"
        rejected = await (await wire.ask("POST", hpas, autoscaler(minReplicas=0))).json()
        assert ("HPAScaleToZero is disabled in 1.36" in rejected["message"]) != newest
        causes = str(rejected["details"]["causes"])  # which kubectl prints
        assert ("HPAScaleToZero is disabled in 1.36" in causes) != newest


@pytest.mark.parametrize(("release", "retried"), [("1.30", False), ("1.31", True), ("1.37", True)])
def test_a_generated_name_is_retried_since_1_31(release, retried):
    server = cluster(release).server
    new = ConfigMap(metadata=ObjectMeta(namespace="default", generate_name="a-"))
    names = set()
    for _ in range(2):
        server.registry.rng = random.Random(0)
        try:
            names.add(server.create(new).metadata.name)
        except AlreadyExists:
            assert not retried
    assert len(names) == 1 + retried


def test_the_manager_names_the_release_of_a_newer_feature_gate():
    flags = ["--secure-port=0", "--feature-gates=HPAGeneration=false"]
    with pytest.raises(InvalidOptions) as caught:
        answer(flags, now=datetime.now(UTC))
    assert [problem.hint for problem in caught.value.problems] == ["use --emulated-version=1.37"]
    flags += ["--emulated-version=1.37", "--concurrent-disruption-syncs=3"]
    config = answer(flags, now=datetime.now(UTC)).config.config
    assert config.feature_gates.release == (1, 37)
    assert config.component.disruption_controller.concurrent_syncs == 3


def test_the_tables_of_gated_fields_and_newer_kinds_agree_with_the_field_table():
    packages = ("core.v1", "apps.v1", "batch.v1", "autoscaling.v2", "policy.v1", "storage.v1")
    for key, gate in FIELD_GATES.items():
        struct, name = key.split(".")
        assert name in {f.name for p in packages for f in manifest_fields(f"{p}.{struct}")}, key
        assert gate in known_gates() or FeatureGates.for_release(gate)
    newer = {key: releases.since for key, (_, releases) in kinds().items() if "alpha" not in key[0]}
    newer = {key: r for key, r in newer.items() if r > CURRENT_RELEASE and "beta" not in key[0]}
    assert newer == {key: e.since for key, e in BUILT_IN.items() if e.since > CURRENT_RELEASE}
