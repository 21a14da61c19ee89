"""The blanks of the operator: its sync, the restart of its pods, and its finalizer."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from copy import deepcopy
from itertools import takewhile
from typing import Any
from unittest.mock import patch

from kcm_lite.api.validation.content import is_qualified_name
from kcm_lite.mini.objects import Object, changed, condition
from kcm_lite.notebook.answers import Answer, Mistake
from kcm_lite.notebook.exercises.mini.rig import (
    FLAGS,
    guarded,
    lookup,
    new_sandbox,
    simulated,
    trying,
)
from kcm_lite.sim import Sandbox
from kcm_lite.trace import ApiWrite

PAGES = {"index.html": "Hello", "about.html": "About"}


class Story:
    """The reader's example Website in a sandbox, and what has been done to it."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox, self.steps = sandbox, list[str]()
        sandbox.apply(lookup("EXAMPLE"))
        metadata = sandbox.read_all("websites", namespace="")[0]["metadata"]
        self.name = metadata["name"]

    def after(self, step: str) -> None:
        """Let the reader's controller react to a step."""
        self.steps.append(step)
        with trying(self.case()):
            self.sandbox.run_for(40)

    def case(self) -> str:
        return f"Case: {'; '.join(self.steps)}"

    def expect(self, is_true: object, diagnosis: str) -> None:
        if not is_true:
            raise Mistake(f"{diagnosis}\n{self.case()}")

    def find(self, kind: str) -> Object | None:
        objects = self.sandbox.read_all(f"{kind.lower()}s")
        return next((each for each in objects if each["metadata"]["name"] == self.name), None)

    def writes(self) -> list[ApiWrite]:
        return [write for write in self.sandbox.trace.of(ApiWrite) if write.code < 300]


@contextmanager
def _story(sync: Answer) -> Iterator[Story]:
    def build(client: Any, informers: Any) -> Any:
        controller = lookup("Controller")(client, informers, "Website", guarded(sync, 200))
        controller.queue.max_delay = 10
        for kind, version in lookup("API_VERSIONS").items():  # an answer can add other children
            if sandbox.server.kinds.at(version, lookup("plural_of")(kind)):
                lookup("watch_children")(controller, kind)
        return controller

    with new_sandbox(nodes=0) as sandbox:
        sandbox.apply(lookup("CRD"))
        sandbox.ensure_namespace(lookup("NAMESPACE"))
        sandbox.start(lookup("run"), lookup("new_config")(*FLAGS, known={"website": build}))
        yield Story(sandbox)


@simulated("the children follow the Website, and an edit to one is repaired.")
def check_sync_children(sync: Answer) -> None:
    """Create a Website, edit its children, and delete it."""
    with _story(sync) as story:
        sandbox, name = story.sandbox, story.name
        story.after("a user creates a Website")
        for kind, function in ("ConfigMap", "new_config_map"), ("Deployment", "new_deployment"):
            advice = f"Call `await ensure(controller, {function}(website))`."
            story.expect(story.find(kind), f"there is no {kind}. {advice}")
        order = [w.resource for w in story.writes() if w.resource in ("configmaps", "deployments")]
        story.expect(order[0] == "configmaps", "pods need their files, so ensure those first.")

        for kind, field, edit in (
            ("configmap", "data", None),
            ("deployment", "spec", {"replicas": 7}),
        ):
            desired = sandbox.read(f"{kind}/{name}")[field]
            sandbox.patch(f"{kind}/{name}", {field: edit})
            story.after(f"someone edits the {field} of {kind}/{name}")
            is_ours = kind == "configmap" or "replicas" in sandbox.read(f"website/{name}")["spec"]
            is_repaired = sandbox.read(f"{kind}/{name}").get(field) == desired
            story.expect(is_repaired or not is_ours, "the edit stays. Call `ensure` in every sync.")

        story.steps.clear()  # the edits do not matter from here on
        sandbox.patch(f"website/{name}", {"metadata": {"finalizers": ["example.com/wait"]}})
        sandbox.delete(f"website/{name}")
        sandbox.delete(f"configmap/{name}")
        story.after("the Website is terminating, and its ConfigMap is deleted")
        problem = "your sync created a child for a terminating Website. Check `is_terminating`."
        story.expect(not story.find("ConfigMap"), problem)
        sandbox.patch(f"website/{name}", {"metadata": {"finalizers": None}})
        story.after("the Website is gone, so the cache no longer has it")


@simulated("the pod template changes with the pages, and with nothing else.", is_async=False)
def check_pod_metadata(pod_metadata: Answer) -> None:
    """Compare the results for pairs of Websites."""
    metadata = {"namespace": "default", "name": "blog", "uid": "1", "generation": 1}
    spec = {"replicas": 2, "image": "nginx:1.27", "pages": PAGES}
    website: Object = {"apiVersion": f"{lookup('GROUP')}/v1", "kind": "Website"}
    website |= {"metadata": metadata | {"resourceVersion": "1"}, "spec": spec}

    def result(**fields: Any) -> Object:
        version = {"generation": 2, "resourceVersion": "2"} if fields else {}
        edited = changed(changed(website, "spec", **fields), "metadata", **version)
        match found := pod_metadata(deepcopy(edited)):
            case {"labels": dict()} if isinstance(found.get("annotations", {}), dict):
                return dict(found)
        raise Mistake('return two dictionaries, as in `{"labels": {...}, "annotations": {...}}`.')

    first, label = result(), f"{lookup('GROUP')}/website"
    if first["labels"].get(label) != "blog":
        raise Mistake(f"the pods need the label {label}, with the Website's name.")
    for step, pages in [
        ("a user edits a page", PAGES | {"about.html": "New"}),
        ("a user removes a page", {"index.html": "Hello"}),
        ("a user renames a page", {"index.html": "Hello", "about.htm": "About"}),
    ]:
        if result(pages=pages) == first:
            raise Mistake(f"the result is the same, so the old pods keep running.\nCase: {step}")
        if result(pages=pages)["labels"] != first["labels"]:
            problem = "the labels have changed, but a Deployment's selector is immutable."
            raise Mistake(f"{problem} Use an annotation.\nCase: {step}")
    harmless: dict[str, Object] = {
        "a user scales the Website": {"replicas": 3},
        "the same pages arrive in another order": {"pages": dict(reversed(PAGES.items()))},
    }
    for step, fields in harmless.items():
        if result(**fields) != first:
            problem = f"when {step}, your result changes, which would replace all pods."
            raise Mistake(f"{problem} Pass only the pages to `fingerprint`.")
    annotations = result(pages={"index.html": "x" * 300_000}).get("annotations", {})
    if not annotations or not all(isinstance(value, str) for value in annotations.values()):
        raise Mistake("put the fingerprint into `annotations`, whose values are strings.")
    for name in annotations:
        if problems := is_qualified_name(str(name).lower()):
            raise Mistake(f"the API server rejects the annotation {name!r}: {problems[0]}")
    if len(json.dumps(annotations)) > 256 * 1024:
        raise Mistake("annotations can hold only 256 kB, so store a `fingerprint` of the pages.")
    with patch("builtins.hash", lambda value, real=hash: real((value, "another process"))):
        after_restart = result()
    if after_restart != first:
        raise Mistake("`hash` differs in each process, so a restart would replace all pods.")


@simulated("the record exists only while the Website has its finalizer.")
def check_sync_website(sync: Answer) -> None:
    """Follow a Website's life, with a deletion that fails at first, and a record that is taken."""
    with _story(sync) as story:
        sandbox, name = story.sandbox, story.name
        record = lookup("new_record")(f"{sandbox.namespace}/{name}")["metadata"]

        def has_record() -> bool:
            found = sandbox.read_all("configmaps", namespace=record["namespace"])
            return any(each["metadata"]["name"] == record["name"] for each in found)

        def ready() -> Object:
            return condition(story.find("Website") or {}, "Ready")

        story.after("a user creates a Website")
        story.expect(story.find("Deployment"), "there is no Deployment. Call `sync_children`.")
        story.expect(has_record(), "there is no record. Call `ensure` with `new_record(key)`.")
        story.expect(ready(), "the Website has no Ready condition. Keep the `reporting` block.")
        before = takewhile(lambda write: write.name != record["name"], story.writes())
        is_protected = any(w.name == name and w.new and w.new.metadata.finalizers for w in before)
        story.expect(is_protected, "the record was created before the Website had a finalizer.")

        sandbox.delete(f"website/{name}")
        story.after("a user deletes it")
        advice = (
            "Start with `with_finalizer` in place of the cache lookup and the `is_terminating` "
            "check. Pass it `delete_record`, and stop if it returns None."
        )
        story.expect(not has_record(), f"the record leaks. {advice}")

    with _story(sync) as story:
        sandbox = story.sandbox
        story.after("a user creates a Website")
        outage = {"fault": "callError", "error": "internal", "verb": "delete", "for": 60}
        sandbox.inject(outage | {"resource": "configmaps"})
        sandbox.delete(f"website/{name}")
        story.after("a user deletes it, while requests to delete the record fail")
        problem = "the finalizer was removed while the record still exists, so the record leaks."
        story.expect(story.find("Website"), problem)
        story.after("those requests succeed again")
        story.expect(not has_record(), "the record still exists. Clean up with `delete_record`.")
        story.expect(not story.find("Website"), "the Website keeps its finalizer forever.")

    with _story(sync) as story:
        story.sandbox.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": record})
        story.after("someone else's ConfigMap has the record's name")
        problem = "the status does not say so. Ensure the record inside the `reporting` block."
        story.expect(ready().get("reason") == "AlreadyExists", problem)
