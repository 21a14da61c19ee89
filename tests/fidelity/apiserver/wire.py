"""Replays requests whose answers a real API server gave, and compares what comes back.

``python -m tests.fidelity.apiserver.wire FILE`` prints a line for each group, the first
differences, and last how many exchanges passed. The file, compressed or not, is a map from groups
to lists of exchanges; each group runs in a fresh namespace.
"""

import asyncio
import gzip
import json
import re
import sys
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import parse_qs, urlsplit

from tests.support.serve import Wire, served

UID = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
TIME = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z")
AGE = re.compile(r"^\d+s$")
ADDRESS = re.compile(r"127\.0\.0\.1:\d+")
NEWEST = re.compile(r"(?<=current: )\d+|(?<=version: )\d+(?=, current)")

VARIES = frozenset({"UID", "RV", "TIME", "TOKEN"})
TEXTS = frozenset({"description", "gitVersion", "gitCommit", "buildDate", "goVersion", "compiler"})
"""Documentation, and what a server says of its own making."""

PROGRAMS = ("attach", "exec", "portforward", "proxy", "ephemeralcontainers", "resize")
LEFT_OUT = dict.fromkeys(PROGRAMS, "no program runs in a pod")
"""Subresources that are not served, and why; book/reference/deviations names them."""

SHOWN = 20
"""So many differences are printed."""


class Outcome(NamedTuple):
    """How an exchange came out: ``skipped`` says why it was left out, ``problem`` what differs."""

    title: str
    problem: str = ""
    skipped: str = ""


def read(path: Path) -> dict[str, list[dict[str, Any]]]:
    """Read a file of exchanges."""
    raw = path.read_bytes()
    text = gzip.decompress(raw) if raw[:2] == b"\x1f\x8b" else raw
    groups: dict[str, list[dict[str, Any]]] = json.loads(text)
    return groups


# ---- what is left out


def left_out(path: str) -> str:
    """Return why a request is not replayed; nothing if it is."""
    parts = [part for part in urlsplit(path).path.split("/") if part]
    if parts[:1] in (["api"], ["apis"]) and len(parts) > 4 and parts[-1] in LEFT_OUT:
        return LEFT_OUT[parts[-1]]
    return ""


def unable(answer: Any) -> str:
    """Return why an answer is no model: the recorded server's storage could not do it."""
    if isinstance(answer, list) and answer and answer[0]["type"] == "ERROR":
        message = answer[0]["object"]["message"]
        if "RequestWatchProgress" in message or "Too large resource version" in message:
            return "the recorded server's storage could not do it"
    return ""


def served_part(answer: Any) -> Any:
    """Return a document of discovery without what is left out."""
    if not isinstance(answer, Mapping):
        return answer
    out = dict(answer)
    for key, name in (("groups", "name"), ("resources", "name"), ("items", "metadata")):
        if isinstance(found := out.get(key), list):
            out[key] = [served_part(one) for one in found if not _is_left_out(one.get(name))]
    if isinstance(versions := out.get("versions"), list):
        out["versions"] = [served_part(one) for one in versions]
    if isinstance(parts := out.get("subresources"), list):
        out["subresources"] = [p for p in parts if p["subresource"] not in LEFT_OUT]
    return out


def _is_left_out(name: Any) -> bool:
    if isinstance(name, Mapping):
        name = name.get("name", "")
    words = str(name).split("/")
    return words[0] in LEFT_OUT or words[-1] in LEFT_OUT


# ---- comparing


def differences(want: Any, got: Any, at: str = "") -> Iterator[str]:
    """Yield where an answer differs from the recorded one."""
    if isinstance(want, str) and want in VARIES:
        if not isinstance(got, str) or not got:
            yield f"{at}: want some {want}, got {got!r}"
    elif isinstance(want, Mapping) and isinstance(got, Mapping):
        for key in [*want, *(key for key in got if key not in want)]:
            if key in TEXTS or key == "managedFields":
                continue
            if key not in got or key not in want:
                value = want.get(key, got.get(key))
                yield f"{at}.{key}: {'missing' if key in want else 'not wanted'}: {_short(value)}"
            elif key == "name" and "generateName" in want:
                if not str(got[key]).startswith(want["generateName"]):
                    yield f"{at}.name: got {got[key]!r}"
            else:
                yield from differences(want[key], got[key], f"{at}.{key}")
    elif isinstance(want, list) and isinstance(got, list) and len(want) == len(got):
        for i, pair in enumerate(zip(want, got, strict=True)):
            yield from differences(*pair, f"{at}[{i}]")
    elif plain(want) != plain(got):
        yield f"{at}: want {_short(want)}, got {_short(got)}"


def plain(value: Any) -> Any:
    """Return a value without what no two servers agree on."""
    if not isinstance(value, str):
        return (type(value) is bool, value)
    value = AGE.sub("AGE", ADDRESS.sub("ADDRESS", value))
    value = re.sub(r'(?<=resourceVersion\\":\\")\d+', "RV", value)
    value = re.sub(r'"managedFields\\?":\[.*?\]\}\]?', "", value)
    return NEWEST.sub("N", TIME.sub("TIME", UID.sub("UID", value)))


def _short(value: Any) -> str:
    text = json.dumps(value, ensure_ascii=False)
    return text if len(text) < 300 else f"{text[:300]}..."


# ---- replaying


class Replay:
    """One group: it remembers versions and tokens, which later requests name."""

    def __init__(self, wire: Wire, group: str) -> None:
        self.wire, self.namespace = wire, f"w-{group}"
        self.versions: dict[str, list[str]] = {}
        self.token = ""

    def fill(self, text: str) -> str:
        """Put the values of this run into a path or a body."""

        def version(match: re.Match[str]) -> str:
            known = self.versions.get(match[1], ["0"])
            return known[int(match[2]) - 1 if match[2] else -1]

        text = re.sub(r"\$rv:([-\w.]+)(?:@(\d+))?", version, text.replace("$NS", self.namespace))
        return text.replace("$cont", self.token)

    def learn(self, answer: Any) -> None:
        """Remember the versions of the objects in an answer, and its token."""
        if not isinstance(answer, Mapping):
            return
        meta = answer.get("metadata") or {}
        self.token = meta.get("continue") or self.token
        for one in (answer, *(answer.get("items") or ())):
            meta = one.get("metadata") or {}
            if "name" in meta and "resourceVersion" in meta:
                known = self.versions.setdefault(meta["name"], [])
                if meta["resourceVersion"] not in known:
                    known.append(meta["resourceVersion"])

    async def exchange(self, entry: Mapping[str, Any]) -> Outcome:
        """Send a request and compare the answer."""
        title = f"{entry['method']} {entry['path']}"
        if reason := left_out(entry["path"]) or unable(entry["answer"]):
            return Outcome(title, skipped=reason)
        body = entry.get("body")
        if body is not None:
            filled = self.fill(body if isinstance(body, str) else json.dumps(body))
            body = filled if isinstance(body, str) else json.loads(filled)
        headers = dict(entry.get("headers") or {})
        if body is not None and not isinstance(body, str):
            headers.setdefault("Content-Type", "application/json")
            body = json.dumps(body)
        response = await self.wire.ask(entry["method"], self.fill(entry["path"]), body, headers)
        text = await response.text()
        watch = "watch" in parse_qs(urlsplit(entry["path"]).query)
        try:
            got: Any = json.loads(text)
        except ValueError:
            got = text
        if watch and response.status == 200:
            got = [json.loads(line) for line in text.splitlines()]
        self.learn(got)
        found = list(self._compare(entry, response.status, response.headers, got))
        return Outcome(title, "; ".join(found[:4]))

    def _compare(
        self, entry: Mapping[str, Any], status: int, headers: Any, got: Any
    ) -> Iterator[str]:
        if status != entry["status"]:
            yield f"status: want {entry['status']}, got {status} {_short(got)}"
            return
        for name in ("warning", "retry-after"):
            want = entry["answerHeaders"].get(name)
            if headers.get(name) != want:
                yield f"{name}: want {want}, got {headers.get(name)}"
        want = served_part(entry["answer"])
        if isinstance(want, str) and want.startswith("apiVersion:"):
            return  # YAML, whose fields the JSON answers show
        yield from differences(want, served_part(got))


async def replay(groups: Mapping[str, Sequence[Mapping[str, Any]]]) -> dict[str, list[Outcome]]:
    """Replay all groups, each in a namespace of its own."""
    outcomes: dict[str, list[Outcome]] = {}
    async with served() as wire:
        for group, entries in groups.items():
            run = Replay(wire, group)
            name = {"metadata": {"name": run.namespace}}
            await wire.ask("POST", "/api/v1/namespaces", name)
            outcomes[group] = [await run.exchange(entry) for entry in entries]
    return outcomes


def report(outcomes: Mapping[str, Sequence[Outcome]]) -> list[str]:
    """Say how every group came out, what differs first, and the sum."""
    lines, problems, total = [], [], [0, 0]
    skipped: dict[str, int] = {}
    for group, results in outcomes.items():
        failed = [result for result in results if result.problem]
        left = [result for result in results if result.skipped]
        for result in left:
            skipped[result.skipped] = skipped.get(result.skipped, 0) + 1
        passed = len(results) - len(failed) - len(left)
        total[0], total[1] = total[0] + passed, total[1] + len(failed)
        aside = f", {len(left)} skipped" if left else ""
        lines.append(f"{group}: {passed} passed, {len(failed)} failed{aside}")
        problems += [f"  {group}: {result.title}\n    {result.problem}" for result in failed]
    lines += problems[:SHOWN]
    lines += [f"skipped {count}: {reason}" for reason, count in skipped.items()]
    return [*lines, f"{total[0]} passed, {total[1]} failed"]


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit("usage: python -m tests.fidelity.apiserver.wire FILE")
    print("\n".join(report(asyncio.run(replay(read(Path(sys.argv[1])))))))
