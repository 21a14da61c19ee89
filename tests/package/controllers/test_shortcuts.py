"""What is worked out once for many objects is what each of them would get by itself."""

import asyncio
import random
import re
import uuid
from typing import Any

from hypothesis import given
from hypothesis import strategies as st

from kcm_lite.api.core import Pod
from kcm_lite.api.meta import ObjectMeta, OwnerReference
from kcm_lite.api.names import new_uid
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.request import WatchEvent
from kcm_lite.api.validation.content import is_dns1123_subdomain
from kcm_lite.client.cache import Indexer
from kcm_lite.client.processor import (
    InOrder,
    Registration,
    SharedProcessor,
    notify_added,
    notify_updated,
)

OWNERS = [(), *((OwnerReference(kind=kind, controller=True),) for kind in ("Job", "DaemonSet"))]
PODS = st.builds(
    lambda name, version, owners: Pod(
        metadata=ObjectMeta(name=name, resource_version=version, owner_references=owners)
    ),
    st.sampled_from("abc"),
    st.sampled_from("123"),
    st.sampled_from(OWNERS),
)


def subscribers(heard: list[Any]) -> tuple[Registration[Pod], ...]:
    full = Indexer[Pod]()
    full.add(Pod())
    sorts: Any = [{}, {"owner": "Job"}, {"syncing": False}, {"needs": Indexer()}, {"needs": full}]
    handlers = [lambda *news, i=i: heard.append((i, *news)) for i in range(len(sorts))]
    return tuple(
        Registration(hear, hear, None, 0, 0, asyncio.Event(), **sort)
        for hear, sort in zip(handlers, sorts, strict=True)
    )


@given(st.lists(PODS, max_size=12))
def test_a_batch_reaches_those_whom_its_events_would_reach_one_by_one(pods: list[Pod]) -> None:
    together, alone, known = list[Any](), list[Any](), dict[str, Pod]()
    processor = SharedProcessor[Pod]()
    processor.registrations = subscribers(together)
    InOrder(Indexer(), processor).apply([WatchEvent("MODIFIED", pod, "1") for pod in pods])
    for pod in pods:
        if old := known.get(pod.metadata.name):
            notify_updated(subscribers(alone), old, pod)
        else:
            notify_added(subscribers(alone), pod, True)
        known[pod.metadata.name] = pod
    assert together == alone


@given(st.text("a1-.A\n", max_size=8))
def test_a_name_is_valid_if_it_matches_the_pattern_in_the_message(name: str) -> None:
    pattern = is_dns1123_subdomain("-")[0].rpartition("validation is '")[2].removesuffix("')")
    assert (not is_dns1123_subdomain(name)) == bool(re.fullmatch(pattern, name))


@given(st.integers())
def test_a_uid_is_the_uuid_of_the_next_sixteen_bytes(seed: int) -> None:
    wanted = uuid.UUID(bytes=random.Random(seed).randbytes(16), version=4)
    assert new_uid(random.Random(seed)) == str(wanted)


def test_named_arguments_count_in_what_is_remembered() -> None:
    repeated, text = by_identity(lambda text, times: text * times), "a"
    assert [repeated(text, times=1), repeated(text, times=2)] == ["a", "aa"]
