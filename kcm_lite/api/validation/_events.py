"""Validate the Events that are written through events.k8s.io, which is stricter than the core API.

See: kubernetes ``pkg/apis/core/validation/events.go``.
"""

from __future__ import annotations

from kcm_lite.api._codec.serial import encode
from kcm_lite.api.core import Event
from kcm_lite.api.validation.content import is_dns1123_subdomain
from kcm_lite.api.validation.field import Causes, invalid, required
from kcm_lite.api.validation.meta import all_invalid, immutable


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
    if name := event.metadata.name:
        causes += all_invalid("metadata.name", name, is_dns1123_subdomain(name))
    if event.event_time is None:
        causes.append(required("eventTime"))
    if event.type not in ("Normal", "Warning"):
        causes.append(invalid("type", "", f"has invalid value: {event.type}"))
    deprecated = ("firstTimestamp", "lastTimestamp", "count", "source")
    return causes + [invalid(f, "", "needs to be unset") for f in deprecated if raw.get(f)]
