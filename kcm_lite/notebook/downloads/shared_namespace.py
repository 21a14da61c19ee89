"""Keep a namespace that others may use out of a project's manifests.

With a Namespace ``team`` in the manifests, ``kubectl apply`` would remove that namespace's labels,
such as its Pod Security level, and ``kubectl delete`` would delete everything in it. So the README
creates the namespace instead. This edits the finished files, because the project can be from any
edition, and a reader's cell can supply the manifest.
"""

import re
from collections.abc import Callable, Mapping

from kcm_lite.api.codec.yaml import load_documents
from kcm_lite.notebook.downloads.names import DEFAULTS

RBAC = "manifests/2-rbac.yaml"
README = "README.md"

APPLY = re.compile(r"^(?=kubectl apply -f manifests/)", re.MULTILINE)
ADVICE_TO_REMOVE_IT = re.compile(r" If you share the namespace `.*?(?=\n\n)", re.DOTALL)
SAYS_IT_IS_DELETED = re.compile(r"That also deletes the namespace `.*?(?=\n\n)", re.DOTALL)
ON_WINDOWS = "for the `export` line."
WITHOUT_OR = "If a line has `||`, run only the\ncommand after it, and ignore `AlreadyExists`."
ENDS_OF_DOCUMENTS = re.compile(r"^(?=---\s)", re.MULTILINE)
FIRST_COMMENTS = re.compile(r"(#.*\n)*")


def is_shared(names: Mapping[str, str]) -> bool:
    """Whether others may use the namespace. Two renamed projects can share the default one."""
    return any(names[key] != DEFAULTS[key] for key in ("name", "namespace"))


def left_out(
    files: Mapping[str, bytes], namespace: str, warn: Callable[[str], None]
) -> dict[str, bytes]:
    """Return the files that change if the manifests do not define the project's namespace."""
    return {
        RBAC: _without_namespace(files[RBAC].decode(), namespace, warn).encode(),
        README: _creating_namespace(files[README].decode(), namespace).encode(),
    }


def _without_namespace(text: str, namespace: str, warn: Callable[[str], None]) -> str:
    heading = FIRST_COMMENTS.match(text)
    start = heading.end() if heading else 0
    plain = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}}
    kept = []
    for part in ENDS_OF_DOCUMENTS.split(text[start:]):
        found = [each.raw for each in load_documents(part, RBAC)]
        if len(found) != 1 or not _is_namespace(found[0], namespace):
            kept.append(part)
        elif found != [plain]:
            warn(
                f"{RBAC} lacks your edited Namespace {namespace}, because uninstalling would "
                "delete that namespace. Set its labels and annotations with kubectl instead."
            )
    return text[:start] + "".join(kept).removeprefix("---\n")


def _is_namespace(obj: Mapping[str, object], name: str) -> bool:
    metadata = obj.get("metadata")
    has_name = isinstance(metadata, Mapping) and metadata.get("name") == name
    return obj.get("kind") == "Namespace" and has_name


def _creating_namespace(readme: str, namespace: str) -> str:
    # Applying the output of --dry-run, the usual way to ignore an existing one, removes labels too.
    create = f"kubectl get namespace {namespace} || kubectl create namespace {namespace}\n"
    readme = APPLY.sub(create, ADVICE_TO_REMOVE_IT.sub("", readme))
    readme = readme.replace(ON_WINDOWS, f"{ON_WINDOWS} {WITHOUT_OR}")
    return SAYS_IT_IS_DELETED.sub(f"The namespace `{namespace}` stays.", readme)
