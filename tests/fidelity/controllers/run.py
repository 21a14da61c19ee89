"""Play stories under both controller managers, and compare the outcomes."""

import difflib
import json
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from typing import Any, NamedTuple

from tests.fidelity.controllers.cluster import Cluster
from tests.fidelity.controllers.managers import OURS, SHORT_PERIODS, UPSTREAM
from tests.fidelity.controllers.plane import plane

CONCURRENT_STORIES = 32


class Result(NamedTuple):
    outcome: Any
    error: str
    seconds: float


class Run(NamedTuple):
    """What happened under one implementation."""

    results: dict[str, Result]
    denied: list[str]
    kubelet_errors: list[str]
    log: str
    version: str

    @property
    def problems(self):
        """The failures that belong to no single story."""
        denied = [f"denied: {request}" for request in self.denied]
        return denied + [f"kubelet: {error}" for error in self.kubelet_errors]


def run_under(implementation, stories, folder, timeout):
    folder = folder / implementation
    try:
        with plane(folder, implementation, SHORT_PERIODS, timeout=timeout) as running:
            shared = [story for story in stories if not story.exclusive]
            with ThreadPoolExecutor(CONCURRENT_STORIES) as pool:
                played = pool.map(lambda story: (story.name, _play(story, running)), shared)
                results = dict(played)
            running.managers.check()
            (process,) = running.managers.processes
            for story in (story for story in stories if story.exclusive):
                if running.managers.processes != [process]:
                    process = running.managers.restart()
                results[story.name] = _play(story, running)
            version = running.api.call("GET", "/version")["gitVersion"]
            log = running.managers.log.read_text()
            return Run(results, running.denied(), running.kubelets.errors, log, version)
    except (AssertionError, TimeoutError) as error:
        log = (folder / "controller-manager.log").read_text()
        raise RuntimeError(f"{implementation}: {error}\n{log[-4000:]}") from error


def run_both(stories, folder, timeout, ours=OURS):
    """Return the runs under upstream's manager and ours. Each has its own control plane."""
    with ThreadPoolExecutor() as pool:
        runs = pool.map(lambda name: run_under(name, stories, folder, timeout), (UPSTREAM, ours))
        return tuple(runs)


def _play(story, running):
    start = time.monotonic()
    with closing(Cluster(running, story.namespace)) as cluster:
        try:
            cluster.add_namespace(story.namespace)
            outcome = json.loads(json.dumps(story.play(cluster)))
            assert outcome, "the story returned no outcome"
        except Exception as error:
            frames = traceback.extract_tb(error.__traceback__)
            own = [frame for frame in frames if "stories" in frame.filename] or frames
            text = "".join([*traceback.format_list(own), *traceback.format_exception_only(error)])
            return Result(None, text, time.monotonic() - start)
    return Result(outcome, "", time.monotonic() - start)


def failure(story, upstream, ours):
    """Explain why a story failed, or return an empty string if the outcomes agree."""
    expected, actual = upstream.results[story.name], ours.results[story.name]
    if expected.error:
        return f"The story is broken: it fails under upstream's manager.\n{expected.error}"
    wanted, got = (json.dumps(r.outcome, indent=1, sort_keys=True) for r in (expected, actual))
    if wanted == got:
        return ""
    diff = difflib.unified_diff(wanted.split("\n"), got.split("\n"), UPSTREAM, OURS, lineterm="")
    lines = ours.log.splitlines()
    log = [line for line in lines if story.namespace in line][-15:] or lines[-3:]
    log = [line[:400] for line in log]
    return "\n".join([actual.error or "\n".join(diff), "From kcm-lite's log:", *log])
