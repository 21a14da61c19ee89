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

RESULTS = Path(__file__).parents[1] / "book/data/conformance.json"
THREE_CONTROLLERS = RESULTS.with_name("conformance_mini.json")
TESTS_OF = {"small": "tests", "full": "tests_of_full_manager"}


def outcomes(report: Any) -> Iterator[tuple[str, str, bool]]:
    """Yield the group and name of each conformance test that ran, and whether it passed."""
    for spec in report[0]["SpecReports"]:
        text = " ".join([*(spec["ContainerHierarchyTexts"] or ()), spec["LeafNodeText"]])
        if "[Conformance]" in text and spec["State"] != "skipped":
            ((group, name),) = re.findall(r"^\[(.*?)\] (.*?) \[Conformance\]", text)
            yield group, name, spec["State"] == "passed"


def update(results: dict[str, Any], reports: list[Any]) -> list[str]:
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


def update_manager(results: dict[str, Any], manager: str, reports: list[Any]) -> list[str]:
    """Replace one manager's outcomes in the results of the three controllers."""
    tests = results[TESTS_OF[manager]]
    ran = {name for report in reports for _, name, _ in outcomes(report)}
    if ran != set(tests):
        names = "\n".join(sorted(ran ^ set(tests)))
        sys.exit(f"Run exactly the tests in {THREE_CONTROLLERS.name}. These differ:\n{names}")
    results["kcm_lite"][manager] = __version__
    return update({"groups": {"sig-apps": tests}, "reasons": results["reasons"]}, reports)


def main() -> int:
    """Run the command, and return the exit status."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("reports", nargs="+", type=Path, help="files from --ginkgo.json-report")
    scope = parser.add_mutually_exclusive_group(required=True)
    scope.add_argument("--commit", help="for the whole suite: the kcm-lite commit that was tested")
    scope.add_argument(
        "--manager", choices=TESTS_OF, help="for the three controllers: the manager that was tested"
    )
    args = parser.parse_args()
    reports = [json.loads(path.read_bytes()) for path in args.reports]
    file = THREE_CONTROLLERS if args.manager else RESULTS
    results = json.loads(file.read_bytes())
    if args.manager:
        unexplained = update_manager(results, args.manager, reports)
    else:
        results["kcm_lite"] = args.commit
        unexplained = update(results, reports)
    file.write_text(json.dumps(results, indent=1, sort_keys=True) + "\n", encoding="utf-8")
    for name in unexplained:
        print(f'{file.name}: replace "failed" with a key of "reasons" for {name}')
    return 1 if unexplained else 0


if __name__ == "__main__":
    sys.exit(main())
