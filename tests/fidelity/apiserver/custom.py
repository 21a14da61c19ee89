"""Helpers for comparing how two servers handle CRDs and custom resources."""

from tests.fidelity.apiserver.client import comparable
from tests.support.serve import collection_of

STRING, INTEGER, NUMBER = ({"type": name} for name in ("string", "integer", "number"))
ANYTHING = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
STATUS = {"status": {}}


def fields(**properties):
    return {"type": "object", "properties": properties}


def array(items, list_type=None, *keys):
    schema = {"type": "array", "items": items}
    schema |= {"x-kubernetes-list-type": list_type} if list_type else {}
    return schema | ({"x-kubernetes-list-map-keys": list(keys)} if keys else {})


def outcome(response):
    """Return the status code, and the warnings and the object, or else the errors in any order."""
    status, _, body = comparable(response)
    if status >= 400:
        causes = body.get("details", {}).get("causes", [body])
        return (
            status,
            [],
            sorted((c.get("field", ""), c.get("reason"), c["message"]) for c in causes),
        )
    return status, sorted(response.headers.get_all("Warning", [])), body


def error_fields(response):
    """Return the status code, and the fields and reasons of the errors."""
    status, _, body = outcome(response)
    return status, sorted({cause[:2] for cause in body}) if status == 422 else None


def install(both, obj, namespace="default"):
    """Create an object on both servers, and return its path."""
    both.real.create(obj, namespace)
    return both.ours.create(obj, namespace)


def try_create(both, namespace, obj, view=outcome):
    return both.compare("POST", f"{collection_of(obj, namespace)}?dryRun=All", obj, view=view)


def mismatches(cases, compare):
    """Run all cases, so that one failure does not hide the others."""
    found = []
    for case in cases:
        try:
            compare(*case)
        except AssertionError as error:
            found.append(f"{case}\n{str(error)[:3000]}")
    return "\n\n".join(found)
