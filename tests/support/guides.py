"""Follow a guide as a reader would: save its files, run its commands, compare the output.

    def test_the_guide(tmp_path):
        follow("guides/write_a_scenario.md", tmp_path)

Fenced blocks are processed in order:

- A block whose first line is ``# NAME.EXT`` is saved under that name. ``# NAME.EXT (continued)``
  appends to the file.
- In a ``console`` block, each ``$ COMMAND`` runs in bash. The lines below it must match its stdout
  and stderr, ignoring differences in whitespace. ``...`` matches any text, including several lines.
  If no output is shown, none is compared.
- A command must exit with status 0, unless the next command is ``echo $?``.
- Other blocks are ignored, so use ``sh`` for commands that a test must not run.

Each command gets its own shell. For a server or an ``export``, loop over `steps` and handle that
command in the test.
"""

import json
import os
import re
import subprocess
import sys
import textwrap
from dataclasses import dataclass
from pathlib import Path

BOOK = Path(__file__).parents[2] / "book"
FENCE = re.compile(r"^( *)```(\S*)[^\n]*\n(.*?)^\1```$", re.MULTILINE | re.DOTALL)
FILE_NAME = re.compile(r"# ([\w/-]+(?:\.\w+)+)( \(continued\))?\n")
PROMPT = re.compile(r"^\$ ((?:.*\\\n)*.*)\n", re.MULTILINE)


@dataclass
class File:
    name: str
    text: str
    append: bool = False

    def run(self, directory, env=None):
        path = directory / self.name
        path.parent.mkdir(parents=True, exist_ok=True)
        before = path.read_text(encoding="utf-8") if self.append else ""
        path.write_text(before + self.text, encoding="utf-8")


@dataclass
class Command:
    line: str
    shown: str
    status: int = 0

    def run(self, directory, env=None):
        result = subprocess.run(
            ["bash", "-o", "pipefail", "-c", self.line],
            cwd=directory,
            env=environment(directory) | (env or {}),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            encoding="utf-8",
            timeout=300,
            check=False,
        )
        report = f"$ {self.line}\n{result.stdout}"
        assert result.returncode == self.status, f"exit status {result.returncode}:\n{report}"
        assert matches(self.shown, result.stdout), f"{report}\nThe guide shows:\n{self.shown}"
        for note in re.findall(r"kcm-lite notes|^expect\[\d+\]\.", result.stdout, re.MULTILINE):
            assert note in self.shown, f"an assertion has passed without evidence:\n{report}"


def environment(directory):
    """Return an environment that finds this kcm-lite and none of the developer's clusters."""
    inherited = {k: v for k, v in os.environ.items() if not k.startswith(("KUBE", "HELM_KUBE"))}
    return inherited | {
        "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
        "KUBECONFIG": str(directory / "kubeconfig"),
        "PYTHONUTF8": "1",
        "PIP_NO_COMPILE": "0",  # pip inverts this one; most installed modules are never imported
    }


def matches(shown, output):
    """Return whether a command's output matches what the guide shows."""
    pattern = ".*".join(re.escape(" ".join(part.split())) for part in shown.split("..."))
    return not pattern or re.fullmatch(pattern, " ".join(output.split())) is not None


def blocks(page):
    """Return the language and text of each fenced block. A relative path starts at book/."""
    markdown = (BOOK / page).read_text(encoding="utf-8")
    if str(page).endswith(".ipynb"):  # the book's build runs the code cells
        markdown = "\n".join("".join(cell["source"]) for cell in json.loads(markdown)["cells"])
    return [(language, textwrap.dedent(text)) for _, language, text in FENCE.findall(markdown)]


def steps(page):
    """Return the files and commands of a page, in order."""
    found = []
    for language, text in blocks(page):
        if language == "console":
            before, *parts = PROMPT.split(text)
            assert not before, f"{page}: a console block must start with a command:\n{text}"
            for line, shown in zip(parts[::2], parts[1::2], strict=True):
                if line == "echo $?":
                    found[-1].status = int(shown)
                else:
                    found.append(Command(line, shown))
        elif name := FILE_NAME.match(text):
            found.append(File(name[1], text, append=bool(name[2])))
    return found


def follow(page, directory, env=None):
    """Run every step of a page in a directory, with additional environment variables."""
    found = steps(page)
    assert any(isinstance(step, Command) for step in found), f"{page} has no commands"
    for step in found:
        step.run(directory, env)
