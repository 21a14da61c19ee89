"""Which PersistentVolume the binder and the scheduler choose for a claim."""

import pytest

from kcm_lite.api.codec.serial import decode
from kcm_lite.api.core import PersistentVolumeClaim
from kcm_lite.api.objects import storage
from kcm_lite.api.scheduling.volumes import bound_to, find_volume, find_volume_on_node
from tests.support.storage import claim, in_zone, storage_class, volume

RESERVED = {"namespace": "default", "name": "data"}


def pv(*args, phase="Available", **fields):
    raw = volume(*args, **fields) | {"status": {"phase": phase}}
    return decode(raw, storage.PERSISTENT_VOLUME)


def pvc(**fields):
    return decode(claim(meta={"uid": "u"}, **fields), PersistentVolumeClaim)


@pytest.mark.parametrize(
    "unfit",
    [
        {"size": "1G"},
        {"modes": ["ReadOnlyMany"]},
        {"storageClassName": "other"},
        {"meta": {"annotations": {storage.BETA_STORAGE_CLASS: "other"}}},
        {"meta": {"deletionTimestamp": "2024-01-01T00:00:00Z"}},
        {"volumeMode": "Block"},
        {"volumeAttributesClassName": "gold"},
        {"phase": "Released"},
        {"claimRef": RESERVED | {"name": "other"}},
        {"claimRef": RESERVED | {"uid": "earlier"}},
        {"claimRef": {}},
    ],
    ids=str,
)
def test_a_volume_that_differs_in_one_respect_is_not_chosen(unfit):
    assert find_volume(pvc(), [pv()]) == find_volume_on_node(pvc(), [pv()], {}) == pv()
    assert find_volume(pvc(), [pv(**unfit)]) is None
    assert find_volume_on_node(pvc(), [pv(**unfit)], {}) is None


def test_the_binder_prefers_fewer_access_modes_and_the_scheduler_only_the_size():
    shared = pv("shared", "1Gi", ["ReadWriteOnce", "ReadWriteMany"])
    small, large = pv("small", "2Gi"), pv("large", "3Gi")
    assert find_volume(pvc(), [large, shared, small]) is small
    assert find_volume_on_node(pvc(), [large, shared, small], {}) is shared


def test_a_reserved_volume_wins_whatever_its_class_and_labels():
    wanted = pvc(selector={"matchLabels": {"a": "b"}})
    labelled = pv("labelled", "2Gi", meta={"labels": {"a": "b"}})
    reserved = pv("reserved", "9Gi", storageClassName="other", claimRef=RESERVED)
    assert find_volume(wanted, [pv(), labelled]) is labelled
    assert find_volume(wanted, [pv(), labelled], delayed=True) is None
    assert find_volume(wanted, [labelled, reserved], delayed=True) is reserved


def test_a_node_needs_access_to_the_reserved_volume():
    here, there = pv("here", "2Gi", nodeAffinity=in_zone("a")), pv(nodeAffinity=in_zone("b"))
    assert find_volume_on_node(pvc(), [here, there], {"zone": "a"}) is here
    assert find_volume_on_node(pvc(), [here, bound_to(there, pvc())], {"zone": "a"}) is None


def test_only_a_binding_that_no_user_made_is_marked_as_the_controllers():
    ours, theirs = bound_to(pv(), pvc()), bound_to(pv(claimRef=RESERVED), pvc())
    assert storage.claim_uid_of(ours) == storage.claim_uid_of(theirs) == "u"
    assert ours.metadata.annotations == {storage.BOUND_BY_CONTROLLER: "yes"}
    assert not theirs.metadata.annotations
    assert bound_to(ours, pvc()) is ours


def test_the_newest_default_class_is_given_only_to_a_claim_that_names_none():
    def made(name, year, default=True):
        raw = storage_class(name, default=default)
        raw["metadata"]["creationTimestamp"] = f"{year}-01-01T00:00:00Z"
        return decode(raw, storage.STORAGE_CLASS)

    classes = [made("a", 2020), made("c", 2021), made("b", 2021), made("d", 2022, False)]
    assert storage.with_default_class(pvc(), classes).spec.storage_class_name == "b"
    assert storage.with_default_class(pvc(storageClassName=""), classes) == pvc(storageClassName="")
