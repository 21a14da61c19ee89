"""Update the conformance results on the Fidelity page from the reports of upstream's e2e suite.

A test that still fails keeps its reason. The reason for a new failure must be added by hand.
"""

import argparse
import json
import re
import sys
from pathlib import Path

RESULTS = Path(__file__).parents[1] / "book/data/conformance.json"


def outcomes(report):
    """Yield the group and name of each conformance test that ran, and whether it passed."""
    for spec in report[0]["SpecReports"]:
        text = " ".join([*(spec["ContainerHierarchyTexts"] or ()), spec["LeafNodeText"]])
        if "[Conformance]" in text and spec["State"] != "skipped":
            group, name = re.fullmatch(r"\[(.*?)\] (.*?) \[Conformance\].*", text).groups()
            yield group, name, spec["State"] == "passed"


def update(results, reports):
    """Record the outcomes, and return the failed tests that have no reason."""
    unexplained = []
    for group, name, passed in (found for report in reports for found in outcomes(report)):
        tests = results["groups"].setdefault(group, {})
        if passed:
            tests[name] = "passed"
        elif tests.get(name) not in results["reasons"]:
            tests[name] = "failed"
            unexplained.append(f"[{group}] {name}")
    return unexplained


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reports", nargs="+", type=Path, help="files from --ginkgo.json-report")
    parser.add_argument("--commit", required=True, help="the kcm-lite commit that was tested")
    args = parser.parse_args()
    results = json.loads(RESULTS.read_bytes()) | {"kcm_lite": args.commit}
    unexplained = update(results, (json.loads(path.read_bytes()) for path in args.reports))
    RESULTS.write_text(json.dumps(results, indent=1, sort_keys=True) + "\n", encoding="utf-8")
    for name in unexplained:
        print(f'{RESULTS.name}: replace "failed" with a key of "reasons" for {name}')
    return 1 if unexplained else 0


if __name__ == "__main__":
    sys.exit(main())
