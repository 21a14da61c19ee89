"""The rules of each API group are found by one lookup, and imported only when they are used."""

import ast
import json
import pkgutil
import re
import subprocess
import sys
from importlib import import_module
from importlib.resources import files
from pathlib import Path

import pytest

from kcm_lite.api.codec.fieldtable import fields_of
from kcm_lite.api.codec.serial import decode
from kcm_lite.api.custom.cel.program import Program
from kcm_lite.api.kinds.catalog import BUILT_IN
from kcm_lite.api.kinds.warnings import warnings_for
from kcm_lite.api.validation import builtin
from kcm_lite.api.validation.builtin import certificates
from kcm_lite.api.validation.builtin.untyped import checks_for, validate_stored
from tests.support.extras import needs_cel
from tests.support.manifests import CONTAINER, manifest


def test_every_table_entry_is_found_for_its_kind():
    versions = {kind: api_version for api_version, kind in BUILT_IN}
    modules = pkgutil.walk_packages(builtin.__path__, f"{builtin.__name__}.")
    tables = [getattr(import_module(module.name), "KINDS", {}) for module in modules]
    entries = [entry for table in tables for entry in table.items()]
    assert len(entries) > 30
    assert [
        kind for kind, checks in entries if checks_for(versions[kind], kind) is not checks
    ] == []


def test_a_cluster_imports_no_rules_for_kinds_that_it_does_not_have():
    program = (
        "import sys; from kcm_lite import Cluster;"
        " Cluster(controllers=['deployment', 'replicaset', 'job']).run_for(1); print(*sys.modules)"
    )
    loaded = subprocess.check_output([sys.executable, "-c", program], text=True).split()
    assert "kcm_lite.api.validation.builtin.core.nodes" in loaded
    unused = ("builtin.apiextensions", "builtin.batch", "builtin.networking", "builtin.rbac")
    unused += ("custom.values", "custom.schemavalidation", "printers")
    assert [name for name in unused if f"kcm_lite.api.{name}" in loaded] == []


@pytest.mark.parametrize("cidr", ["10.0.0.0/255.0.0.0", "fe80::%eth0/64", "10.0.0.0/08"])
def test_a_cidr_that_only_python_accepts_is_invalid(cidr):
    spec = {"podSelector": {}, "ingress": [{"from": [{"ipBlock": {"cidr": cidr}}]}]}
    causes = validate_stored(manifest("networking.k8s.io/v1", "NetworkPolicy", spec=spec))
    assert [cause.field for cause in causes] == ["spec.ingress[0].from[0].ipBlock.cidr"]


def test_the_critical_pod_warning_names_its_replacement():
    pod = manifest("v1", "Pod", spec={"containers": [CONTAINER]})
    pod["metadata"]["annotations"] = {"scheduler.alpha.kubernetes.io/critical-pod": ""}
    (warning,) = warnings_for(decode(pod), None)
    assert warning.endswith('use the "priorityClassName" field instead')


@needs_cel
def test_cel_finds_no_boolean_in_place_of_a_number():
    rule = "[self.indexOf(1), self.lastIndexOf(1)]"
    program = Program(rule, {"type": "array", "maxItems": 3, "items": {}})
    assert program.evaluate({"self": [True, 1, True]}) == [1, 1]


def unknown_fields_in_tables(source):
    """Return the dictionary keys that look like field names, but that no type has."""
    types = json.loads(files("kcm_lite.api.codec").joinpath("fields.json").read_bytes())["types"]
    known = {name for kind in types for name in fields_of(kind)}
    keys = [
        key.value.removesuffix("!")
        for node in ast.walk(ast.parse(source))
        if isinstance(node, ast.Dict)
        for key in node.keys
        if isinstance(key, ast.Constant) and re.fullmatch(r"[a-z]\w*!?", str(key.value))
    ]
    return [key for key in keys if key not in known]


def test_rules_name_only_fields_that_exist():
    """The type checker cannot see these names, and a rule for a misspelled one never runs."""
    paths = sorted(Path(builtin.__file__).parent.rglob("*.py"))
    found = [key for path in paths for key in unknown_fields_in_tables(path.read_text("utf-8"))]
    usages = {*certificates.KEY_USAGES, *certificates.EXTENDED_USAGES}
    found = [key for key in found if key not in usages]
    assert found == ["init_containers", "map"]  # an attribute and a list type, in other tables
    assert unknown_fields_in_tables("{'runAsUser!': a, 'runAsUsr!': b}") == ["runAsUsr"]
