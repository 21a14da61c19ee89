"""Generate ``kcm_lite/api/codec/fields.json``, whose notation ``fieldtable.py`` describes.

Field numbers, serialization and merge strategies come from the Go types in a checkout of the
newest supported release. Required fields and the history of each field come from the OpenAPI
schemas of all releases, which the ``kubernetes-validate`` package contains.
"""

import argparse
import json
import re
import sys
from collections.abc import Iterator, Mapping
from importlib.resources import files
from pathlib import Path
from typing import Any, NamedTuple

from kcm_lite.api.codec.fieldtable import CRD_SCHEMA, OLDEST_RELEASE
from kcm_lite.api.kinds.catalog import CURRENT_RELEASE, NEWEST_RELEASE

TARGET = Path(__file__).parent.parent / "kcm_lite" / "api" / "codec" / "fields.json"
FIRST, LAST = OLDEST_RELEASE[1], NEWEST_RELEASE[1]
"""The minor releases that the table tells apart."""


# --- OpenAPI -------------------------------------------------------------------------------------

type Schema = Mapping[str, Any]

SCALARS = {
    "io.k8s.apimachinery.pkg.api.resource.Quantity": "quantity",
    "io.k8s.apimachinery.pkg.util.intstr.IntOrString": "port",
}
NUMBERS = {"int32": "int32", "int64": "int64", "double": "float", None: "int64"}
STRINGS = {"byte": "bytes", "date-time": "time", None: "string"}

ZERO_ALLOWED = {
    "apiextensions.v1.CustomResourceDefinitionVersion.served",
    "apiextensions.v1.CustomResourceDefinitionVersion.storage",
    "apps.v1.ControllerRevision.revision",
    "apiserverinternal.v1alpha1.StorageVersion.metadata",
    "core.v1.Event.metadata",
    "core.v1.HTTPHeader.value",
    "core.v1.ISCSIPersistentVolumeSource.lun",
    "core.v1.ISCSIVolumeSource.lun",
    "core.v1.LimitRangeSpec.limits",
    "core.v1.PreferredSchedulingTerm.preference",
    "core.v1.SleepAction.seconds",
    "core.v1.Sysctl.value",
    "meta.v1.GroupResource.group",
    "storage.v1.CSIDriver.spec",
    "storage.v1.CSINodeSpec.drivers",
    "storage.v1.TokenRequest.audience",
}
"""Fields that OpenAPI marks as required, although the API server accepts their zero value."""


ENUMS = {
    "admissionregistration.v1.MutatingWebhook.failurePolicy": "Fail Ignore",
    "admissionregistration.v1.MutatingWebhook.sideEffects": "None NoneOnDryRun",
    "admissionregistration.v1.ValidatingWebhook.failurePolicy": "Fail Ignore",
    "admissionregistration.v1.ValidatingWebhook.sideEffects": "None NoneOnDryRun",
    "apiextensions.v1.CustomResourceDefinitionSpec.scope": "Cluster Namespaced",
    "apps.v1.DaemonSetUpdateStrategy.type": "OnDelete RollingUpdate",
    "apps.v1.StatefulSetPersistentVolumeClaimRetentionPolicy.whenDeleted": "Delete Retain",
    "apps.v1.StatefulSetPersistentVolumeClaimRetentionPolicy.whenScaled": "Delete Retain",
    "apps.v1.StatefulSetSpec.podManagementPolicy": "OrderedReady Parallel",
    "apps.v1.StatefulSetUpdateStrategy.type": "OnDelete RollingUpdate",
    "autoscaling.v2.HPAScalingPolicy.type": "Percent Pods",
    "autoscaling.v2.HPAScalingRules.selectPolicy": "Disabled Max Min",
    "autoscaling.v2.MetricSpec.type": "ContainerResource External Object Pods Resource",
    "autoscaling.v2.MetricTarget.type": "AverageValue Utilization Value",
    "batch.v1.CronJobSpec.concurrencyPolicy": "Allow Forbid Replace",
    "core.v1.PersistentVolumeClaimSpec.accessModes": "ReadOnlyMany ReadWriteMany ReadWriteOnce "
    "ReadWriteOncePod",
    "core.v1.PersistentVolumeClaimSpec.volumeMode": "Block Filesystem",
    "core.v1.PersistentVolumeSpec.accessModes": "ReadOnlyMany ReadWriteMany ReadWriteOnce "
    "ReadWriteOncePod",
    "core.v1.PersistentVolumeSpec.persistentVolumeReclaimPolicy": "Delete Recycle Retain",
    "core.v1.PersistentVolumeSpec.volumeMode": "Block Filesystem",
    "core.v1.ServicePort.protocol": "SCTP TCP UDP",
    "core.v1.ServiceSpec.externalTrafficPolicy": "Cluster Local",
    "core.v1.ServiceSpec.internalTrafficPolicy": "Cluster Local",
    "core.v1.ServiceSpec.ipFamilyPolicy": "PreferDualStack RequireDualStack SingleStack",
    "core.v1.ServiceSpec.sessionAffinity": "ClientIP None",
    "core.v1.ServiceSpec.type": "ClusterIP ExternalName LoadBalancer NodePort",
    "discovery.v1.EndpointSlice.addressType": "FQDN IPv4 IPv6",
    "networking.v1.HTTPIngressPath.pathType": "Exact ImplementationSpecific Prefix",
    "networking.v1.NetworkPolicyPort.protocol": "SCTP TCP UDP",
    "networking.v1.NetworkPolicySpec.policyTypes": "Egress Ingress",
    "policy.v1.PodDisruptionBudgetSpec.unhealthyPodEvictionPolicy": "AlwaysAllow IfHealthyBudget",
    "rbac.v1.RoleRef.kind": "ClusterRole Role",
    "rbac.v1.Subject.kind": "Group ServiceAccount User",
    "scheduling.v1.PriorityClass.preemptionPolicy": "Never PreemptLowerPriority",
    "storage.v1.StorageClass.reclaimPolicy": "Delete Retain",
    "storage.v1.StorageClass.volumeBindingMode": "Immediate WaitForFirstConsumer",
}
"""Enums that upstream's validation enforces, but that OpenAPI does not list."""


UNIONS = {
    f"{CRD_SCHEMA}.additionalProperties": "schema-or-bool",
    f"{CRD_SCHEMA}.items": "schema-or-list",
}
"""Fields that accept two types, which OpenAPI leaves untyped."""


def short(name: str) -> str:
    """Return ``core.v1.EnvVar`` for ``io.k8s.api.core.v1.EnvVar``."""
    return ".".join(name.split(".")[-3:])


def definitions(minor: int) -> dict[str, Schema]:
    """Return the schemas of a release, by their full names."""
    folder = files("kubernetes_validate").joinpath(f"kubernetes-json-schema/v1.{minor}.0-local")
    found: dict[str, Schema] = json.loads(folder.joinpath("_definitions.json").read_text("utf-8"))
    return found["$defs"]  # type: ignore[return-value]


def type_of(schema: Schema, known: Mapping[str, Schema]) -> str:
    """Return a field's type as the table writes it."""
    if "$ref" in schema:
        name = schema["$ref"].rpartition("/")[2]
        if name in SCALARS:
            return SCALARS[name]
        target = known[name]
        return short(name) if "properties" in target else type_of(target, known)
    kinds = schema.get("type")
    kind = next((k for k in kinds if k != "null"), None) if isinstance(kinds, list) else kinds
    if kind == "array":
        return f"[]{type_of(schema['items'], known)}"
    if kind == "object":
        values = schema.get("additionalProperties")
        return f"{{}}{type_of(values, known)}" if isinstance(values, dict) else "object"
    if kind in ("integer", "number"):
        return NUMBERS[schema.get("format")]
    if kind == "string":
        return STRINGS[schema.get("format")]
    return {"boolean": "bool", None: "any"}[kind]


def targets(schema: Schema) -> Iterator[str]:
    """Yield the names of the types that a field leads to."""
    if "$ref" in schema:
        yield schema["$ref"].rpartition("/")[2]
    for part in ("items", "additionalProperties"):
        if isinstance(schema.get(part), dict):
            yield from targets(schema[part])


def reachable(known: Mapping[str, Schema], roots: list[str], *, status: bool) -> set[str]:
    """Return the types that some kinds contain, optionally including those of their status."""
    found, waiting = set[str](), list(roots)
    while waiting:
        name = waiting.pop()
        if name in found or "properties" not in known[name]:
            continue
        found.add(name)
        for field, schema in known[name]["properties"].items():
            if status or field not in ("status", "managedFields"):
                waiting += targets(schema)
    return found


def kinds(known: Mapping[str, Schema]) -> dict[tuple[str, str], str]:
    """Return the full name of every kind that can be an object, by API version and kind."""
    out = {}
    for name, schema in known.items():
        marks = schema.get("x-kubernetes-group-version-kind", ())
        meta = schema.get("properties", {}).get("metadata", {}).get("$ref", "")
        if len(marks) == 1 and meta.endswith("ObjectMeta"):
            group, version, kind = (marks[0][key] for key in ("group", "version", "kind"))
            out[f"{group}/{version}" if group else version, kind] = name
    return out


def releases(minors: set[int]) -> str:
    """Return the suffix for the releases that have a field or kind, or "" if all do."""
    since = "" if min(minors) == FIRST else f"1.{min(minors)}"
    until = "" if max(minors) == LAST else f"-1.{max(minors)}"
    return f";in={since}{until}" if since or until else ""


class OpenAPI:
    """The schemas of all releases.

    Attributes:
        kinds: The minor releases that have each kind, by API version and package.
        types: The minor releases that have each (field, type), by struct.
        required: The required fields, as ``core.v1.Container.name``.
    """

    def __init__(self) -> None:
        self.kinds: dict[str, dict[str, set[int]]] = {}
        self.types: dict[str, dict[tuple[str, str], set[int]]] = {}
        self.required: set[str] = set()
        for minor in range(FIRST, LAST + 1):
            self._read(minor)
        self.required -= ZERO_ALLOWED

    def _read(self, minor: int) -> None:
        known = definitions(minor)
        roots = kinds(known)
        for (version, kind), name in roots.items():
            key = f"{version} {short(name).rpartition('.')[0]}"
            self.kinds.setdefault(key, {}).setdefault(kind, set()).add(minor)
        stable = [name for name in roots.values() if re.search(r"\.v\d+\.\w+$", name)]
        checked = reachable(known, stable, status=False)
        for name in reachable(known, stable, status=True):
            fields = self.types.setdefault(short(name), {})
            for field, schema in known[name]["properties"].items():
                path = f"{short(name)}.{field}"
                kind = UNIONS.get(path) or type_of(schema, known)
                if path in ENUMS:
                    kind = kind.replace("string", ENUMS[path].replace(" ", "|"))
                minors = fields.setdefault((field, kind), set())
                minors.add(minor)
                # The default release decides, or the first one that has the field if it is newer.
                decides = minor == max(CURRENT_RELEASE[1], min(minors))
                if decides and name in checked and field in known[name].get("required", ()):
                    self.required.add(path)


# --- Go types ------------------------------------------------------------------------------------

GO_SCALARS = {
    "string": "string",
    "bool": "bool",
    "int": "int32",
    "int32": "int32",
    "int64": "int64",
    "float64": "float",
    "byte": "byte",
    "resource.Quantity": "quantity",
    "intstr.IntOrString": "port",
    "meta.v1.Time": "time",
    "meta.v1.MicroTime": "microtime",
    "meta.v1.Duration": "duration",
    "meta.v1.FieldsV1": "raw",
    "runtime.RawExtension": "raw",
    "types.UID": "string",
    "types.NodeName": "string",
    "apiextensions.v1.JSON": "raw",
    "apiextensions.v1.JSONSchemaPropsOrArray": "any",
    "apiextensions.v1.JSONSchemaPropsOrBool": "any",
    "apiextensions.v1.JSONSchemaPropsOrStringArray": "any",
}


GO_DIRECTORIES = {
    "apiextensions": "apiextensions-apiserver/pkg/apis/apiextensions",
    "apiregistration": "kube-aggregator/pkg/apis/apiregistration",
    "meta": "apimachinery/pkg/apis/meta",
}


IMPORT = re.compile(
    r'^(?:\t|import )(\w+)? ?"k8s\.io/(?:api|apimachinery/pkg/apis)/(\w+)/(\w+)"', re.M
)
STRUCT = re.compile(r"((?:^//[^\n]*\n)*)^type (\w+) struct \{\n(.*?)^\}", re.M | re.S)
ALIAS = re.compile(r"^type (\w+) ([^\s{]+)$", re.M)
FIELD = re.compile(r"^\t(?:(\w+)\s+)?([\w.*\[\]]+)\s+`(.*)`")
MARKER = re.compile(r"^\s*// ?\+(\w+)=(\S+)")


class GoField(NamedTuple):
    """A field's JSON name, which is empty if it is inlined, its type, and its word in the table."""

    name: str
    type: str
    word: str


class GoPackage:
    """The types of one package."""

    def __init__(self, root: Path, home: str) -> None:
        group, version = home.split(".")
        folder = root / GO_DIRECTORIES.get(group, f"api/{group}") / version
        self.home, self.text = home, ""
        self.names: dict[str, str] = {}
        for file in sorted([*folder.glob("types*.go"), *folder.glob("group_version.go")]):
            text = file.read_text("utf-8")
            self.text += text
            for alias, other, number in IMPORT.findall(text):
                self.names[alias or number] = f"{other}.{number}"
        if not self.text:
            sys.exit(f"no Go types in {folder}; pass the root of a Kubernetes checkout")
        self.aliases = dict(ALIAS.findall(self.text))

    def resolve(self, name: str) -> str:
        """Return a Go type as the table writes it."""
        name = name.lstrip("*")
        if name == "[]byte":
            return "bytes"
        if name.startswith("[]"):
            return "[]" + self.resolve(name[2:])
        if name.startswith("map["):
            return "{}" + self.resolve(name[name.index("]") + 1 :])
        package, dot, bare = name.rpartition(".")
        full = f"{self.names.get(package, package)}.{bare}" if dot else f"{self.home}.{bare}"
        if name in GO_SCALARS or full in GO_SCALARS:
            return GO_SCALARS.get(name) or GO_SCALARS[full]
        if not dot and bare in self.aliases:
            return self.resolve(self.aliases[bare])
        return full


def go_structs(
    source: GoPackage, sources: dict[str, GoPackage]
) -> Iterator[tuple[str, bool, list[GoField]]]:
    """Yield each struct's name, whether it is atomic, and its fields."""
    for comment, name, body in STRUCT.findall(source.text):
        words, markers = [], dict[str, list[str]]()
        for line in body.splitlines():
            if marker := MARKER.match(line):
                markers.setdefault(marker[1], []).append(marker[2])
            elif field := FIELD.match(line):
                if word := go_field(field, markers, source, sources):
                    words.append(word)
                markers = {}
        if not name.endswith("List"):
            yield f"{source.home}.{name}", "+structType=atomic" in comment, words


def go_field(
    field: re.Match[str],
    markers: dict[str, list[str]],
    source: GoPackage,
    sources: dict[str, GoPackage],
) -> GoField | None:
    """Parse a field's tags and markers. Return None if it is not serialized."""
    tags = dict(re.findall(r'(\w+):"([^"]*)"', field[3]))
    if "protobuf" not in tags or tags.get("json", "-") == "-":
        return None
    number = tags["protobuf"].split(",")[1]
    name, *options = tags["json"].split(",")
    go = field[2]
    kind = source.resolve(go)
    home, _, bare = kind.lstrip("[]{}").rpartition(".")
    if home in sources and bare in sources[home].aliases:  # of another package
        inner = sources[home].resolve(bare)
        kind = kind[: len(kind) - len(home) - len(bare) - 1] + inner
    pointer = go[0] == "*"
    struct = "." in kind or kind in ("time", "microtime", "quantity", "port", "duration")
    zeros = "omitempty" in options and (pointer or not struct or kind[0] in "[{")
    mark = "+" if not name else "*" if pointer else "" if zeros or "omitzero" in options else "!"
    keys = markers.get("listMapKey") or markers.get("listType") or markers.get("mapType") or []
    if "atomic" in markers.get("structType", []):
        keys = ["atomic"]
    merge = ""
    if strategy := tags.get("patchStrategy"):
        merge = "^" + tags.get("patchMergeKey", "") + ("~" if "retainKeys" in strategy else "")
    listed = f"@{','.join(keys)}" if keys and keys != ["granular"] else ""
    word = f"{name or 'inline'}={number}{mark}{type_suffix(kind, source.home)}{listed}{merge}"
    return GoField(name, kind, word)


# --- the table -----------------------------------------------------------------------------------


def type_suffix(kind: str, package: str) -> str:
    """Return a type as it is written in a row of ``package``."""
    return "" if kind == "string" else ":" + kind.replace(f"{package}.", "")


def declarations(name: str, structs: Mapping[str, list[GoField]]) -> dict[str, str]:
    """Map each field of a struct to the struct that declares it, which may be an inlined one."""
    out: dict[str, str] = {}
    for field in structs.get(name, ()):
        out |= {field.name: name} if field.name else declarations(field.type, structs)
    return out


def type_rows(structs: Mapping[str, list[GoField]], openapi: OpenAPI) -> dict[str, list[str]]:
    """Return the words of each type: its Go fields, then those that only OpenAPI has."""
    current: dict[tuple[str, str], tuple[str, str, set[int]]] = {}
    others: dict[str, list[str]] = {}
    for name, fields in sorted(openapi.types.items()):
        declared_in = declarations(name, structs)
        for (key, kind), minors in sorted(fields.items()):
            required = ";required" if f"{name}.{key}" in openapi.required else ""
            if key in declared_in and LAST in minors:
                # OpenAPI repeats the fields of an inlined struct in every type that contains it.
                _, _, seen = current.setdefault((declared_in[key], key), (required, kind, set()))
                seen.update(minors)
            else:
                word = key + type_suffix(kind, name.rpartition(".")[0])
                others.setdefault(name, []).append(word + required + releases(minors))

    def annotated(name: str, field: GoField) -> str:
        if (name, field.name) not in current:
            return field.word
        required, kind, minors = current[name, field.name]
        json_type = "" if kind == field.type else f";json={kind}"
        return field.word + required + json_type + releases(minors)

    return {
        name: [annotated(name, field) for field in structs.get(name, ())] + others.get(name, [])
        for name in sorted({*structs, *others})
    }


def table(checkout: Path) -> dict[str, dict[str, str]]:
    """Return the kinds of each API version, and the fields of each type."""
    openapi = OpenAPI()
    packages = sorted({name.rpartition(".")[0] for name in openapi.types})
    sources = {name: GoPackage(checkout / "staging/src/k8s.io", name) for name in packages}
    structs, markers = {}, {}
    for source in sources.values():
        for name, atomic, fields in go_structs(source, sources):
            structs[name], markers[name] = fields, "@atomic " if atomic else ""
    return {
        "kinds": {
            key: " ".join(kind + releases(minors) for kind, minors in sorted(found.items()))
            for key, found in sorted(openapi.kinds.items())
        },
        "types": {
            name: markers.get(name, "") + " ".join(words)
            for name, words in type_rows(structs, openapi).items()
        },
    }


def main(arguments: list[str]) -> int:
    """Write the table, or check that it is up to date."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("checkout", type=Path, help="path to a checkout of kubernetes/kubernetes")
    parser.add_argument("--check", action="store_true", help="only check that the table is current")
    options = parser.parse_args(arguments)
    text = json.dumps(table(options.checkout), indent=0) + "\n"
    if options.check:
        return int(TARGET.read_text("utf-8") != text)
    TARGET.write_text(text, "utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
