"""Decode and validate manifests, including those of kinds that are not simulated."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cache
from random import Random
from typing import Any, NamedTuple, cast

from kcm_lite.api.batch import CONTROLLER_UID, JOB_NAME, LEGACY_CONTROLLER_UID, LEGACY_JOB_NAME, Job
from kcm_lite.api.codec.serial import DecodeError, decode
from kcm_lite.api.codec.yaml import Document
from kcm_lite.api.core import Pod
from kcm_lite.api.custom.definition import default_definition, resource_of_definition
from kcm_lite.api.custom.schemas import unknown as unknown_fields
from kcm_lite.api.errors import Cause, NotFound
from kcm_lite.api.kinds.catalog import LATEST, no_match
from kcm_lite.api.kinds.conversion import from_old_version, to_storage_version
from kcm_lite.api.kinds.gates import feature_gates
from kcm_lite.api.kinds.lookup import Kinds
from kcm_lite.api.kinds.strategy import STRATEGIES
from kcm_lite.api.meta import Object, ObjectMeta, OpenObject, OwnerReference, replace
from kcm_lite.api.names import generate_name, new_uid
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.scheduling.priority import PRIORITY_CLASS
from kcm_lite.api.scheme import BY_KIND, RESOURCES, Resource, resource_of
from kcm_lite.apiserver.extensions import DEFINITIONS
from kcm_lite.apiserver.plugins.crdschema import as_written, definition_of
from kcm_lite.apiserver.server import APIServer
from kcm_lite.manager.featuregates import FeatureGates, parse_release
from kcm_lite.sim.input.check import BadInput, Problem, show
from kcm_lite.sim.input.gates import value_hint
from kcm_lite.sim.manifests.rejections import described, refused, with_remedy, wrong_fields
from kcm_lite.sim.manifests.unserved import is_misspelled_group, misspelled_group_error

LIVE_UID = "$UID"  # or $UID/namespace for an owner in another namespace
"""A placeholder in an owner reference that is replaced with the named owner's UID."""


class Inert(NamedTuple):
    """The manifest of a kind that has no Python class, and so no controller.

    Decoding waits until the manifest is applied, because each cluster has its own CRDs.
    """

    api_version: str
    kind: str
    namespace: str
    name: str
    raw: Mapping[str, Any]

    def __str__(self) -> str:
        return f"{self.kind}/{self.name}"


type Loaded = Object | Inert
type Key = tuple[str, str, str, str]  # apiVersion, kind, namespace, name

SCENARIO_VERSION = 2
"""The latest version of the scenario format."""

DEFAULT_VERSION = 2
"""The version of a scenario or profile that names none. A later format must not change it."""

SIMULATED_KINDS = ("PersistentVolume", "StorageClass", "CSIDriver", "PriorityClass")
"""The kinds that have no class, although controllers or the scheduler act on them."""


DEFINED: ContextVar[tuple[Resource, ...]] = ContextVar("defined", default=())


@contextmanager
def custom_kinds(
    manifests: Iterable[Mapping[str, Any]], served: Iterable[Resource] = ()
) -> Iterator[None]:
    """Let validators accept the kinds that the CRDs among some manifests define, and ``served``.

    Validators are static tables with a fixed signature, so they cannot take the kinds as an
    argument. An invalid CRD defines nothing; it is reported where it is read or applied.
    """
    found = []
    for raw in manifests:
        if (raw.get("apiVersion"), raw.get("kind")) == (DEFINITIONS.api_version, DEFINITIONS.kind):
            try:
                read_manifest(raw, namespace="")
            except BadInput:
                continue
            definition = default_definition(cast(OpenObject, decode(raw, DEFINITIONS.type)))
            if not STRATEGIES[DEFINITIONS.type].validate(definition):
                found.append(resource_of_definition(definition.extra["spec"]))
    token = DEFINED.set((*DEFINED.get(), *served, *found))
    try:
        yield
    finally:
        DEFINED.reset(token)


def crds_of_classes(manifests: Iterable[object]) -> Iterator[Mapping[str, Any]]:
    """Yield the CRDs whose kinds are also registered as classes."""
    names = {resource.group_resource for resource in RESOURCES}
    for raw in manifests:
        is_crd = isinstance(raw, Mapping) and raw.get("kind") == DEFINITIONS.kind
        if is_crd and str(value_at(raw, "metadata.name")) in names:
            yield cast(Mapping[str, Any], raw)


def key_of(obj: Loaded) -> Key:
    """Return what identifies an object, whether or not it has been decoded."""
    if isinstance(obj, Inert):
        return obj[:4]
    return obj.API_VERSION, obj.KIND, obj.metadata.namespace, obj.metadata.name


def decode_inert(inert: Inert, kinds: Kinds) -> tuple[Object, Mapping[str, Any]] | None:
    """Return the object and its manifest in the storage version, or None for an unknown kind.

    Raises:
        NotFound: The kind's CRD does not serve the manifest's version.
    """
    resource = kinds.find(inert.api_version, inert.kind)
    if resource is None:
        if any((own.group, own.kind) == _group_kind(inert) for own in kinds.own):
            version = f'in version "{inert.api_version}"'
            raise NotFound(f'no matches for kind "{inert.kind}" {version} for "{inert.name}"')
        return None
    raw = to_storage_version(resource, inert.api_version, inert.raw)
    manifest = {**raw, "apiVersion": inert.api_version}  # it selects a custom resource's schema
    return in_namespace(decode(raw, resource.type), inert.namespace), manifest


def _group_kind(obj: Loaded) -> tuple[str, str]:
    api_version, kind, _, _ = key_of(obj)
    return api_version.rpartition("/")[0], kind


def after_their_crds(objects: Sequence[Loaded]) -> list[int]:
    """Return the indexes in order, but move each custom resource behind the CRD that defines it.

    PriorityClasses move before the first pod, because its admission needs them.
    """
    untyped = {i: obj for i, obj in enumerate(objects) if isinstance(obj, Inert)}
    first_crd: dict[tuple[Any, Any], int] = {}
    for i, obj in untyped.items():
        if _group_kind(obj) == (DEFINITIONS.group, DEFINITIONS.kind):
            spec = obj.raw.get("spec") or {}
            first_crd.setdefault((spec.get("group"), (spec.get("names") or {}).get("kind")), i)
    positions = [max(i, first_crd.get(_group_kind(obj), -1) + 0.5) for i, obj in enumerate(objects)]
    first_pod = next((i for i, obj in enumerate(objects) if isinstance(obj, Pod)), len(objects))
    for i, obj in untyped.items():
        if i > first_pod and (obj.api_version, obj.kind) == PRIORITY_CLASS:
            positions[i] = first_pod - 0.5
    return sorted(range(len(objects)), key=positions.__getitem__)


def in_namespace[T: Object](obj: T, namespace: str) -> T:
    """Default an object's namespace, or clear it if the kind is cluster-scoped."""
    where = (obj.metadata.namespace or namespace) if resource_of(obj).namespaced else ""
    if where == obj.metadata.namespace:
        return obj
    return replace(obj, metadata=replace(obj.metadata, namespace=where))


def read_manifest(
    raw: Mapping[str, Any], *, namespace: str, where: str = "", release: str = LATEST
) -> Loaded:
    """Decode a manifest strictly. A kind that is not simulated becomes `Inert`.

    Args:
        raw: The manifest.
        namespace: The default namespace.
        where: Path of the manifest in its document, for messages.
        release: The Kubernetes version, which determines the valid API versions and fields.

    Raises:
        BadInput: The manifest is malformed, or the API server would reject it.
    """
    try:
        return _decode_manifest(raw, namespace, release)
    except BadInput as error:
        raise BadInput(Problem(join(where, p.path), p.message) for p in error.problems) from None


def _decode_manifest(raw: Mapping[str, Any], namespace: str, release: str) -> Loaded:
    problems = [
        Problem(field, f"got {show(raw.get(field))}, want a string")
        for field in ("apiVersion", "kind")
        if not isinstance(raw.get(field), str) or not raw[field]
    ]
    meta = raw.get("metadata")
    if not isinstance(meta, Mapping):
        problems.append(Problem("metadata", f"got {show(meta)}, want a mapping"))
        meta = {}
    elif all(meta.get(key) in (None, "") for key in ("name", "generateName")):
        text = "the object's name is missing; set metadata.name or metadata.generateName"
        problems.append(Problem("metadata.name", text))
    if problems:
        raise BadInput(problems)
    version, kind = raw["apiVersion"], raw["kind"]
    if problem := misnamed(version, kind, release):
        raise BadInput([Problem("kind", problem)])
    raw = from_old_version(raw)
    version = raw["apiVersion"]
    gates = _default_gates(release)
    if (version, kind) not in BY_KIND:
        with feature_gates(gates.enabled):
            problems = refused(raw, release)
        if problems:
            raise BadInput(problems)
        return _as_inert(raw, namespace)
    if problems := wrong_fields(raw, release):
        raise BadInput(problems)
    crd = definition_of(BY_KIND[version, kind].type, reversed(DEFINED.get()))
    if crd and (unknown := [*unknown_fields(raw, crd.schema)]):
        raise BadInput([Problem(path, "unknown field; the CRD lacks it") for path in unknown])
    try:
        decoded = as_written(decode(raw), raw) if crd else decode(raw, strict=True)
        obj = without_generated(in_namespace(decoded, namespace))
    except DecodeError as error:
        raise BadInput([Problem(error.path, described(error))]) from None
    with feature_gates(gates.enabled):
        if causes := would_be_refused(obj):
            raise BadInput([Problem(c.field, c.message + value_hint(gates, c)) for c in causes])
    return obj


@cache
def _default_gates(release: str) -> FeatureGates:
    """Creating the gates validates all of them, which costs a third as much as a manifest."""
    return FeatureGates(parse_release(release))


def _as_inert(raw: Mapping[str, Any], namespace: str) -> Inert:
    meta = raw["metadata"]
    name = str(meta.get("name") or meta.get("generateName"))
    return Inert(raw["apiVersion"], raw["kind"], str(meta.get("namespace") or namespace), name, raw)


def check_manifest(
    raw: Mapping[str, Any], path: str, problems: list[Problem], namespace: str, release: str
) -> Loaded | None:
    """Decode a manifest that is part of a scenario, and record its problems if it is invalid."""
    try:
        return read_manifest(raw, namespace=namespace, where=path, release=release)
    except BadInput as error:
        if [problem.path for problem in error.problems] == [join(path, "kind")]:
            version, kind = raw["apiVersion"], raw.get("kind")
            if is_misspelled_group(version, str(kind)):
                # Stored scenarios must still load. The report says why the object is skipped.
                return _as_inert(raw, namespace)
        problems.extend(error.problems)
        return None


GENERATED = (CONTROLLER_UID, LEGACY_CONTROLLER_UID, JOB_NAME, LEGACY_JOB_NAME)


def without_generated[T: Object](obj: T) -> T:
    """Remove the server-generated selector and labels from an exported Job."""
    if not isinstance(obj, Job) or obj.spec.manual_selector or obj.spec.selector is None:
        return obj
    selected = obj.spec.selector.match_labels
    made_for = selected.get(CONTROLLER_UID) or selected.get(LEGACY_CONTROLLER_UID)
    if not obj.metadata.uid or made_for != obj.metadata.uid:
        return obj

    def plain(meta: ObjectMeta) -> ObjectMeta:
        return replace(meta, labels={k: v for k, v in meta.labels.items() if k not in GENERATED})

    template = replace(obj.spec.template, metadata=plain(obj.spec.template.metadata))
    spec = replace(obj.spec, selector=None, template=template)
    return replace(obj, metadata=plain(obj.metadata), spec=spec)


def misnamed(api_version: str, kind: str, release: str = LATEST) -> str:
    """Return an error message if a built-in API group has no such version or kind."""
    known = (api_version, kind) in BY_KIND  # includes kinds registered at run time
    if not known and is_misspelled_group(api_version, kind):
        return misspelled_group_error(api_version, kind)
    return "" if known else no_match(api_version, kind, release)


def read_documents(
    documents: Iterable[Document], namespace: str, *, release: str = LATEST
) -> list[Loaded]:
    """Decode and validate all manifests without applying them.

    Raises:
        BadInput: A manifest is invalid. Each problem includes the file, document and field.
    """
    out: list[Loaded] = []
    errors: list[BadInput] = []
    documents = list(documents)
    with custom_kinds(crds_of_classes(document.raw for document in documents)):
        for document in documents:
            try:
                out.append(read_manifest(document.raw, namespace=namespace, release=release))
            except BadInput as error:
                errors.append(BadInput(error.problems, document))
    if errors:
        raise BadInput([Problem("", with_remedy(line)) for e in errors for line in e.lines()])
    return out


_SOME_UID = new_uid(Random(0))


def would_be_refused(obj: Object) -> Sequence[Cause]:
    """Run the API server's create validation locally and return the errors."""
    strategy = STRATEGIES[type(obj)]
    obj = strategy.default(obj)
    meta = replace(obj.metadata, uid=_SOME_UID)
    if not meta.name and meta.generate_name:
        meta = replace(meta, name=generate_name(meta.generate_name, Random(0)))
    return strategy.validate(strategy.prepare_for_create(replace(obj, metadata=meta)))


def join(where: str, field: str) -> str:
    """Append a field name to a path."""
    return f"{where}.{field}" if where and field else where or field


def live_owners[T: Object](obj: T, server: APIServer) -> T:
    """Return the object with ``$UID`` in its owner references replaced by the owners' uids.

    Raises:
        NotFound: An owner does not exist.
    """
    refs = obj.metadata.owner_references
    if not any(ref.uid.startswith(LIVE_UID) for ref in refs):
        return obj
    found = tuple(_live(ref, obj.metadata.namespace, server) for ref in refs)
    labels = dict(obj.metadata.labels)
    for ref in found:
        if ref.kind == "Job":  # a Job selects its pods by its UID
            by_uid = [k for k in (CONTROLLER_UID, LEGACY_CONTROLLER_UID) if k in labels]
            labels |= dict.fromkeys(by_uid, ref.uid)
    return replace(obj, metadata=replace(obj.metadata, owner_references=found, labels=labels))


def _live(ref: OwnerReference, namespace: str, server: APIServer) -> OwnerReference:
    word, _, elsewhere = ref.uid.partition("/")
    if word != LIVE_UID:
        return ref
    resource = server.kinds.find(ref.api_version, ref.kind)
    if resource is None:
        raise NotFound(f'no matches for kind "{ref.kind}" in version "{ref.api_version}"')
    where = (elsewhere or namespace) if resource.namespaced else ""
    return replace(ref, uid=server.get(resource.type, where, ref.name).metadata.uid)
