"""Take the operator's example through its whole life, to compare a merge with the reader's edition.

The steps create the example, delete each child, edit each field and delete the example. A reader's
operator may fail a step on purpose, so a problem counts only if their own edition passes that step.

For example, a reader has set their record's annotations. The book now keeps the record's owner in
an annotation, which that line erases. The merge never recreates a deleted record, but their own
edition does, so the merge is worse.
"""

from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import lru_cache, partial
from pathlib import Path
from typing import Any

from kcm_lite.api.codec.yaml import load_documents
from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import Object
from kcm_lite.notebook import stories
from kcm_lite.notebook.package import loading
from kcm_lite.notebook.updates import trial
from kcm_lite.sim import Sandbox
from kcm_lite.sim.report.history import accepted_writes
from kcm_lite.workbook.cells import Cell

SECONDS_PER_STEP = 5


@lru_cache(maxsize=100)
def problems(cells: tuple[Cell, ...], toolkit: Path) -> dict[str, str]:
    """Return what went wrong in each step, or an empty string. An exception ends the run."""
    found = {}
    name = "starts"
    with trial.unnoticed():
        try:
            with loading.loaded(cells, toolkit), trial.running_operator() as sandbox:
                for name, step in _Life(sandbox).steps():
                    found[name] = step()
        except (Exception, SystemExit) as error:
            found[name] = f"it fails:\n{loading.describe(error).rstrip()}"
    return found


class _Life:
    """The steps for the package that is loaded. Each returns its problem, if it has one."""

    def __init__(self, sandbox: Sandbox) -> None:
        manifests = loading.namespace_of("manifests")
        crd = load_documents(manifests["CRD"])[0].raw["spec"]
        examples = (document.raw for document in load_documents(manifests["EXAMPLE"]))
        example = next(raw for raw in examples if raw["kind"] == crd["names"]["kind"])
        schema = crd["versions"][0]["schema"]["openAPIV3Schema"]
        self.sandbox = sandbox
        self.fields = schema.get("properties", {}).get("spec", {}).get("properties", {})
        self.kind = example["kind"]
        self.ref = f"{self.kind}/{example['metadata']['name']}"
        self.namespace = example["metadata"].get("namespace", "")

    def steps(self) -> Iterator[tuple[str, Callable[[], str]]]:
        yield f"creates {self.ref}", self.settle
        for name in self.children():
            yield f"deletes {name}", partial(self.delete_child, name)
        spec = self.sandbox.read(self.ref, namespace=self.namespace).get("spec", {})
        for field in spec | self.fields:
            original = spec.get(field)
            for value in _other_values(original, self.fields.get(field, {})):
                name = f"patches spec.{field} with {value!r} and restores it"
                yield name, partial(self.edit, field, value, original)
        yield f"deletes {self.ref}", self.delete

    def settle(self) -> str:
        # Retries of a lost race end within a second, so a later failure is a lasting one.
        since = self.sandbox.now + 1
        stories.wait(self.sandbox, SECONDS_PER_STEP)
        failures = [text for t, _, text in self.sandbox.log if t > since and " failed: " in text]
        return f"it keeps failing: {failures[-1]}" if failures else ""

    def children(self) -> dict[str, Object]:
        """Return the existing objects that the operator has created."""
        found: dict[str, Object] = {}
        for write, obj in accepted_writes(self.sandbox.trace):
            name = f"{obj.KIND} {write.namespace}/{obj.metadata.name}"
            is_created = write.old is None and write.agent.startswith("manager")
            if write.new is None:
                found.pop(name, None)
            elif is_created and obj.KIND not in ("Event", "Lease"):
                found[name] = obj
        return found

    def delete_child(self, name: str) -> str:
        if child := self.children().get(name):
            metadata = child.metadata
            self.sandbox.delete(f"{child.KIND}/{metadata.name}", namespace=metadata.namespace)
        return self.settle() or ("" if name in self.children() else "it does not recreate that.")

    def edit(self, field: str, *values: Any) -> str:
        found = []
        for value in values:
            with suppress(StatusError):  # the CRD need not allow the value
                self.sandbox.patch(self.ref, {"spec": {field: value}}, namespace=self.namespace)
            found.append(self.settle())
        return next(filter(None, found), "")

    def delete(self) -> str:
        self.sandbox.delete(self.ref, namespace=self.namespace)
        problem = self.settle()
        # The garbage collector, which does not run here, would delete the other children.
        left = [name for name, obj in self.children().items() if not obj.metadata.owner_references]
        owners = self.sandbox.read_all(self.kind, namespace="")
        if any("deletionTimestamp" in owner["metadata"] for owner in owners):
            left.append("its finalizer")
        return problem or (f"it leaves {', '.join(left)} behind." if left else "")


def _other_values(value: Any, schema: dict[str, Any]) -> list[Any]:
    """Return merge patches for a field. Operators often delete a child for 0, false or null."""
    if "enum" in schema:
        return [other for other in schema["enum"] if other != value]
    if isinstance(value, bool) or schema.get("type") == "boolean":
        return [not value]
    if isinstance(value, int) or schema.get("type") == "integer":
        return [(value or 0) + 1, 0, None]
    if isinstance(value, str) or schema.get("type") == "string":
        return [f"{value or ''}x", None]
    if isinstance(value, dict):
        return [{key: other} for key in list(value)[:3] for other in _other_values(value[key], {})]
    return [value[:-1]] if isinstance(value, list) else []
