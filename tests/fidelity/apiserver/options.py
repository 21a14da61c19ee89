"""Requests with each field of upstream's ListOptions, GetOptions and the options of the writes.

Each starts with the objects a, b and c. In a value, $UID and $VERSION are those of a, $SNAPSHOT is
a resourceVersion from before c existed, and $TOKEN continues a list after a.
"""

from typing import NamedTuple
from urllib.parse import urlencode

from tests.support.manifests import bound_pod, config_map, job, manifest

UNSAFE = "ignoreStoreReadErrorWithClusterBreakingPotential"
TIMEOUT = {"timeout": ["5"]}  # it lacks a unit; a sandbox also rejects a valid one
GET = TIMEOUT | {"resourceVersion": ["0", "$SNAPSHOT"]}
LIST = GET | {
    "labelSelector": ["name=a"],
    "fieldSelector": ["metadata.name=a", "metadata.name!=a"],
    "shardSelector": ["x"],
    "watch": [],
    "allowWatchBookmarks": ["true"],
    "resourceVersionMatch": ["Exact"],
    "timeoutSeconds": ["30"],
    "limit": ["0", "1", "-1"],
    "continue": ["$TOKEN"],
    "sendInitialEvents": ["true"],
}
LIST_PAIRS = [
    {"resourceVersion": "$SNAPSHOT", "resourceVersionMatch": "Exact"},
    {"resourceVersion": "$SNAPSHOT", "resourceVersionMatch": "NotOlderThan"},
    {"resourceVersion": "$SNAPSHOT", "limit": "-1"},
    {"continue": "$TOKEN", "limit": "1"},
    {"continue": "$TOKEN", "resourceVersion": "$SNAPSHOT"},
    {"labelSelector": "name!=a", "limit": "1"},
    {"fieldSelector": "metadata.name=a", "limit": "x"},
]
WRITE = TIMEOUT | {
    "dryRun": ["All"],
    "fieldManager": ["x" * 128, "é" * 65, "a\nb"],
    "fieldValidation": ["Strict", "Warn", "Ignore"],
}
DELETE = {
    "gracePeriodSeconds": [0, 5, -1],
    "orphanDependents": [True],
    "propagationPolicy": ["Orphan", "Background", "Foreground"],
    UNSAFE: [True],
}
PRECONDITIONS = {"uid": ["$UID"], "resourceVersion": ["$VERSION", "1"]}
BOTH_POLICIES = [{"orphanDependents": o, "propagationPolicy": "Orphan"} for o in (True, False)]
OBJECTS = {
    "configmaps": config_map(),
    "jobs": job(),
    "pods": bound_pod(),
    "leases": manifest("coordination.k8s.io/v1", "Lease"),
}


class Case(NamedTuple):
    verb: str
    resource: str
    method: str
    suffix: str
    query: dict
    body: dict | None = None

    def __str__(self):
        return f"{self.method} {self.resource}{self.suffix}?{urlencode(self.query)} {self.body}"


def named(resource, name, **labels):
    return OBJECTS[resource] | {"metadata": {"name": name, "labels": {"name": name, **labels}}}


def variants(options, blanks=("", "false")):
    """Return no option at all, and then each as empty, false and set."""
    return [{}, *({key: v} for key, values in options.items() for v in (*blanks, *values))]


def reads():
    for query in variants(GET):
        yield Case("get", "configmaps", "GET", "/a", query)
    for query in variants(LIST) + LIST_PAIRS:
        if query != {"watch": ""}:  # that is true
            yield Case("list", "configmaps", "GET", "", query)
    initial = [
        {"sendInitialEvents": value, "resourceVersionMatch": "NotOlderThan"}
        for value in ("", "false", "true")
    ]
    for query in variants(LIST) + initial:
        if query not in ({"watch": "false"}, {"timeoutSeconds": "30"}):  # it must be a short watch
            query = {"watch": "true", "timeoutSeconds": "1"} | query
            if "allowWatchBookmarks" in query:  # the real server answers 500 without a version
                query["resourceVersion"] = "$SNAPSHOT"
            yield Case("watch", "configmaps", "GET", "", query)


def writes():
    old = named("leases", "a", edited="yes") | {"typo": 1}
    old["metadata"]["resourceVersion"] = "$VERSION"
    new = named("leases", "new")
    for query in variants(WRITE):
        yield Case("create", "leases", "POST", "", query, new | {"typo": 1})
        yield Case("update", "leases", "PUT", "/a", query, old)
        yield Case("update", "leases", "PUT", "/new", query, new)
        yield Case("patch", "leases", "PATCH", "/a", query, old)
    conflicting = new | {"metadata": {"name": "a", "labels": {"name": "other"}}}
    for query in variants(WRITE | {"force": ["true"]}):
        query = {"force": "true", "fieldManager": "me"} | query
        yield Case("patch", "leases", "PATCH", "/a", query, conflicting)
        yield Case("patch", "leases", "PATCH", "/new", query, new)


def deletions():
    queries = variants(DELETE | TIMEOUT | PRECONDITIONS | {"dryRun": ["All"]}) + BOTH_POLICIES
    only_in_body = {
        "preconditions": variants(PRECONDITIONS),
        "dryRun": [[], [""], ["All"]],
        "kind": ["DeleteOptions", "Pod"],
        "apiVersion": ["example.com/v9", "a/b/c"],
    }
    bodies = variants(DELETE | only_in_body, (None, "", False)) + BOTH_POLICIES
    targets = ("delete", "jobs", "/a"), ("delete", "pods", "/a"), ("deletecollection", "jobs", "")
    for verb, resource, suffix in targets:
        for query in queries:
            yield Case(verb, resource, "DELETE", suffix, query)
        for body in bodies:
            yield Case(verb, resource, "DELETE", suffix, {}, body)
    for query in queries:  # a body replaces them
        yield Case("delete", "jobs", "DELETE", "/a", query, {})
    as_watch = [{"watch": "true"}, {"watch": "true", "continue": "$TOKEN"}]
    for query in variants(LIST) + LIST_PAIRS + as_watch:
        for body in None, {}:
            yield Case("deletecollection", "configmaps", "DELETE", "", query, body)
    for body in bodies:
        if body == {"preconditions": {"resourceVersion": ""}}:
            continue  # upstream overwrites it if the pod is pending, whereas we keep the pod
        eviction = manifest("policy/v1", "Eviction", deleteOptions=body)
        yield Case("create", "pods", "POST", "/a/eviction", {}, eviction)


CASES = [*reads(), *writes(), *deletions()]
