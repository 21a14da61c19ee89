"""The downloaded operator next to other people, in the sandbox and on a real API server.

The real server enforces the permissions of owner references, and the operator has only its own
RBAC rules. Neither cluster has other controllers, so the tests write a Deployment's status.
"""

import base64
import itertools
import time
from contextlib import closing, contextmanager

import pytest
import yaml

from kcm_lite.notebook.downloads import library, names, project
from kcm_lite.notebook.package import loading
from kcm_lite.sim import Sandbox
from kcm_lite.workbook.cells import read_cells
from tests.package.notebook.template.rig import loaded_names
from tests.support.controlplane import control_plane
from tests.support.operator import install, running
from tests.support.project import unpack

NAMES = {"name": "shop-operator"}
HOME, NUMBERS = "my-operator", itertools.count()
ROOTS = {"websites": "/apis/example.com/v1", "deployments": "/apis/apps/v1"}
WEBSITE = {"apiVersion": "example.com/v1", "kind": "Website", "metadata": {"name": "blog"}}
REAL = pytest.param("real", marks=pytest.mark.slow)
only_real = pytest.mark.parametrize("cluster", [REAL], indirect=True)
real_in_the_full_run = pytest.mark.parametrize(
    "cluster",
    ["sandbox", pytest.param("real", marks=[pytest.mark.slow, pytest.mark.full])],
    indirect=True,
)


class Cluster:
    """Requests in a new namespace. `pause` lets the operator work for a moment."""

    def __init__(self, request, pause, operator):
        self.request, self.pause, self.operator = request, pause, operator
        self.namespace = f"shared-{next(NUMBERS)}"
        self.record = f"configmaps/{self.namespace}.blog"
        request("POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace}})

    def send(self, method, ref, body=None, manager="other"):
        root = ROOTS.get(ref.split("/")[0], "/api/v1")
        namespace = HOME if ref == self.record else self.namespace
        ref = ref.split("/")[0] if method == "POST" else ref
        query = "" if method in ("GET", "DELETE") else f"?fieldManager={manager}"
        response = self.request(method, f"{root}/namespaces/{namespace}/{ref}{query}", body)
        if response.get("status") == "Failure":
            assert (method, response["reason"]) == ("GET", "NotFound"), response
            return None
        return response

    def get(self, ref):
        return self.send("GET", ref)

    def eventually(self, condition):
        for _ in range(1200):
            if result := condition():
                return result
            self.pause()
        pytest.fail(f"the Website is {self.get('websites/blog')}")

    def create_website(self, **spec):
        self.send("POST", "websites", WEBSITE | {"spec": {"pages": {"index.html": "1"}, **spec}})

    def edit_website(self, **spec):
        self.send("PATCH", "websites/blog", {"spec": spec})

    def wait_for_reason(self, reason, text=""):
        """Return the Ready condition, once it is about the current spec."""

        def find():
            website = self.get("websites/blog")
            for each in website.get("status", {}).get("conditions", []):
                is_current = each["observedGeneration"] == website["metadata"]["generation"]
                if is_current and each["reason"] == reason and text in each["message"]:
                    return each

        return self.eventually(find)

    def finish_rollout(self):
        self.wait_for_reason("RollingOut")
        deployment = self.eventually(lambda: self.get("deployments/blog"))
        counters = "replicas", "updatedReplicas", "readyReplicas", "availableReplicas"
        status = dict.fromkeys(counters, deployment["spec"]["replicas"])
        status["observedGeneration"] = deployment["metadata"]["generation"]
        self.send("PATCH", "deployments/blog/status", {"status": status})
        assert self.wait_for_reason("RolledOut")["status"] == "True"

    def expect_report(self, reason, text):
        ready = self.wait_for_reason(reason, text)
        assert ready["status"] == "False"
        assert ready["message"] in [event["message"] for event in self.get("events")["items"]]

    def scale(self, replicas):
        self.send("PATCH", "deployments/blog/scale", {"spec": {"replicas": replicas}}, "autoscaler")

    def replicas(self):
        return self.get("deployments/blog")["spec"]["replicas"]

    def delete_website(self):
        self.send("DELETE", "websites/blog")
        self.eventually(lambda: not self.get("websites/blog"))


@pytest.fixture(scope="module")
def real(tmp_path_factory):
    scratch = tmp_path_factory.mktemp("shared-cluster")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(library, "build", bytes)
        folder = unpack(project.build(read_cells(), scratch, **NAMES), scratch)
    plugin = "--enable-admission-plugins=OwnerReferencesPermissionEnforcement"
    with control_plane(scratch, plugin) as api:
        yield api, folder, install(api, folder)


@pytest.fixture(params=["sandbox", REAL])
def cluster(request):
    """A cluster in which the operator runs only within ``with cluster.operator():``."""
    if request.param == "real":
        api, folder, kubeconfig = request.getfixturevalue("real")

        def send(method, path, body):
            media = "merge-patch+json" if method == "PATCH" else "json"
            return api.request(method, path, body, {"Content-Type": f"application/{media}"}).json()

        command = "my_manager.operator", "--kubeconfig", kubeconfig, "--leader-elect=false"
        yield Cluster(send, lambda: time.sleep(0.1), lambda: running(folder, kubeconfig, *command))
        assert "Traceback" not in (folder / "operator.log").read_text()
        return
    with loading.loaded(names.renamed(read_cells(), NAMES)):
        reader = loaded_names()

    @contextmanager
    def operator():
        sandbox.start(reader.run, reader.operator_config("--leader-elect=false"))
        yield
        sandbox.manager.kill()

    with closing(Sandbox(controllers=[], nodes=0)) as sandbox:
        sandbox.apply(reader.CRD)
        sandbox.ensure_namespace(HOME)
        yield Cluster(
            lambda *parts: sandbox.call(lambda connection: connection.request(*parts)),
            lambda: sandbox.run_for(0.1),
            operator,
        )


@only_real  # the sandbox does not run admission policies
def test_an_admission_policy_does_not_cost_the_autoscalers_replicas(cluster, real):
    policy = yaml.safe_load(f"""
    - kind: ValidatingAdmissionPolicy
      spec:
        matchConstraints:
          resourceRules:
          - {{apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [deployments]}}
          namespaceSelector: {{matchLabels: {{kubernetes.io/metadata.name: {cluster.namespace}}}}}
        validations: [{{expression: object.spec.replicas <= 5, message: at most 5 replicas}}]
    - kind: ValidatingAdmissionPolicyBinding
      spec: {{policyName: limit, validationActions: [Deny]}}
    """)
    with cluster.operator():
        cluster.create_website()
        cluster.finish_rollout()
        cluster.scale(8)
        root = "/apis/admissionregistration.k8s.io/v1"
        for plural, obj in zip(["policies", "policybindings"], policy, strict=True):
            obj |= {"apiVersion": root.removeprefix("/apis/"), "metadata": {"name": "limit"}}
            assert real[0].request("POST", f"{root}/validatingadmission{plural}", obj).status == 201
        probe = f"/apis/apps/v1/namespaces/{cluster.namespace}/deployments/blog?dryRun=All"
        cluster.eventually(lambda: "at most 5" in str(cluster.request("PATCH", probe, {})))
        cluster.edit_website(pages={"index.html": "2"})
        cluster.expect_report("Invalid", "at most 5 replicas")
        assert cluster.replicas() == 8


def test_someones_files_stay_when_our_page_no_longer_fits(cluster):
    files = {"logo.png": base64.b64encode(bytes(700_000)).decode()}
    with cluster.operator():
        cluster.create_website()
        cluster.finish_rollout()
        cluster.send("PATCH", "configmaps/blog", {"binaryData": files})
        cluster.edit_website(pages={"big.html": "x" * 400_000})
        cluster.expect_report("Invalid", "Too long")
        assert cluster.get("configmaps/blog")["binaryData"] == files


def test_handing_replicas_to_an_autoscaler_loses_no_pod(cluster):
    with cluster.operator():
        cluster.create_website(replicas=6)
        cluster.finish_rollout()
        cluster.edit_website(replicas=None)
        cluster.wait_for_reason("RolledOut")
        assert cluster.get("deployments/blog")["metadata"]["generation"] == 1
        cluster.scale(3)
        cluster.edit_website(pages={"index.html": "2"})
        cluster.finish_rollout()
        assert cluster.replicas() == 3


def test_strangers_objects_are_left_alone_and_reported_one_after_another(cluster):
    metadata = {"annotations": {"my-operator/fingerprints": "1", "my-operator/fingerprint": "1"}}
    theirs = {}
    for ref in "configmaps/blog", cluster.record:
        obj = {"metadata": metadata | {"name": ref.split("/")[1]}, "data": {"a": "theirs"}}
        theirs[ref] = cluster.send("POST", ref, obj)
    with cluster.operator():
        cluster.create_website()
        cluster.expect_report("AlreadyExists", f"{cluster.namespace}/blog")
        assert cluster.get("configmaps/blog") == theirs["configmaps/blog"]
        cluster.send("DELETE", "configmaps/blog")
        cluster.expect_report("AlreadyExists", f"{HOME}/{cluster.namespace}.blog")
        cluster.delete_website()
        assert cluster.get(cluster.record) == theirs[cluster.record]


def test_a_restored_website_adopts_its_objects_and_is_deleted_as_usual(cluster):
    refs = cluster.record, "configmaps/blog", "deployments/blog", "websites/blog"
    with cluster.operator():
        cluster.create_website(replicas=2)
        cluster.finish_rollout()
    backup = {ref: cluster.get(ref) for ref in refs}
    cluster.send("PATCH", "websites/blog", {"metadata": {"finalizers": None}})
    for ref, obj in backup.items():
        cluster.send("DELETE", ref)
        kept = {f: obj["metadata"][f] for f in ("name", "labels") if f in obj["metadata"]}
        cluster.send("POST", ref, obj | {"metadata": kept, "status": None}, "restore")
    with cluster.operator():
        cluster.finish_rollout()
        uid = cluster.get("websites/blog")["metadata"]["uid"]
        for ref in "configmaps/blog", "deployments/blog":
            assert cluster.get(ref)["metadata"]["ownerReferences"][0]["uid"] == uid
        assert cluster.get("deployments/blog")["spec"] == backup["deployments/blog"]["spec"]

        # The guide states this limit: the restoring client owns the pages too.
        cluster.edit_website(pages={"index.html": None, "new.html": "1"})
        cluster.finish_rollout()
        assert cluster.get("configmaps/blog")["data"].keys() == {"index.html", "new.html"}
        cluster.delete_website()
        assert not cluster.get(cluster.record)


@real_in_the_full_run
def test_a_fight_with_an_autoscaler_slows_down_and_names_it(cluster):
    def fight():
        nonlocal repairs
        if cluster.replicas() == 2:
            repairs += 1
            cluster.scale(4)
        return any("keeps changing" in e["message"] for e in cluster.get("events")["items"])

    repairs = 0
    with cluster.operator():
        cluster.create_website(replicas=2)
        cluster.finish_rollout()
        cluster.eventually(fight)
        assert repairs <= 8
        (message, *_) = [event["message"] for event in cluster.get("events")["items"]]
        assert '"autoscaler"' in message and ".spec.replicas" in message
        cluster.eventually(lambda: cluster.replicas() == 2)  # the repair is only delayed


@pytest.mark.slow
@pytest.mark.parametrize("cluster", ["sandbox"], indirect=True)
def test_a_long_fight_costs_about_one_repair_a_minute(cluster):
    with cluster.operator():
        cluster.create_website(replicas=2)
        cluster.finish_rollout()
        for _ in range(600):
            cluster.scale(4)
            for _ in range(10):
                cluster.pause()
        repairs = cluster.get("deployments/blog")["metadata"]["generation"] // 2
        assert 12 <= repairs <= 20
        cluster.edit_website(replicas=None)
        cluster.finish_rollout()
        assert cluster.replicas() == 4


@real_in_the_full_run
def test_creating_the_same_website_again_and_again_is_not_a_fight(cluster):
    with cluster.operator():
        for _ in range(8):
            cluster.create_website()
            cluster.wait_for_reason("RollingOut")
            cluster.delete_website()
            for ref in "configmaps/blog", "deployments/blog":  # as the garbage collector does
                cluster.send("DELETE", ref)
    assert "Contested" not in [event["reason"] for event in cluster.get("events")["items"]]


@pytest.mark.parametrize("child", ["configmaps/blog", "deployments/blog", "record"])
@real_in_the_full_run
def test_the_condition_names_the_finalizer_of_a_terminating_child(cluster, child):
    ref = cluster.record if child == "record" else child
    with cluster.operator():
        cluster.create_website()
        cluster.finish_rollout()
        old = cluster.send("PATCH", ref, {"metadata": {"finalizers": ["backup.example/wait"]}})
        cluster.send("DELETE", ref)
        cluster.expect_report("Terminating", "backup.example/wait")
        cluster.send("PATCH", ref, {"metadata": {"finalizers": None}})
        cluster.eventually(
            lambda: (cluster.get(ref) or old)["metadata"]["uid"] != old["metadata"]["uid"]
        )
        cluster.wait_for_reason("RollingOut" if "deployments" in ref else "RolledOut")


@real_in_the_full_run
def test_the_condition_says_that_the_deployment_is_paused(cluster):
    with cluster.operator():
        cluster.create_website()
        cluster.finish_rollout()
        cluster.send("PATCH", "deployments/blog", {"spec": {"paused": True}})
        cluster.edit_website(pages={"index.html": "2"})
        cluster.eventually(lambda: cluster.get("deployments/blog")["metadata"]["generation"] == 3)
        status = {"observedGeneration": 3, "updatedReplicas": 0}
        cluster.send("PATCH", "deployments/blog/status", {"status": status})
        assert cluster.wait_for_reason("Paused")["status"] == "False"


@real_in_the_full_run
def test_a_status_update_keeps_the_record_of_who_owns_the_spec(cluster):
    with cluster.operator():
        cluster.create_website()
        cluster.finish_rollout()
    entries = cluster.get("websites/blog")["metadata"]["managedFields"]
    assert [entry["manager"] for entry in entries if "f:spec" in entry["fieldsV1"]] == ["other"]


@only_real
def test_updates_are_recorded_under_the_operators_name(cluster):
    with cluster.operator():
        cluster.create_website()
        cluster.wait_for_reason("RollingOut")
    entries = cluster.get("websites/blog")["metadata"]["managedFields"]
    assert {entry["manager"] for entry in entries} == {"other", NAMES["name"]}
