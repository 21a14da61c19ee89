"""A Secret's values appear in no report, error or log."""

import base64
import json
from pathlib import Path

import pytest

from kcm_lite.api.codec.redaction import REDACTED
from kcm_lite.cli import main
from kcm_lite.serve.cluster.live import ErrorLog
from kcm_lite.sim.cluster import Cluster

CANARY, NUMBER = "hunter2", "86753091"
ENCODED = base64.b64encode(CANARY.encode()).decode()
HEAD = "apiVersion: v1\nkind: Secret\nmetadata: {name: db}\n"
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
WEB = "{apiVersion: v1, kind: ConfigMap, metadata: {name: web}}"


def secret(**fields):
    base = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "db"}}
    return base | (fields or {"stringData": {"password": CANARY}})


def scenario(**fields):
    return json.dumps({"id": "x", "until": 9, "objects": [secret()]} | fields)


def template(value, **more):
    raw = {"apiVersion": "a.example.com/v1", "kind": "Template", "metadata": {"name": "t"}}
    return json.dumps(raw | {"spec": {"object": secret(data={"a": value})}} | more)


CRD = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: templates.a.example.com}
spec:
  group: a.example.com
  scope: Namespaced
  names: {kind: Template, plural: templates}
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties: {spec: {type: object, x-kubernetes-preserve-unknown-fields: true}}
---
"""


@pytest.fixture
def run(tmp_path, monkeypatch, capsys):
    """Run simulate with every output, check for the canary, and return the exit code and text."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("kcm_lite.viz.report.get_plotlyjs", str)

    def run(text, *options, new=None):
        Path("in.yaml").write_text(text)
        if new is not None:
            Path("new.yaml").write_text(new)
            options += ("--apply", "new.yaml", "--fail-on", "any")
        outputs = ["--all", "--explain", "secret/db", "--json", "o.json", "--html", "o.html"]
        code = main(["simulate", "in.yaml", *options, *outputs])
        shown = "".join(capsys.readouterr())
        everything = shown + "".join(path.read_text() for path in Path().glob("o.*"))
        for value in (CANARY, ENCODED.rstrip("="), NUMBER):
            assert value not in everything
        return code, shown

    return run


EXPORT = secret(data={"password": ENCODED})
EXPORT["metadata"] |= {"uid": "1", "annotations": {LAST_APPLIED: json.dumps(secret())}}
COPY = {"name": "db", "annotations": {"kapp.k14s.io/original": json.dumps(secret())}}
VALID = {
    "stringData": json.dumps(secret()),
    "export": json.dumps(EXPORT),
    "annotation": json.dumps(secret(metadata=COPY)),
    "List": json.dumps({"apiVersion": "v1", "kind": "List", "items": [EXPORT]}),
    "SecretList": json.dumps(
        {
            "apiVersion": "v1",
            "kind": "SecretList",
            "items": [{"metadata": COPY, "data": {"a": ENCODED}}],
        }
    ),
    "unknown group": json.dumps(EXPORT | {"apiVersion": "a.example.com/v1"}),
    "nested": template(ENCODED),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", VALID)
def test_valid_input(run, name):
    assert run(VALID[name])[0] == 0
    assert run(json.dumps(secret(type="Opaque")), new=VALID[name])[0] == 0


def test_json_keeps_the_name_and_the_keys_and_the_library_keeps_the_values(run):
    run(json.dumps(EXPORT))
    (found,) = json.loads(Path("o.json").read_text())["not_simulated"]
    assert found["metadata"]["name"] == "db" and found["data"] == {"password": REDACTED}
    assert found["metadata"]["annotations"] == {LAST_APPLIED: REDACTED}
    cluster = Cluster()
    cluster.apply(secret())
    assert cluster.inert[0].raw == secret()


INVALID = [
    *(
        f"stringData:\n  password: {value}"
        for value in (
            *(NUMBER, f"{NUMBER}.5", f"[{CANARY}]", f"{{a: {CANARY}}}", f"!{CANARY}", f"*{CANARY}"),
            *(f"{{{{{CANARY}}}}}", f"{{{{{CANARY}", f"@{CANARY}", f"!!int {CANARY}", f'"{CANARY}'),
            *(f"!{CANARY}!x", f"&{CANARY} [*{CANARY}]", f"!{CANARY} [a]", f"a: {CANARY}"),
            f"|\n-----{CANARY}",
        )
    ),
    f"data:\n  password: {CANARY}!",
    f"data:\n  password: {NUMBER}",
    f"data:\n  password: '${{{CANARY}}}'",
    f"data: {CANARY}",
    f"stringData:\n  - password={CANARY}",
    f"stringData:\n  password:{CANARY}",
    f"stringData: {{password:{CANARY}}}",
    f"stringdata: {{password: {CANARY}}}",
    f"type: kubernetes.io/dockerconfigjson\nstringData: {{.dockerconfigjson: {CANARY}}}",
]


@pytest.mark.slow
@pytest.mark.parametrize("body", INVALID)
def test_errors(run, body):
    text = HEAD + body
    code, shown = run(text)
    assert code == 2 and "in.yaml: document " in shown and "placeholder" not in shown
    assert run(WEB, new=text)[0] == 2
    item = "- " + text.replace("\n", "\n  ")
    assert run(f"apiVersion: v1\nkind: List\nitems:\n{item}")[0] == 2
    assert run(f"id: x\nuntil: 1\nobjects:\n{item}")[0] == 2


@pytest.mark.parametrize(
    ("body", "message"),
    [
        (f"data:\n  password: {CANARY}!", "line 5: data[password]: illegal base64 data: encode"),
        (f"data:\n  password: *{CANARY}", "line 5: password: found undefined alias <redacted>; "),
    ],
)
def test_an_error_gives_the_line_and_the_field(run, body, message):
    assert message in run(HEAD + body)[1]


def test_updates(run):
    old = json.dumps(secret(stringData={"password": NUMBER}, immutable=True))
    code, shown = run(old, new=json.dumps(secret()))
    assert code == 1 and "field is immutable" in shown
    assert "sets spec.object.data.a\n" in run(CRD + template(NUMBER), new=template(ENCODED))[1]
    assert "unknown field" in run(CRD + template(NUMBER), new=template(ENCODED, typo=1))[1]
    assert run(f"{CRD}{template(NUMBER)}\n---\n{template(ENCODED, typo=1)}")[0] == 2


PATCHES = [
    {"patch": {"data": {"a": f"{CANARY}!"}}},
    {"patch": {"stringData": {"a": int(NUMBER)}}, "type": "merge"},
    {"patch": {"stringData": {"a": CANARY}}},
    {"patch": [{"op": "add", "path": "/data/a", "value": f"{CANARY}!"}], "type": "json"},
    {"patch": [{"op": "test", "path": "/data/password", "value": CANARY}], "type": "json"},
    {"patch": json.dumps({"data": {"a": ENCODED}})},
    {"patch": [CANARY]},
]


@pytest.mark.slow
@pytest.mark.parametrize("fields", PATCHES)
def test_patches(run, fields):
    fields = {"kind": "Secret", "name": "db", "at": 1} | fields
    run(scenario(actions=[{"do": "patch"} | fields]))
    run(json.dumps(secret()), "--do", f"patch, {json.dumps(fields)[1:-1]}")
    assert run(json.dumps(secret()), "--do", f"patch, {json.dumps(fields)[1:-1]}]")[0] == 2


def test_misplaced_secrets(run):
    short = {"kind": "Secret", "data": {"a": ENCODED}}
    assert run(scenario(objects=short))[0] == 2
    assert run(scenario(actions=[{"at": 1, "do": "apply", "object": [short]}]))[0] == 2
    assert run(json.dumps(secret(metadata=[{"stringData": {"a": CANARY}}])))[0] == 2


def test_assertions(run):
    paths = ["data", "data.password", "metadata", f"metadata.annotations['{LAST_APPLIED}']"]
    expect = [{"object": "Secret/db", "path": path, "equals": CANARY} for path in paths]
    expect.append({"object": "Secret/db", "path": "data.password", "equals": ENCODED})
    code, shown = run(scenario(expect=expect))
    assert code == 1 and "1 of 5 assertions passed" in shown
    assert run(scenario(expect=[expect[3] | {"equals": int(NUMBER)}]))[0] == 2


def test_the_error_log_of_serve(caplog):
    try:
        raise KeyError(CANARY)
    except KeyError as error:
        ErrorLog().report(error, "POST '/api/v1/namespaces/default/secrets'")
    assert "KeyError" in caplog.text and "test_secrets.py" in caplog.text
    assert CANARY not in caplog.text
