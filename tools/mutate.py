"""Measure how many small changes to the code the quick tests catch.

mutmut's operators make the changes. Its runner is not used, because it renames functions and
finds them by their import path, but the tests load the toolkit into a package in memory.
"""

import argparse
import ast
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from difflib import ndiff
from pathlib import Path
from typing import Any

import pytest

from kcm_lite.workbook.cells import SHIPPED_CHAPTERS, read_cells
from kcm_lite.workbook.modules import assemble

ROOT = Path(__file__).resolve().parents[1]
SUBJECTS = {
    "mini": ("kcm_lite/mini", "tests/package/mini"),
    "rules": ("kcm_lite/mini", "tests/package/mini/test_chapters.py"),
    "toolkit": ("kcm_lite/notebook/template/my_manager", "tests/package/notebook/template"),
}
PYTEST = ["-qx", "-m", "not slow", "--tb=line", "--disable-plugin-autoload", "-p", "kcm-lite"]


@dataclass
class Mutant:
    """One node of a module, and its replacement."""

    name: str
    path: Path
    line: int
    module: Any
    node: Any
    replacement: Any


def mutants_of(path: Path) -> Iterator[Mutant]:
    """Yield every mutant of a file, in a fixed order."""
    # Only make mutants installs these, and --help must work without them.
    import libcst  # type: ignore[import-not-found, unused-ignore]
    from mutmut.mutation import mutators  # type: ignore[import-not-found, unused-ignore]

    wrapper = libcst.MetadataWrapper(libcst.parse_module(path.read_bytes()))
    positions: Any = wrapper.resolve(libcst.metadata.PositionProvider)
    counts: Counter[int] = Counter()
    pending: list[Any] = [wrapper.module]
    while pending:
        node = pending.pop()
        if isinstance(node, libcst.Annotation | libcst.Decorator):  # as in mutmut
            continue
        pending += node.children
        for node_type, _, operator in mutators.mutation_operators:
            if isinstance(node, node_type):
                for replacement in operator(node):
                    line = positions[node].start.line
                    counts[line] += 1
                    name = f"{path.stem}:{line}:{counts[line]}"
                    yield Mutant(name, path, line, wrapper.module, node, replacement)


def taught_lines(path: Path) -> set[int]:
    """Return the lines of the controllers, informer, queue and election that the chapters have."""
    modules = assemble(cell for cell in read_cells() if cell.chapter < SHIPPED_CHAPTERS)
    if path.stem not in modules or path.stem in ("__init__", "client", "objects", "options"):
        return set()
    taught = {each.name: each.text.splitlines() for each in modules[path.stem].body}
    source = path.read_text(encoding="utf-8")
    lines = source.splitlines()
    every = modules[path.stem].source().splitlines()
    numbers = set()
    for node in ast.parse(source).body:
        shown = taught.get(node.name, []) if hasattr(node, "name") else every
        span = range(node.lineno, (node.end_lineno or 0) + 1)
        numbers |= {number for number in span if lines[number - 1] in shown}
    return numbers


class Baseline:
    """A pytest plugin that records the lines and the duration of each test."""

    def __init__(self, source: Path) -> None:
        import coverage  # --help works without it

        self.coverage = coverage.Coverage(data_file=None, config_file=False, include=f"{source}/*")
        self.coverage.set_option("run:core", "ctrace")  # the others have no contexts
        self.seconds: dict[str, float] = defaultdict(float)

    def pytest_runtest_logstart(self, nodeid: str) -> None:
        """Attribute the following lines to this test."""
        self.coverage.switch_context(nodeid)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Add the duration of a test's setup, call or teardown."""
        self.seconds[report.nodeid] += report.duration

    def tests_for(self, mutant: Mutant) -> list[str]:
        """Return the tests that reach a mutant's statement, with the most promising first."""
        lines = range(sys.maxsize)  # any user of the module can depend on a constant
        for node in ast.walk(ast.parse(mutant.module.code)):
            if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
                for inner in ast.walk(node):  # the innermost statement comes last
                    if isinstance(inner, ast.stmt):
                        span = range(inner.lineno, (inner.end_lineno or 0) + 1)
                        if mutant.line in span:
                            lines = span
        reached = self.coverage.get_data().contexts_by_lineno(str(mutant.path))
        tests = {test for line in reached if line in lines for test in reached[line] if test}
        slowest: dict[str, float] = defaultdict(float)
        for test in tests:
            slowest[file_of(test)] = max(slowest[file_of(test)], self.seconds[test])

        def rank(test: str) -> tuple[bool, float, float]:
            # The tests of a file stay together, because they share fixtures.
            return mutant.path.stem not in file_of(test), slowest[file_of(test)], self.seconds[test]

        return sorted(tests, key=rank)


def file_of(test: str) -> str:
    """Return the path in a test's ID."""
    return test.partition("::")[0]


@dataclass
class Selection:
    """A pytest plugin that runs some tests in order, and ends the process if one hangs."""

    tests: list[str]
    seconds: dict[str, float]

    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        """Keep only our tests."""
        by_id = {item.nodeid: item for item in items}
        items[:] = [by_id[test] for test in self.tests if test in by_id]

    def pytest_runtest_logstart(self, nodeid: str) -> None:
        """Set limits on the CPU time, and on the real time with room for a busy machine."""
        signal.setitimer(signal.ITIMER_PROF, 3 + 3 * self.seconds[nodeid])
        signal.alarm(20 + int(5 * self.seconds[nodeid]))


def run_tests(tests: list[str], seconds: dict[str, float]) -> str:
    """Run tests in a fork, which need not import the simulator again. Return the outcome."""
    if not tests:
        return "unreached"
    pid = os.fork()
    if pid == 0:
        os.setsid()
        for stream in sys.stdout, sys.stderr:
            os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())
        signal.alarm(60)  # for the collection
        files = dict.fromkeys(map(file_of, tests))
        options = ["--tb=no", "--basetemp=.tmp"]
        os._exit(pytest.main([*PYTEST, *options, *files], [Selection(tests, seconds)]))
    try:
        status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    finally:
        with suppress(ProcessLookupError):
            os.killpg(pid, signal.SIGKILL)  # a test may have left a server behind
    if status in (-signal.SIGALRM, -signal.SIGPROF):
        return "timeout"
    return "survived" if status == 0 else "failed"


def measure(source: Path, folder: str, mutants: list[Mutant]) -> None:
    """Try each mutant, and print those that the tests miss and the score."""
    baseline = Baseline(source)
    with baseline.coverage.collect():
        if pytest.main([*PYTEST, folder], [baseline]):
            sys.exit("The tests must pass without a mutant.")
    for name in list(sys.modules):
        if name.startswith(("tests", "kcm_lite.mini")):
            del sys.modules[name]
    # Cached bytecode looks current after a change of the same size within the same second.
    shutil.rmtree(source / "__pycache__", ignore_errors=True)
    (source / "__pycache__").touch()
    one_per_file = {file_of(test): test for test in baseline.seconds}
    if run_tests(list(one_per_file.values()), baseline.seconds) != "survived":
        sys.exit("The tests must also pass in a fork, or else every mutant would look caught.")
    outcomes: Counter[str] = Counter()
    for mutant in mutants:
        before = mutant.module.code
        after = mutant.module.deep_replace(mutant.node, mutant.replacement).code
        mutant.path.write_text(after, encoding="utf-8")
        outcome = run_tests(baseline.tests_for(mutant), baseline.seconds)
        mutant.path.write_text(before, encoding="utf-8")
        outcomes[outcome] += 1
        print(mutant.name, outcome)
        if outcome != "failed":
            for line in ndiff(before.splitlines(), after.splitlines()):
                if line.startswith(("-", "+")):
                    print(f"  {line[0]} {line[1:].strip()}")
    caught = outcomes["failed"] + outcomes["timeout"]
    print(", ".join(f"{outcome}: {count}" for outcome, count in outcomes.most_common()))
    print(f"The tests caught {caught} of {len(mutants)} mutants ({caught / len(mutants):.1%}).")


def main() -> int:
    """Copy the repository, and measure a sample of mutants in the copy."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("subject", choices=SUBJECTS)
    parser.add_argument("--sample", type=int, default=200, help="number of mutants (default: 200)")
    parser.add_argument("--seed", type=int, default=1, help="random seed (default: 1)")
    parser.add_argument("--only", nargs="+", metavar="NAME", help="mutants from an earlier report")
    parser.add_argument("--in-copy", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if not options.in_copy:
        with tempfile.TemporaryDirectory() as copy:
            ignored = shutil.ignore_patterns(".*", "_build")
            shutil.copytree(ROOT, copy, ignore=ignored, dirs_exist_ok=True)
            command = [sys.executable, "-u", "tools/mutate.py", "--in-copy", *sys.argv[1:]]
            environment = os.environ | {"PYTHONPATH": copy, "PYTHONDONTWRITEBYTECODE": ""}
            return subprocess.run(command, cwd=copy, env=environment, check=False).returncode
    source, folder = SUBJECTS[options.subject]
    every = [each for path in sorted((ROOT / source).glob("*.py")) for each in mutants_of(path)]
    if options.subject == "rules":
        taught = {path: taught_lines(path) for path in {mutant.path for mutant in every}}
        every = [mutant for mutant in every if mutant.line in taught[mutant.path]]
    if options.only:
        chosen = [mutant for mutant in every if mutant.name in options.only]
    else:
        random.Random(options.seed).shuffle(every)  # so a larger sample extends a smaller one
        chosen = every[: max(options.sample, 0)]
    if not chosen:
        parser.error("no mutant is selected; check --sample or --only")
    print(f"Trying {len(chosen)} of {len(every)} mutants")
    measure(ROOT / source, folder, chosen)
    return 0


if __name__ == "__main__":
    sys.exit(main())
