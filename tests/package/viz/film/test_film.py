"""Films: each shows what became of the cluster, and nothing of it by chance."""

import doctest
import os
import re
import subprocess
import sys
from collections import Counter
from importlib.resources import files

import msgspec
import pytest
import yaml

from kcm_lite.client.workqueue import WorkQueue
from kcm_lite.clock import VirtualClock
from kcm_lite.sim.cluster import Cluster
from kcm_lite.trace import Trace
from kcm_lite.viz.film import show
from kcm_lite.viz.film.beats import Change, Draft, Run, absorb, drop, fold, gather, put
from kcm_lite.viz.film.pokes import POKES, SHOP, record
from kcm_lite.viz.film.show import first_screen, whole_cluster, work_queue
from tests.support.tools import ROOT

pytestmark = pytest.mark.slow

RUNS = {poke.id: record(poke) for poke in POKES}
STATES = {"unscheduled", "pending", "running", "ready", "terminating", "failed"}


def picture(run: Run, beats: int | None = None) -> list[Change]:
    """What is to be seen after so many beats, after all by default."""
    shown = run.beats if beats is None else run.beats[:beats]
    changes = fold([*run.start, *(change for beat in shown for change in beat.changes)])
    return [change for change in changes if change[0] != "drop"]


def pods(shown: list[Change]) -> Counter[tuple[str, str]]:
    """How many pods of which image are in which state."""
    return Counter((c[3], c[4]) for c in shown if c[0] == "put" and c[4] in STATES)


@pytest.mark.parametrize(
    ("run", "end"),
    [
        ("delete", {("v1", "ready"): 6}),
        ("rollout", {("v2", "ready"): 6}),
        ("broken", {("v1", "ready"): 5, ("bad", "pending"): 3}),
        ("scale", {("v1", "ready"): 12}),
        ("node", {("v1", "ready"): 6, ("v1", "terminating"): 2}),
        ("crash", {("v2", "ready"): 6}),
    ],
)
def test_a_film_begins_whole_and_ends_as_it_promises(run: str, end: dict[str, int]) -> None:
    assert pods(picture(RUNS[run], 0)) == {("v1", "ready"): 6}
    assert pods(picture(RUNS[run])) == end


def test_the_shop_stays_open_during_a_rollout() -> None:
    for name in ("rollout", "broken", "crash"):
        for beats in range(len(RUNS[name].beats)):
            shown = pods(picture(RUNS[name], beats))
            assert shown["v1", "ready"] + shown["v2", "ready"] >= 5, (name, beats)


def test_what_the_server_says_at_the_end_is_what_there_is() -> None:
    for name, run in RUNS.items():
        texts = {c[2]: c[3] for c in picture(run) if c[0] == "put"}
        ready = sum(n for (_, state), n in pods(picture(run)).items() if state == "ready")
        assert texts["deployment/shop/ready"].startswith(f"{ready} ready"), name
        assert not any(chip.endswith(".key") for chip in texts), "a worker still holds a key"


def test_a_crashed_manager_asks_for_nothing() -> None:
    run = RUNS["crash"]
    down = [
        beats
        for beats in range(len(run.beats))
        if ("mark", "manager", "down") in picture(run, beats)
    ]
    assert down
    for beats in down:
        senders = {flight.way[0] for flight in run.beats[beats].flights}
        assert not any("." in sender for sender in senders), run.beats[beats]


def test_time_and_sentences() -> None:
    for run in RUNS.values():
        times = [beat.t for beat in run.beats]
        assert times == sorted(times)
        assert all(beat.say and "{" not in beat.say for beat in run.beats)
        assert 15 < sum(beat.hold for beat in run.beats) < 75, run.id  # seconds that one watches


def test_the_same_seed_gives_the_same_bytes() -> None:
    code = (
        "import sys, msgspec; from kcm_lite.viz.film.pokes import POKES, record;"
        "sys.stdout.buffer.write(msgspec.json.encode([record(poke) for poke in POKES]))"
    )
    env = {**os.environ, "PYTHONHASHSEED": "7"}
    other = subprocess.run([sys.executable, "-c", code], env=env, capture_output=True, check=True)
    assert other.stdout == msgspec.json.encode(list(RUNS.values()))


def test_the_first_screen_is_small_and_its_parts_exist() -> None:
    html = first_screen()._repr_html_()
    assert len(html) < 100_000
    assert not re.search(r"https?://(?!www\.w3\.org/2000/svg)", html)
    places = set(re.findall(r'data-place="([^"]+)"', html))
    for run in RUNS.values():
        ways = {place for beat in run.beats for flight in beat.flights for place in flight.way}
        chips = {change[2] for change in picture(run) if change[0] == "put"}
        assert ways <= places
        assert {c[1] for c in picture(run) if c[0] == "put"} <= places | chips


def test_every_part_leads_to_a_chapter_of_the_book() -> None:
    toc = yaml.safe_load((ROOT / "_toc.yml").read_text(encoding="utf-8"))
    top = [chapter for part in toc["parts"] for chapter in part["chapters"]]
    chapters = {page.get("file") for c in top for page in [c, *c.get("sections", ())]}
    scenes = [f for f in files("kcm_lite.viz.film").iterdir() if f.name.endswith(".html")]
    links = [x for f in scenes for x in re.findall(r'href="([^"]+)\.html"', f.read_text("utf-8"))]
    assert links
    assert {f"book/{link}" for link in links} <= chapters


def test_alike_things_are_joined_unless_something_happened_to_the_same_pod() -> None:
    first, second = (
        Draft(1.0, "ready", changes=[put("n", "a")]),
        Draft(1.1, "ready", changes=[put("n", "b")]),
    )
    between = Draft(1.05, "gone", changes=[drop("c")])
    assert [d.kind for d in gather([first, between, second], 0.25)] == ["ready", "gone"]
    late = Draft(2.0, "ready", changes=[put("n", "c")])
    same = Draft(2.1, "gone", changes=[drop("d")])
    again = Draft(2.2, "ready", changes=[put("n", "d")])
    assert [d.kind for d in gather([late, same, again], 0.25)] == ["ready", "gone", "ready"]


def test_silent_changes_come_with_the_beat_before_them() -> None:
    silent = [Draft(t, "", changes=[put("n", str(t))]) for t in (0.0, 2.0)]
    told = absorb([silent[0], Draft(1.0, "ready"), silent[1]])
    assert [d.changes for d in told] == [[put("n", "0.0"), put("n", "2.0")]]


def steps_of(*steps: str) -> Trace:
    """What a queue writes down, a step each second."""
    clock, trace = VirtualClock(), Trace()
    queue: WorkQueue[str] = WorkQueue("web", clock=clock, trace=trace)
    for step in steps:
        op, _, key = step.partition(" ")
        if op == "get":
            queue.get_nowait()
        else:
            getattr(queue, op)(key)
        clock.run_for(1)
    return trace


def test_a_film_of_a_queue_shows_its_three_collections() -> None:
    run = work_queue(steps_of("add a", "add a", "get", "add a", "done a", "get", "done a")).runs[0]
    chips = [{c[2] for c in picture(run, beats)} for beats in range(1, 8)]
    assert chips == [
        {"dirty/a", "queue/a"},
        {"dirty/a", "queue/a"},
        {"processing/a"},
        {"dirty/a", "processing/a"},
        {"dirty/a", "queue/a"},
        {"processing/a"},
        set(),
    ]


def test_a_film_of_what_it_cannot_show_is_refused() -> None:
    with pytest.raises(ValueError, match="nothing happens"):
        work_queue(Trace())
    cluster = Cluster(nodes=4)
    cluster.apply(SHOP)
    cluster.run_for(10)
    with pytest.raises(ValueError, match="the diagram has no node-4"):
        whole_cluster(cluster.trace)


def test_the_example_of_the_module() -> None:
    assert doctest.testmod(show).failed == 0


def test_a_film_of_a_job_names_its_controller() -> None:
    cluster = Cluster(nodes=2)
    cluster.apply((ROOT / "examples/job.yaml").read_text(encoding="utf-8"))
    cluster.run_for(5)
    said = [beat.say for beat in whole_cluster(cluster.trace).runs[0].beats]
    assert any("Job controller" in say for say in said)
    assert not any("ReplicaSet" in say for say in said)
