"""A scenario's assertions count only if its actions and faults have had an effect."""

import pytest
import yaml

from kcm_lite.cli import main
from tests.support.manifests import config_map, crd, deployment, manifest, pod_with, widget
from tests.support.simulate import save, simulate_scenario

pytestmark = pytest.mark.usefixtures("in_tmp_path")

HEALTHY = {"object": "Deployment/web", "verdict": "complete"}
WEB = {"kind": "Deployment", "name": "web"}
TYPO = {"at": 5, "do": "setImage", "kind": "Deployment", "name": "wbe", "image": "app:2"}
NO_DELETES = {"fault": "callError", "error": "internal", "resource": "pods", "verb": "delete"}
WIDGET = {"kind": "Widget", "name": "a"}
MISSPELLED = {"spec": {"template": {"spec": {"containers": [{"name": "wbe", "tty": True}]}}}}
MISTAKES = [
    ({"do": "patch", **WEB, "patch": MISSPELLED}, "image: Required value"),
    ({"do": "patch", **WEB, "patch": {"metadata": {"name": "b"}}}, "BadRequest"),
    ({"do": "setImage", **WIDGET, "image": "app:2"}, "does not have a pod template"),
    ({"do": "scale", **WIDGET, "replicas": 2}, "could not find the requested resource"),
    *(({"do": do, **WIDGET}, "is not supported") for do in ("pause", "resume", "restart")),
    *(({"do": do, **WIDGET}, "has been implemented") for do in ("undo", "history")),
]
OTHERS = (
    crd("test", {"x-kubernetes-preserve-unknown-fields": True}),
    widget("test"),
    manifest("v1", "ResourceQuota", spec={"hard": {"count/configmaps": "0"}}),
)


def failures(*expect, **keys):
    """Return what has failed, by its position in the scenario."""
    keys = {"until": 20, "expect": [HEALTHY, *expect]} | keys
    report = simulate_scenario(deployment(1), *OTHERS, **keys)
    failed = {entry["where"]: entry["found"] for entry in report.data["expect"] if not entry["ok"]}
    assert (report.code, report.data["ok"]) == (int(bool(failed)), not failed)
    return failed


@pytest.mark.parametrize(
    ("action", "reason"),
    [
        (TYPO, 'no Deployment named "wbe" existed during the run (did you mean "web"?)'),
        (TYPO | WEB | {"container": "wbe"}, 'no container named "wbe" existed during the run'),
        ({"do": "status", "kind": "deploy", "name": "wbe"}, 'no Deployment named "wbe"'),
        ({"do": "restart", **WEB, "namespace": "shop"}, 'did you mean "demo/web"?'),
        ({"do": "delete", "kind": "Widget", "name": "b"}, 'no Widget named "b"'),
        ({"do": "delete", "kind": "Namespace", "name": "dmeo"}, 'no Namespace named "dmeo"'),
        ({"do": "drain", "node": "node1"}, 'did you mean "node-1"?'),
        ({"do": "upgradeNodes", "nodes": [1, 7]}, 'no Node named "node-7"'),
        ({"do": "deletePod", "pick": "all", "selector": {"app": "wbe"}}, '"app: wbe"'),
        ({"do": "evictPod", "pick": "all", "namespace": "shop"}, "no such pod existed in shop"),
    ],
)
def test_an_action_fails_if_its_object_never_existed(action, reason):
    assert reason in failures(actions=[{"at": 5} | action])["actions[0]"]


@pytest.mark.parametrize("container", ["*", "setup"])
def test_an_image_can_be_rejected_for_a_container_that_has_existed(container):
    spec = {"initContainers": [{"name": "setup", "image": "app:1"}]}
    pod = {"kind": "Pod", "name": "p"}
    actions = [
        {"at": 1, "do": "create", "object": pod_with(**spec)},
        {"at": 2, "do": "delete", **pod, "gracePeriodSeconds": 0},
        {"at": 5, "do": "setImage", **pod, "container": container, "image": "app:2"},
    ]
    report = simulate_scenario(deployment(1), actions=actions, until=20, expect=[HEALTHY])
    assert report.code == 0 and "1 action was rejected" in report.out


def test_an_action_fails_if_it_is_invalid_or_its_kind_lacks_the_command():
    actions = [{"at": 5} | action for action, _ in MISTAKES]
    failed = failures(actions=actions)
    for i, (_, reason) in enumerate(MISTAKES):
        assert reason in failed[f"actions[{i}]"]
    assert not failures({"refused": {}, "count": len(actions)}, actions=actions)


def test_an_action_fails_if_the_run_ends_before_it():
    actions = [{"at": at, "do": "scale", **WEB, "replicas": 1} for at in (20, 21)]
    failed = failures(actions=[*actions, {"at": 21, "do": "crashManager"}])
    assert [*failed] == ["actions[1]", "actions[2]"]
    assert "ended before this action" in failed["actions[1]"]
    assert all("remove it" in reason for reason in failed.values())


def test_other_rejections_pass():
    delete = {"do": "delete", "kind": "Widget", "name": "a"}
    actions = [
        delete,
        delete,
        {"do": "create", "object": config_map()},
        {"do": "undo", **WEB, "toRevision": 9},
        {"do": "deletePod", "pick": "notReady"},
        {"do": "resume", **WEB},
    ]
    report = simulate_scenario(
        deployment(1), *OTHERS, actions=[{"at": 5} | each for each in actions], expect=[HEALTHY]
    )
    assert report.code == 0 and "5 actions were rejected" in report.out


@pytest.mark.slow
@pytest.mark.parametrize(
    ("assertion", "is_expected"),
    [
        ({"refused": {"reason": "NotFound"}}, True),
        ({"refused": {}, "atMost": 1}, True),
        ({"writes": {"code": 404, "name": "wbe"}, "count": 1}, True),
        ({"refused": {"reason": "Forbidden"}, "atMost": 1}, False),
        ({"at": 2, "refused": {}, "atMost": 1}, False),
        ({"object": "Deployment/wbe", "exists": False}, False),
    ],
)
def test_an_assertion_can_expect_the_rejection(assertion, is_expected):
    delete = {"at": 5, "do": "delete", "kind": "Deployment", "name": "wbe"}
    assert [*failures(assertion, actions=[delete])] == ([] if is_expected else ["actions[0]"])


@pytest.mark.parametrize(
    ("fault", "reason"),
    [
        (NO_DELETES, "affected nothing"),
        (NO_DELETES | {"verb": "create", "agent": "replicaset"}, "affected nothing"),
        ({"fault": "podChaos", "every": 5, "selector": {"app": "wbe"}}, "affected nothing"),
        ({"fault": "crashManager", "at": 99}, "ended before the fault started"),
        (NO_DELETES | {"verb": "create", "times": 1}, ""),
        (NO_DELETES | {"rate": "50%"}, ""),
        ({"fault": "podChaos", "every": "1m..2m"}, ""),
        ({"fault": "crashManager", "afterWrite": 999}, ""),
    ],
)
def test_a_fault_must_fire_unless_that_is_uncertain(fault, reason):
    failed = failures(faults=[fault])
    assert reason in failed["faults[0]"] if reason else not failed


@pytest.mark.parametrize(
    "keys",
    [
        {},
        {"verb": "create", "at": 3, "for": 2},
        {"verb": "create", "at": 15, "agent": "replicaset-controller"},
    ],
)
def test_the_suggested_assertion_makes_the_scenario_pass(keys):
    run = {
        "faults": [NO_DELETES | keys],
        "actions": [{"at": 8, "do": "scale", **WEB, "replicas": 2}],
    }
    reason, assertion = failures(**run)["faults[0]"].split("add to expect: ")
    assert "remove it" in reason and "hide" not in reason
    assert not failures(yaml.safe_load(assertion), **run)


@pytest.mark.parametrize(
    "keys", [{"verb": "deletecollection"}, {"verb": "get"}, {"agent": "typo"}, {"verb": "create"}]
)
def test_no_assertion_is_suggested_if_it_is_invalid_or_false(keys):
    create = {"at": 15, "do": "create", "object": pod_with()}  # faults affect only the manager
    reason = failures(faults=[NO_DELETES | keys | {"at": 10}], actions=[create])["faults[0]"]
    assert reason.endswith("remove it")


def test_a_fault_can_hide_another_of_its_kind():
    first = NO_DELETES | {"verb": "create", "until": 2}
    failed = failures(faults=[first, first | {"error": "throttled"}])
    assert failed["faults[1]"].endswith(
        "faults[0] is of the same kind and has fired, so it may hide this one"
    )


def test_a_fault_among_the_actions_must_fire_too():
    action = {"at": 5, "do": "callError", "error": "internal", "resource": "jobs"}
    assert [*failures(actions=[{"at": 1, "do": "crashManager"}, action])] == ["actions[1]"]


@pytest.mark.parametrize(
    ("writes", "is_ruled_out"),
    [
        ({"resource": "pods", "verb": "delete"}, True),
        ({"resource": "pods", "verb": "delete", "agent": "replicaset-controller"}, True),
        ({"verb": "delete", "since": 1}, True),
        ({"resource": "replicasets", "verb": "delete"}, False),
        ({"code": 429}, False),
    ],
)
def test_a_fault_need_not_fire_if_its_request_must_not_occur(writes, is_ruled_out):
    failed = failures({"writes": writes, "count": 0}, faults=[NO_DELETES])
    assert [*failed] == ([] if is_ruled_out else ["faults[0]"])


@pytest.mark.parametrize("keys", [{"version": 1}, {"expect": []}])
def test_version_1_and_a_scenario_without_assertions_are_exempt(keys):
    actions = [TYPO, {"at": 5} | MISTAKES[0][0], TYPO | WEB | {"at": 99}]
    assert not failures(actions=actions, faults=[NO_DELETES], **keys)


@pytest.mark.parametrize("command", [["simulate"], ["controller-manager", "--cluster"]])
def test_the_report_names_the_action_and_the_fault(command, capsys):
    keys = {"actions": [TYPO], "faults": [NO_DELETES], "expect": [HEALTHY]}
    path = save("s.yaml", [{"id": "demo", "until": 20, "objects": [deployment(1)]} | keys])
    assert main([*command, path]) == 1
    out = capsys.readouterr().out
    assert 'FAILED actions[0] (setImage at 00:05.0): no Deployment named "wbe"' in out
    assert "FAILED faults[0] (callError at 00:00.0): the fault affected nothing" in out
