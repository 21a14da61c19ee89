"""Compare the downloaded operator, with its default settings, and the same operator in kopf.

    python -m benchmarks.operators [--websites 500] [--unrelated 0] [--repeat 3]

Each run gets a new real API server without controllers, on which the Websites already exist. It
lasts from the start of the operator's process until every Website has a status, which both write
after the three children. The runs alternate, and the result is their median.

Requires Linux and the programs in .ci/programs.txt. See book/reference/performance.md for results.
"""

import argparse
import tempfile
import time
from pathlib import Path
from statistics import median

import yaml

from kcm_lite.notebook.downloads.project import build
from kcm_lite.workbook.cells import read_cells
from tests.support.controlplane import control_plane
from tests.support.operator import add_unrelated_config_maps, install, running
from tests.support.project import unpack
from tests.support.usage import cpu_seconds, peak_megabytes

KOPF = Path(__file__).parent / "contenders/kopf_website.py"
KOPF_RULES = yaml.safe_load("""
- {apiGroups: [example.com], resources: [websites, websites/status], verbs: [patch]}
- apiGroups: [apiextensions.k8s.io, ""]
  resources: [customresourcedefinitions, namespaces]
  verbs: [list, watch]
""")
WEBSITES = "/apis/example.com/v1/namespaces/default/websites"


def measure(name: str, folder: Path, options: argparse.Namespace) -> dict[str, float]:
    project = unpack(build(read_cells(), folder), folder)
    with control_plane(folder) as api:
        kubeconfig = install(api, project, KOPF_RULES if name == "kopf" else [])
        add_unrelated_config_maps(api, options.unrelated)
        example = yaml.safe_load((project / "example.yaml").read_text())
        for number in range(options.websites):
            api.request("POST", WEBSITES, example | {"metadata": {"name": f"site-{number}"}})
        command = {
            "kopf": ["kopf", "run", "--standalone", "--all-namespaces", "--quiet", KOPF],
            "ours": ["my_manager.operator", "--kubeconfig", kubeconfig],
        }[name]
        start = time.monotonic()
        with running(project, kubeconfig, *command) as process:
            while waiting := [
                website["metadata"]["name"]
                for website in api.request("GET", WEBSITES).json()["items"]
                if "conditions" not in website.get("status", {})
            ]:
                # Polling the whole list would take CPU time from the operator.
                api.wait_for(f"{WEBSITES}/{waiting[-1]}", lambda got: '"conditions"' in got.text)
            elapsed = time.monotonic() - start
            deployments = api.request("GET", "/apis/apps/v1/deployments").json()["items"]
            assert len(deployments) == options.websites
            time.sleep(5)  # the operator is still handling the events of its last writes
            return {
                "elapsed time (s)": elapsed,
                "CPU time (s)": cpu_seconds(process.pid),
                "peak memory (MB)": peak_megabytes(process.pid),
            }


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--websites", type=int, default=500, help="number of Websites")
    parser.add_argument("--unrelated", type=int, default=0, help="other ConfigMaps of 20 kB")
    parser.add_argument("--repeat", type=int, default=3, help="runs of each operator")
    options = parser.parse_args()
    runs: dict[str, list[dict[str, float]]] = {"kopf": [], "ours": []}
    for name in [*runs] * options.repeat:
        with tempfile.TemporaryDirectory() as scratch:
            runs[name].append(measure(name, Path(scratch), options))
    print(f"{'':20}{'kopf':>10}{'ours':>10}{'ratio':>8}")
    for figure in runs["ours"][0]:
        theirs, ours = (median(run[figure] for run in side) for side in runs.values())
        print(f"{figure:20}{theirs:>10.1f}{ours:>10.1f}{ours / theirs:>8.2f}")


if __name__ == "__main__":
    main()
