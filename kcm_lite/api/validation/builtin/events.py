"""Events, in the core group and in events.k8s.io, which is stricter.

See: kubernetes ``pkg/apis/core/validation/events.go``.
"""

from kcm_lite.api.codec.serial import encode
from kcm_lite.api.core import Event
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.scheme import Rules
from kcm_lite.api.validation.builtin.formats import validate_format
from kcm_lite.api.validation.builtin.notation import QUALIFIED, SUBDOMAIN, Errors, check, require
from kcm_lite.api.validation.content import is_dns1123_subdomain
from kcm_lite.api.validation.field import Causes, invalid, required
from kcm_lite.api.validation.meta import immutable, validate_generic_meta


def validate_new_event(event: Event) -> Causes:
    """Check a new event; its name need not be a DNS name."""
    return check_event(event) or validate_generic_meta(event.metadata, True)


def check_event(event: Event) -> Causes:
    """Run the Event checks that apply to both creates and updates."""
    causes: Causes = []
    involved, namespace = event.involved_object.namespace, event.metadata.namespace
    path = "involvedObject.namespace"
    if event.event_time is None:
        if namespace != involved and not (not involved and namespace == "default"):
            causes.append(invalid(path, involved, "does not match event.namespace"))
    else:
        if not involved and namespace not in ("default", "kube-system"):
            causes.append(invalid(path, involved, "does not match event.namespace"))
        causes += _validate_new_style(event)
    return causes + validate_format(namespace, is_dns1123_subdomain, "namespace")


def _validate_new_style(event: Event) -> Errors:
    yield from check({"reportingComponent": (require(""), QUALIFIED)}, event)
    for field in ("reportingInstance", "action", "reason"):
        if not (text := value_at(event, field)):
            yield required(field)
        if len(text.encode()) > 128:
            yield invalid(field, "", "can have at most 128 characters")
    if len(event.message.encode()) > 1024:
        yield invalid("message", "", "can have at most 1024 characters")


def validate_strictly(event: Event, old: Event | None) -> Causes:
    """Check a new Event, or that an update changes only an Event's series."""
    causes: Causes = []
    raw = encode(event)
    if (series := event.series) and (old is None or series != old.series):
        if series.count < 2:
            causes.append(invalid("series.count", "", "should be at least 2"))
        if series.last_observed_time is None:
            causes.append(required("series.lastObservedTime"))
    if old is not None:
        was = encode(old)
        for field in sorted({*raw, *was} - {"metadata", "series"}):
            causes += immutable(raw.get(field) or None, was.get(field) or None, field)
        return causes
    causes += SUBDOMAIN(event.metadata.name, "metadata.name")
    if event.event_time is None:
        causes.append(required("eventTime"))
    if event.type not in ("Normal", "Warning"):
        causes.append(invalid("type", "", f"has invalid value: {event.type}"))
    deprecated = ("firstTimestamp", "lastTimestamp", "count", "source")
    return causes + [invalid(f, "", "needs to be unset") for f in deprecated if raw.get(f)]


EVENT = Rules[Event](
    validate=validate_new_event,
    validate_update=lambda new, old: check_event(new),
    orphan_dependents=None,
    create_on_update=True,
)
