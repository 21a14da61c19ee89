"""The CPU time of correcting a word in a chapter, beside an earlier version of the book.

python -m benchmarks.edits OLD NEW

OLD and NEW are new clones in which make test has run. This edits and builds them.
"""

import argparse
import resource
import subprocess
from pathlib import Path


def cpu_time(clone: Path, target: str) -> float:
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run(["make", "-s", target], cwd=clone, check=True, stdout=subprocess.DEVNULL)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def correct_a_word(clone: Path) -> None:
    path = clone / "book/3_replicaset.ipynb"
    text = path.read_bytes()
    assert b" minutes to read" in text, f"{path} is already edited"
    path.write_bytes(text.replace(b" minutes to read", b" minutes to study"))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=Path)
    parser.add_argument("new", type=Path)
    clones = parser.parse_args()
    build = cpu_time(clones.new, "book")
    correct_a_word(clones.old)
    correct_a_word(clones.new)
    old_export = cpu_time(clones.old, "export")
    export = cpu_time(clones.new, "export")
    both = export + cpu_time(clones.new, "book")
    print(f"export: {export:.1f} s, {export / old_export:.2f} of the old {old_export:.0f} s")
    print(f"export and rebuild: {both:.1f} s, {both / build:.2f} of a full build's {build:.0f} s")


if __name__ == "__main__":
    main()
