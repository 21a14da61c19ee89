"""The trace's indexes must give the same answers as a pass over all records."""

import pickle

import pytest

from kcm_lite import Cluster, Trace, workload
from kcm_lite.sim.report.history import noted
from kcm_lite.trace import ApiWrite, Decision, Note, SyncEnd

QUERIES = [
    (ApiWrite, {}),
    (ApiWrite, {"resource": "pods"}),
    (ApiWrite, {"name": "web", "resource": "deployments", "namespace": "default"}),
    (ApiWrite, {"name": "web", "subresource": "status"}),
    (ApiWrite, {"verb": "create"}),
    (Decision, {"key": "default/web"}),
    (SyncEnd, {"key": "default/web"}),
]


def scan(trace, kind, equal):
    records = [record for record in trace.records if type(record) is kind]
    return [r for r in records if all(getattr(r, name) == value for name, value in equal.items())]


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "equal"), QUERIES)
def test_a_query_follows_a_trace_that_grows_and_shrinks(kind, equal):
    with Cluster() as cluster:
        trace = cluster.trace
        cluster.apply([workload("Deployment", name, replicas=2) for name in ("web", "api")])
        removals = [
            lambda: None,
            lambda: trace._discard_oldest(len(trace.records) // 2),
            lambda: trace.records.pop(len(trace.records) // 2),
            trace.records.clear,
        ]
        for number, remove in enumerate(removals, 2):
            remove()
            cluster.set_image("deployment/web", f"app:{number}")
            cluster.run_for(30)
            assert list(trace.of(kind, **equal)) == scan(trace, kind, equal) != []


def test_a_query_yields_the_records_that_are_written_while_it_is_read():
    trace = Trace()
    trace.write(Note(0, "test", "first"))
    notes = trace.of(Note)
    assert next(notes).text == "first"
    trace.write(Note(1, "test", "second"))
    assert [note.text for note in notes] == ["second"]


def test_a_trace_can_be_pickled_after_it_has_been_indexed():
    trace = Trace()
    trace.write(Note(0, "test", "a number", data=1))
    trace.write(Note(0, "test", "a string", data="one"))
    assert noted(trace, int) == [1]
    assert noted(pickle.loads(pickle.dumps(trace)), str) == ["one"]
