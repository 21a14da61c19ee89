"""Run ``kcm-lite simulate`` on manifests, with its files in the current directory."""

import copy
import io
import json
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path
from typing import NamedTuple

from kcm_lite.cli import main


class Report(NamedTuple):
    code: int
    out: str
    err: str
    data: dict

    def verdict(self, subject):
        return next(v for v in self.data["verdicts"] if v["subject"] == subject)

    def object(self, kind, name):
        objects = self.data["objects"]
        return next(o for o in objects if (o["kind"], o["metadata"]["name"]) == (kind, name))


def save(name, documents):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text("\n---\n".join(map(json.dumps, documents)), encoding="utf-8")
    return name


def simulate(documents, *options, name="in.yaml"):
    with redirect_stdout(io.StringIO()) as out, redirect_stderr(io.StringIO()) as err:
        code = main(["simulate", save(name, documents), *options, "--json", "out.json"])
    data = json.loads(Path("out.json").read_text(encoding="utf-8")) if code != 2 else {}
    return Report(code, out.getvalue(), err.getvalue(), data)


def edited(raw, key, **fields):
    """Return a manifest with more fields in its metadata or spec."""
    return raw | {key: raw[key] | fields}


def container(workload, **fields):
    """Return a workload with more fields in its first container."""
    out = copy.deepcopy(workload)
    spec = out["spec"].get("jobTemplate", out)["spec"]
    spec["template"]["spec"]["containers"][0] |= fields
    return out


def upgrade(old, new, *options):
    return simulate(old, "--apply", save("new.yaml", new), *options)


def pod_spec(workload, **fields):
    """Return a workload with more fields in its pod spec."""
    out = copy.deepcopy(workload)
    out["spec"].get("jobTemplate", out)["spec"]["template"]["spec"] |= fields
    return out


def simulate_scenario(*manifests, **keys):
    """Run the manifests with a scenario, which by default has one node and lasts ten seconds."""
    return simulate([*manifests, {"id": "demo", "nodes": 1, "until": 10} | keys])
