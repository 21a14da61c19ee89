"""Update the conformance results on the Fidelity page from the reports of upstream's e2e suite.

A test that still fails keeps its reason. The reason for a new failure must be added by hand.
"""

import argparse
import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from kcm_lite import __version__

RESULTS = Path(__file__).parents[1] / "book/data/conformance_mini.json"
TESTS_OF = {"small": "tests", "full": "tests_of_full_manager"}


def outcomes(report: Any) -> Iterator[tuple[str, bool]]:
    """Yield the name of each conformance test that ran, and whether it passed."""
    for spec in report[0]["SpecReports"]:
        text = " ".join([*(spec["ContainerHierarchyTexts"] or ()), spec["LeafNodeText"]])
        if "[Conformance]" in text and spec["State"] != "skipped":
            (name,) = re.findall(r"^\[.*?\] (.*?) \[Conformance\]", text)
            yield name, spec["State"] == "passed"


def update(results: dict[str, Any], manager: str, reports: list[Any]) -> list[str]:
    """Replace one manager's outcomes, and return the failed tests that have no reason."""
    tests = results[TESTS_OF[manager]]
    ran = {name: passed for report in reports for name, passed in outcomes(report)}
    if different := ran.keys() ^ tests.keys():
        names = "\n".join(sorted(different))
        sys.exit(f"Run exactly the tests in {RESULTS.name}. These differ:\n{names}")
    results["kcm_lite"][manager] = __version__
    for name, passed in ran.items():
        if passed:
            tests[name] = "passed"
        elif tests[name] not in results["reasons"]:
            tests[name] = "failed"
    return [name for name in ran if tests[name] == "failed"]


def main() -> int:
    """Run the command, and return the exit status."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reports", nargs="+", type=Path, help="files from --ginkgo.json-report")
    parser.add_argument(
        "--manager", required=True, choices=TESTS_OF, help="the manager that was tested"
    )
    args = parser.parse_args()
    reports = [json.loads(path.read_bytes()) for path in args.reports]
    results = json.loads(RESULTS.read_bytes())
    unexplained = update(results, args.manager, reports)
    RESULTS.write_text(json.dumps(results, indent=1, sort_keys=True) + "\n", encoding="utf-8")
    for name in unexplained:
        print(f'{RESULTS.name}: replace "failed" with a key of "reasons" for {name}')
    return 1 if unexplained else 0


if __name__ == "__main__":
    sys.exit(main())
