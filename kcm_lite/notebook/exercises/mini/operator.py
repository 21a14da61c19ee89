"""The exercise that stored copies of page 8 have, up to format 3."""

from random import Random
from typing import Any

from kcm_lite.mini.objects import Object, controller_of
from kcm_lite.notebook.answers import Answer, Mistake
from kcm_lite.notebook.exercises.mini.objects import NAMES
from kcm_lite.notebook.exercises.mini.rig import FLAGS, guarded, lookup, new_sandbox, simulated
from kcm_lite.sim import Sandbox

CRD = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: websites.example.com}
spec:
  group: example.com
  names: {kind: Website, plural: websites}
  scope: Namespaced
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
"""
FOREIGN = {"selector": {"app": "other"}, "ports": [{"port": 1, "targetPort": 1}]}


class Story:
    """One Website, and the steps that have been applied to it."""

    def __init__(self, sandbox: Sandbox, name: str) -> None:
        self.sandbox, self.name = sandbox, name
        self.steps = [f"Website {sandbox.namespace}/{name}"]

    def set_port(self, port: int | None) -> None:
        spec = {"pages": {"index.html": "Hello"}, "replicas": 1, "image": "nginx:1.27"}
        header = {"apiVersion": "example.com/v1", "kind": "Website"}
        spec |= {"port": port} if port else {}
        self.sandbox.apply(header | {"metadata": {"name": self.name}, "spec": spec})
        self.steps.append(f"port {port}" if port else "no port")

    def service(self) -> Object | None:
        """Let the reader's controller work, and return the Service."""
        try:
            self.sandbox.run_for(20)
        except Mistake as mistake:
            raise self.mistake(str(mistake)) from None
        return next(iter(self.sandbox.read_all("services")), None)

    def mistake(self, diagnosis: str) -> Mistake:
        failures = [f"Log: {text}" for *_, text in self.sandbox.log if "failed" in text]
        return Mistake("\n".join([diagnosis, f"Case: {'; '.join(self.steps)}", *failures[-1:]]))

    def expect_port(self, port: int) -> None:
        service, website = self.service(), self.sandbox.read(f"website/{self.name}")
        if not service or service["metadata"]["name"] != self.name:
            raise self.mistake("there is no Service with the Website's name.")
        if controller_of(service).get("uid") != website["metadata"]["uid"]:
            raise self.mistake("the Website does not own its Service. Use `child_metadata`.")
        ports = [(each["port"], each["targetPort"]) for each in service["spec"]["ports"]]
        if ports != [(port, 80)]:
            raise self.mistake(f"the port and targetPort are {ports}, but should be {port} and 80.")
        if service["spec"].get("selector") != lookup("pod_metadata")(website)["labels"]:
            raise self.mistake("the selector does not have the labels from `pod_metadata`.")

    def expect_silence(self) -> None:
        before = len(self.sandbox.requests)
        self.sandbox.patch(f"website/{self.name}", {"metadata": {"labels": {"n": str(before)}}})
        self.steps.append("a label triggers a sync")
        self.service()
        if sent := self.sandbox.requests[before:]:
            request = f"{sent[0].method} {sent[0].path}"
            raise self.mistake(f"all was well, but your sync sent {request}. Compare the cache.")


@simulated("the Service follows the Website, and someone else's Service is left alone.")
def check_website_service(sync: Answer) -> None:
    """Change a Website and its Service, and then put another Service in the way."""

    def build(client: Any, informers: Any) -> Any:
        built = lookup("Controller")(client, informers, "Website", guarded(sync, 200))
        lookup("watch_children")(built, "Service")
        return built

    random = Random(0)
    for namespace, lag in ("default", 0.002), ("shop", 1):
        with new_sandbox(lag=lag, namespace=namespace, nodes=1) as sandbox:
            sandbox.apply(CRD)
            sandbox.start(lookup("run"), lookup("new_config")(*FLAGS, known={"website": build}))
            story = Story(sandbox, random.choice(NAMES))
            _follow_the_website(story, *random.sample(range(81, 9000), 2))
            _leave_others_alone(story, random.randrange(81, 9000))


def _follow_the_website(story: Story, first: int, second: int) -> None:
    sandbox, service = story.sandbox, f"service/{story.name}"
    for port in (first, second):
        story.set_port(port)
        story.expect_port(port)
    story.expect_silence()
    sandbox.patch(service, {"spec": {"selector": {"example.com/website": "other"}}})
    story.steps.append("a user edits the selector")
    story.expect_port(second)
    sandbox.delete(service)
    story.steps.append("a user deletes the Service")
    story.expect_port(second)
    story.set_port(None)
    if story.service():
        raise story.mistake("the Service still exists. Delete it when the Website has no port.")
    story.expect_silence()
    story.set_port(first)
    story.expect_port(first)
    created = sandbox.created("services")
    sandbox.patch(f"website/{story.name}", {"metadata": {"finalizers": ["example.com/wait"]}})
    sandbox.delete(f"website/{story.name}", propagation="Foreground")
    story.steps.append("a user deletes the Website in the foreground")
    for _ in range(40):  # stop before a fight with the garbage collector looks like a busy loop
        sandbox.run_for(0.1)
        if sandbox.created("services") > created:
            raise story.mistake("your sync created a Service for a Website that is terminating.")
    sandbox.patch(f"website/{story.name}", {"metadata": {"finalizers": None}})
    story.service()


def _leave_others_alone(story: Story, port: int) -> None:
    header = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": story.name}}
    story.sandbox.apply(header | {"spec": FOREIGN})
    story.steps[1:] = ["someone else's Service has the same name"]
    before = story.service()
    for value in (None, port):
        story.set_port(value)
        if story.service() != before:
            raise story.mistake("your sync changed or deleted that Service. Check the owner first.")
