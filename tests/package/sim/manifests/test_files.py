"""Folders and files as people have them."""

from pathlib import Path

import pytest

from kcm_lite.api.core import ConfigMap, Namespace
from kcm_lite.api.meta import Object
from kcm_lite.cli import main
from kcm_lite.sim.input.check import BadInput
from kcm_lite.sim.manifests.foreign import foreign
from kcm_lite.whatif.inputs.questions import Options
from kcm_lite.whatif.inputs.reading import read_input

CONFIG = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a, namespace: shop}\n"
NAMESPACE = "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop, namespace: ignored}\n"


def tree(root: Path, **files: str) -> Path:
    """Write files whose names have ``_`` for ``/`` and end with .yaml if nothing is said."""
    for name, text in files.items():
        file = root / name.replace("__", ".").replace("_", "/")
        file = file if file.suffix else file.with_suffix(".yaml")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
    return root


def refused(*paths: Path | str) -> str:
    with pytest.raises(BadInput) as caught:
        read_input(Options(tuple(map(str, paths))))
    return str(caught.value)


def test_a_folder_is_read_with_its_folders_and_namespaces_come_first(tmp_path: Path) -> None:
    tree(tmp_path, b=CONFIG, a_z=NAMESPACE, a_b=CONFIG)
    scenario = read_input(Options((str(tmp_path),)))
    assert [type(o) for o in scenario.objects] == [Namespace, ConfigMap, ConfigMap]
    assert next(o.metadata.namespace for o in scenario.objects if isinstance(o, Object)) == ""
    assert scenario.notes == ()
    assert main(["simulate", str(tmp_path)]) == 0  # what is there twice is applied twice


def test_a_refusal_names_the_file_of_the_object(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    tree(tmp_path, a=CONFIG + "immutable: true\n", b=CONFIG + "data: {k: v}\nimmutable: true\n")
    tree(tmp_path, c=NAMESPACE)
    assert main(["simulate", str(tmp_path)]) == 2
    error = capsys.readouterr().err
    assert f'{tmp_path / "b.yaml"}: document 1, line 1: ConfigMap "a" is invalid' in error


def test_a_folder_may_hold_other_things(tmp_path: Path) -> None:
    tree(
        tmp_path,
        a=CONFIG,
        compose="services: {web: {image: a}}",
        patch="- op: remove\n",
        values="a: 1",
        chart_Chart="name: c\nversion: 1.0.0\napiVersion: v2",
        chart_templates_a="{{ broken",
        prod_kustomization="resources: [../a.yaml]",
        prod_patch="kind: Deployment",
        __git_config="{{ broken",
    )
    scenario = read_input(Options((str(tmp_path),)))
    assert len(scenario.objects) == 1
    assert [note.removeprefix(f"skipped {tmp_path}/")[:32] for note in scenario.notes] == [
        "compose.yaml: a Docker Compose f",
        "patch.yaml: document 1, line 1: ",
        "values.yaml: values for a Helm c",
        "chart: a Helm chart; render it: ",
        "prod: a kustomization; render it",
    ]


def test_a_folder_that_must_be_rendered_says_how(tmp_path: Path) -> None:
    tree(tmp_path, a=CONFIG, kustomization="resources: [a.yaml]")
    command = f"kubectl kustomize {tmp_path} | kcm-lite simulate -"
    assert refused(tmp_path) == f"{tmp_path}: a kustomization; render it: {command}"
    file = tmp_path / "kustomization.yaml"
    want = f"{file}: document 1, line 1: a kustomization; render it: {command}"
    assert refused(file) == want


def test_an_empty_folder(tmp_path: Path) -> None:
    assert refused(tmp_path) == f"{tmp_path}: no file named *.yaml, *.yml, *.json in this directory"


@pytest.mark.parametrize(
    ("source", "raw", "text"),
    [
        ("x.yaml", {"apiVersion": "kustomize.config.k8s.io/v1beta1"}, "a kustomization; "),
        ("x.yaml", {"apiVersion": "kind.x-k8s.io/v1alpha4", "kind": "Cluster"}, "for kind, not"),
        ("config", {"apiVersion": "v1", "kind": "Config", "clusters": []}, "a kubeconfig"),
        ("Chart.yaml", {"name": "a"}, "helm template . |"),
        ("values-prod.yaml", {"a": 1}, "helm template CHART --values values-prod.yaml |"),
        ("ci.yaml", {"true": {}, "jobs": {}}, "GitHub Actions"),
        ("package.json", {"name": "a"}, "neither apiVersion nor kind"),
    ],
)
def test_other_files_are_called_what_they_are(
    source: str, raw: dict[str, object], text: str
) -> None:
    assert text in foreign(raw, source)


@pytest.mark.parametrize(
    "raw",
    [
        {"kind": "Deployment"},  # a mistake, to be told as one
        {"apiVersion": "v1", "metadata": {}},
        {"metadata": {}, "spec": {}},
        {"apiVersion": "example.com/v1", "kind": "Config"},
    ],
)
def test_what_may_be_an_object_is_not_called_something_else(raw: dict[str, object]) -> None:
    assert foreign(raw, "a.yaml") == ""


@pytest.mark.parametrize(
    ("name", "problem"),
    [
        ("no", "expected str, got bool (false): put the value in quotes"),
        ("y", "expected str, got bool (true): put the value in quotes"),
        ("1.10", "expected str, got float (1.1): put the number in quotes"),
        ("0", 'expected str, got int (0): write "0"'),
        ("''", "the object's name is missing; set metadata.name or metadata.generateName"),
    ],
)
def test_a_name_that_yaml_takes_for_something_else(tmp_path: Path, name: str, problem: str) -> None:
    tree(tmp_path, a=CONFIG.replace("name: a", f"name: {name}"))
    assert refused(tmp_path / "a.yaml").endswith(f"metadata.name: {problem}")


@pytest.mark.parametrize(
    ("name", "remedy"),
    [
        (
            "$APP",
            '; $APP is a placeholder: fill it in first, as in "envsubst < FILE | kcm-lite sim',
        ),
        ("web-${APP_NAME}", "; ${APP_NAME} is a placeholder: fill it in first"),
        ("{{app}}", '; {{app}} is a placeholder: render it first, as in "helm template'),
        ("web-<your-name>", "; <your-name> is a placeholder: replace it with a real value"),
        ("__APP__", "; __APP__ is a placeholder: replace it with a real value"),
        ("My_App", ""),
    ],
)
def test_a_placeholder_is_called_one(tmp_path: Path, name: str, remedy: str) -> None:
    file = tmp_path / "a.yaml"
    file.write_text(f"apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: '{name}'\n")
    with pytest.raises(BadInput) as caught:
        read_input(Options((str(file),)))
    text = str(caught.value)
    assert f'metadata.name: Invalid value: "{name}": a lowercase RFC 1123 subdomain' in text
    assert remedy in text and ("is a placeholder" in text) is bool(remedy)
