"""Run pods on a real kubelet and on the simulated one, and compare their outcomes."""

import argparse
import json
import sys
import tempfile
from pathlib import Path

import pytest

from kcm_lite import __version__
from tests.fidelity.kubelet.outcomes import KNOWN_DIFFERENCES
from tests.fidelity.kubelet.pods import PODS
from tests.fidelity.kubelet.real import record
from tests.fidelity.kubelet.simulated import replay


def report_of(version, real):
    """Return the real outcomes, each with whether the simulator agrees."""
    ours = replay([*real])
    pods = {name: {"agree": real[name] == ours[name], "real": real[name]} for name in real}
    for name in (name for name in real if not pods[name]["agree"]):
        pods[name] |= {"simulated": ours[name], "why": KNOWN_DIFFERENCES.get(name, "")}
    return {"kubernetes": version, "kcm_lite": __version__, "pods": pods}


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.fidelity.kubelet", description=__doc__)
    parser.add_argument("pods", nargs="*", help="names of pods to run (default: all)")
    parser.add_argument("--report", type=Path, help="write the recording to this file")
    parser.add_argument("--logs", type=Path, help="keep the node's logs in this new directory")
    args = parser.parse_args()
    if unknown := [name for name in args.pods if name not in PODS]:
        parser.error(f"unknown pod {unknown[0]}; see tests/fidelity/kubelet/pods.py")
    with tempfile.TemporaryDirectory() as temporary:
        if args.logs:
            args.logs.mkdir()
        try:
            report = report_of(*record(args.pods or [*PODS], args.logs or Path(temporary)))
        except pytest.skip.Exception as reason:
            sys.exit(f"cannot compare the kubelets: {reason}")
    if args.report:
        args.report.write_text(json.dumps(report, indent=1) + "\n", encoding="utf-8")
    different = {name: pod for name, pod in report["pods"].items() if not pod["agree"]}
    for name, pod in different.items():
        print(f"{name}: {pod['why'] or 'UNEXPECTED'}")
        print(f"  real:      {pod['real']}\n  simulated: {pod['simulated']}")
    print(f"{len(report['pods']) - len(different)} of {len(report['pods'])} pods agree")
    sys.exit(not all(pod["why"] for pod in different.values()))


if __name__ == "__main__":
    main()
