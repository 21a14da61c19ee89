"""The blanks in the manager's parts: the queue, the token bucket and the expectations."""

import asyncio
import math
from collections import defaultdict
from itertools import product
from random import Random
from typing import Any

from kcm_lite.notebook.answers import Answer, Mistake
from kcm_lite.notebook.exercises.mini.rig import in_virtual_time, lookup, trying


@in_virtual_time("each key waits once, and is never given to two workers.", is_async=False)
async def check_queue_add(connection: Any, add: Answer) -> None:
    """Try every short sequence of calls, the shortest first."""
    calls = ["add a", "add b", "get", "done"]
    for sequence in (s for length in range(1, 7) for s in product(calls, repeat=length)):
        queue, history = lookup("WorkQueue")(), list[str]()
        waiting, syncing, again = list[str](), list[str](), set[str]()
        for call in sequence:
            key, problem = call[-1], "a new key belongs at the end of `ready`, and in `dirty`."
            if call == "get" and waiting:
                syncing.append(waiting.pop(0))
                history.append(f"get() returns {await queue.get()!r}")
                continue
            if call == "done" and syncing:
                queue.done(key := syncing.pop(0))
                waiting += again & {key}
                again.discard(key)
                history.append(f"done({key!r})")
                continue
            if not call.startswith("add"):
                break
            history.append(f"add({key!r})")
            case = f"Case: {'; '.join(history)}"
            with trying(case):
                add(queue, key)
            if key in syncing:
                again.add(key)
                problem = "a second worker could take this key while the first is syncing it."
                if key not in queue.dirty:
                    problem = "a change during a sync is lost unless the key is marked as dirty."
            elif key in waiting:
                problem = "a key that is already waiting must stay as it is, to be synced once."
            else:
                waiting.append(key)
            actual = list(queue.ready._queue), sorted(queue.dirty), sorted(queue.processing)
            if actual != (expected := (waiting, sorted({*waiting, *again}), sorted(syncing))):
                state = "ready={}, dirty={}, processing={}".format
                raise Mistake(
                    f"{problem}\n{case}\nExpected: {state(*expected)}\nActual: {state(*actual)}"
                )


@in_virtual_time("bursts, pauses and concurrent requests all keep to the limit.")
async def check_wait_for_token(connection: Any, wait: Answer) -> None:
    """Compare the times at which requests may be sent, in any order, with those of a bucket."""
    loop, random = asyncio.get_running_loop(), Random(0)
    cases: list[tuple[float, int, list[float], str]] = [
        (2, 3, [0, 0, 0], "A full bucket allows `burst` requests without a delay."),
        (2, 1, [0, 0], "Each request takes a token, and a new one arrives after 1 / qps seconds."),
        (2, 1, [0, 0, 0, 0], "Requests that wait concurrently each need their own token."),
        (2, 2, [0, 0, 1, 1], "The bucket gains `qps` tokens per second while nobody uses it."),
        (2, 2, [0, 0, 0.5, 0.5], "The bucket gains each token only once, so update `refilled_at`."),
        (2, 2, [60, 60, 60], "The bucket holds at most `burst` tokens."),
        (2, 1, [0, 0.3, 0.6, 0.9], "Keep the exact count, including fractions and debts."),
    ]
    for _ in range(20):
        times = sorted(round(random.uniform(0, 4), 1) for _ in range(8))
        cases.append((random.choice([0.5, 3, 20]), random.randint(1, 4), times, cases[-1][-1]))

    async def send(client: Any, delay: float) -> float:
        start = loop.time()
        await asyncio.sleep(delay)
        await wait(client)
        return round(loop.time() - start, 2)

    has_waited = False
    for qps, burst, arrivals, hint in cases:
        client, expected, due = lookup("RateLimitedClient")(connection, qps, burst), [], -math.inf
        for time in arrivals:
            due = max(due + 1 / qps, time - (burst - 1) / qps)
            expected.append(round(max(time, due), 2))
        case = f"Case: qps={qps}, burst={burst}, requests at {arrivals} s"
        with trying(case):
            actual = sorted(await asyncio.gather(*(send(client, time) for time in arrivals)))
        if errors := [a - e for a, e in zip(actual, expected, strict=True) if abs(a - e) > 0.025]:
            if actual == arrivals and not has_waited:
                hint += " Wait with `await asyncio.sleep(...)`, because `time.sleep` blocks."
            raise Mistake(
                f"a request is sent too {'early' if errors[0] < 0 else 'late'}. {hint}\n{case}\n"
                f"Expected: sent at {expected} s\nActual: sent at {actual} s"
            )
        has_waited = has_waited or actual != arrivals


@in_virtual_time("the key waits for its pods, but not beyond its deadline.", is_async=False)
async def check_creations_satisfied(connection: Any, satisfied: Answer) -> None:
    """Ask about one key, twice, while another key has its own expectations."""
    loop = asyncio.get_running_loop()
    for pending, remaining, expected, hint in [
        (None, 0, True, "a key without expectations may be synced."),
        (2, 300, False, "the key must wait while its pods are missing from the cache."),
        (1, 0.5, False, "even one missing pod makes the key wait, until its deadline."),
        (0, 200, True, "all pods have been observed, so there is nothing to wait for."),
        (-1, 200, True, "a pod that someone else creates can make the counter negative."),
        (1, -5, True, "an event can be lost, so the key must not wait beyond its deadline."),
        (1, 0, True, "the key is requeued for its deadline, so the wait must be over by then."),
    ]:
        await asyncio.sleep(1000)
        queue = lookup("RetryQueue")()
        own = lookup("Expectations")(defaultdict(), queue)
        own.raise_creations("other")
        case = "Case: the key is in neither table"
        if pending is not None:
            own.creations["web"], own.deadlines["web"] = pending, loop.time() + remaining
            case = f"Case: creations[key] is {pending}, and the deadline is in {remaining} s"
        for call in ("first", "second"):
            with trying(case):
                actual = satisfied(own, "web")
            if actual is None or bool(actual) != expected:
                raise Mistake(f"{hint}\n{case}\nExpected: {expected}\nThe {call} call: {actual!r}")
        if own.creations.get("other") != 1 or "other" not in own.deadlines:
            raise Mistake(f"your function changed the expectations of another key.\n{case}")
        await asyncio.sleep(1000 if expected else remaining - 0.25)
        if queue.dirty:
            raise Mistake(f"requeue the key only if it waits, and only for its deadline.\n{case}")
        await asyncio.sleep(1.5)
        if not expected and queue.dirty != {"web"}:
            problem = "no event marks the deadline, so requeue the key with `deadline - now`."
            raise Mistake(f"{problem}\n{case}")
