"""``serve``, a sandbox and a real API server agree on the requests of ``options.py``."""

import json
from contextlib import closing
from functools import partial
from string import Template
from urllib.parse import urlencode

import pytest

from kcm_lite import Sandbox
from kcm_lite.testing import missing_permissions
from kcm_lite.testing.served import served as serve
from tests.fidelity.apiserver.client import Client
from tests.fidelity.apiserver.conftest import prepared
from tests.fidelity.apiserver.options import CASES, OBJECTS, named
from tests.fidelity.apiserver.sequences import content_type
from tests.support.controlplane import ABSENT_COMPONENTS
from tests.support.controlplane import control_plane as start_control_plane
from tests.support.manifests import manifest
from tests.support.serve import collection_of
from tests.support.trials import trials

pytestmark = pytest.mark.slow

RBAC = "rbac.authorization.k8s.io"
VERBS = sorted({case.verb for case in CASES})
ROLES = {
    "named": {"verbs": VERBS, "resourceNames": ["a", "new"]},
    "editor": {"verbs": ["get", "watch", "update", "patch", "delete"]},
    "creator": {"verbs": ["list", "create", "deletecollection"]},
}


@pytest.fixture(scope="module")
def control_plane(tmp_path_factory):
    """The full run leaves thousands of objects, which other tests must not meet."""
    with start_control_plane(tmp_path_factory.mktemp("options")) as client:
        yield client


@pytest.fixture(scope="module")
def simulated_server():
    with serve(controllers="-*", nodes=0, disable=ABSENT_COMPONENTS) as cluster:
        yield Client(cluster.kubeconfig)


def over_http(client, method, url, body=None, *, is_watch=False):
    response = client.request(method, url, body, {"Content-Type": content_type(method, url)})
    if is_watch and response.status == 200:
        return as_list([json.loads(line) for line in response.text.splitlines()])
    return response.status, response.json()


def in_sandbox(sandbox, method, url, body=None, *, is_watch=False, as_manager=False):
    answers = []

    async def main(connection):
        if is_watch:
            answers.append(as_list([event async for event in connection.stream(url)]))
        else:
            document = await connection.request(method, url, body)
            answers.append((sandbox.requests[-1].code, document))

    if as_manager:
        sandbox.start(main).run_for(2 if is_watch else 0.1)
    else:
        sandbox.call(main)
    return answers[0]


def as_list(events):
    if events and events[0]["type"] == "ERROR":
        return events[0]["object"]["code"], events[0]["object"]
    objects = [event["object"] for event in events if event["type"] != "BOOKMARK"]
    return 200, {"items": sorted(objects, key=lambda obj: obj["metadata"]["name"])}


def set_up(send, case, namespace):
    """Create the objects, and return the case's method, URL and body."""
    collection = collection_of(OBJECTS[case.resource], namespace)
    a, b, _ = (send("POST", collection, named(case.resource, n))[1]["metadata"] for n in "abc")
    values = {"UID": a["uid"], "VERSION": a["resourceVersion"], "SNAPSHOT": b["resourceVersion"]}
    values["TOKEN"] = send("GET", f"{collection}?limit=1")[1]["metadata"]["continue"]
    query, body = json.loads(Template(json.dumps([case.query, case.body])).substitute(values))
    return case.method, f"{collection}{case.suffix}?{urlencode(query)}", body


def essence(document):
    if "items" in document:
        return [essence(item) for item in document["items"]]
    keys = "name", "labels", "finalizers", "deletionGracePeriodSeconds"
    return [document["metadata"].get(key) for key in keys]


def outcome(send, case, namespace):
    """Return the status code, the answer, and what is stored afterward."""
    code, answer = send(*set_up(send, case, namespace), is_watch=case.verb == "watch")
    _, stored = send("GET", collection_of(OBJECTS[case.resource], namespace))
    if code == 500 and "reason" not in answer:  # 1.34 has no Status for some malformed options
        code = 400
    return code, essence(answer), essence(stored)


def new_sandbox(namespace):
    sandbox = Sandbox(controllers=[], nodes=0)
    sandbox.ensure_namespace(namespace)
    return closing(sandbox)


@pytest.mark.parametrize("verb", VERBS)
def test_the_answer_and_the_stored_objects_agree(control_plane, simulated_server, verb):
    cases = [case for case in CASES if case.verb == verb]
    malformed = [
        case
        for case in cases
        if case.query.get("timeout") == "5" or case.body == {"apiVersion": "a/b/c"}
    ]
    differences = []
    for number, case in enumerate(trials(cases[1::11] + malformed, full=cases)):
        namespace = f"options-{verb}-{number}"
        real = outcome(partial(over_http, prepared(control_plane, namespace)), case, namespace)
        served = outcome(partial(over_http, prepared(simulated_server, namespace)), case, namespace)
        with new_sandbox(namespace) as sandbox:
            code, *rest = outcome(partial(in_sandbox, sandbox), case, namespace)
        if code == 200 and real[0] < 300:  # its log has 200 for a success
            code = real[0]
        if not real == served == (code, *rest):
            differences.append(f"{case}\n real {real}\n serve {served}\n sandbox {code, *rest}")
    assert not differences, "\n".join(differences)


@pytest.mark.parametrize("role", ROLES)
def test_permissions_are_missing_exactly_if_a_real_server_denies(control_plane, role):
    name = f"options-{role}"
    rules = [{"apiGroups": ["*"], "resources": ["*"], **ROLES[role]}]
    subjects = [{"kind": "ServiceAccount", "namespace": "default", "name": name}]
    reference = {"apiGroup": RBAC, "kind": "ClusterRole", "name": name}
    grants = [
        manifest(f"{RBAC}/v1", "ClusterRole", name, rules=rules),
        manifest(f"{RBAC}/v1", "ClusterRoleBinding", name, roleRef=reference, subjects=subjects),
    ]
    for grant in grants:
        control_plane.create(grant)
    account = control_plane.using(Impersonate_User=f"system:serviceaccount:default:{name}")
    probe = "/api/v1/nodes" if role == "creator" else "/api/v1/nodes/a"
    account.wait_for(probe, lambda response: response.status != 403)
    usual = [case for case in CASES if case.verb == "update" and not case.query]
    usual += [case for case in CASES if case.query == {"fieldSelector": "metadata.name=a"}]
    differences = []
    for number, case in enumerate(trials(usual, full=CASES)):
        namespace = f"{name}-{number}"
        is_watch = case.verb == "watch"
        request = set_up(partial(over_http, prepared(control_plane, namespace)), case, namespace)
        code, _ = over_http(account, *request, is_watch=is_watch)
        with new_sandbox(namespace) as sandbox:
            sandbox.apply(grants)
            request = set_up(partial(in_sandbox, sandbox), case, namespace)
            in_sandbox(sandbox, *request, is_watch=is_watch, as_manager=True)
            missing = missing_permissions(sandbox, f"default/{name}")
        if case.query.get("timeout") and code == 400:
            continue  # upstream checks this option before the permissions
        if bool(missing) != (code == 403):
            differences.append(f"{case}: {code}, but {missing}")
    assert not differences, "\n".join(differences)
