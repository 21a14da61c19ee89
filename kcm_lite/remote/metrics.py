"""Read the resource, custom and external metrics APIs of a real API server.

See: upstream ``pkg/controller/podautoscaler/metrics`` and ``k8s.io/metrics/pkg/client``.
"""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from datetime import UTC, datetime
from urllib.parse import quote

import msgspec

from kcm_lite.api.autoscaling import CrossVersionObjectReference
from kcm_lite.api.errors import NotFound, StatusError
from kcm_lite.api.golang import parse_duration
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.selectors import Selector
from kcm_lite.client.resourcemetrics import MetricsError, PodMetric
from kcm_lite.reconcile.monitors import PERIOD
from kcm_lite.remote.discovery import Ask, DiscoveredKinds, Named, Wire
from kcm_lite.remote.requests import Call
from kcm_lite.remote.statuses import ServiceUnavailable

AGENT = "horizontal-pod-autoscaler"
"""The HPA controller's user agent, whose service account is allowed to read metrics."""

CUSTOM = "custom.metrics.k8s.io"
DEFAULT_WINDOW = 60.0
"""The window of a custom metric that states none, in seconds."""

_NEVER = datetime.min.replace(tzinfo=UTC)
type _Amount = str | int | float


class _Container(Named):
    usage: dict[str, _Amount] | None = None


class _PodUsage(Wire):
    metadata: Named
    timestamp: datetime | None = None
    window: str = "0s"
    containers: list[_Container] | None = None


class _Value(Wire):
    value: _Amount = 0
    described_object: Named = msgspec.field(default_factory=Named)
    timestamp: datetime | None = None
    window: float | None = None  # v1beta1
    window_seconds: float | None = None  # v1beta2


class HttpMetrics:
    """A `MetricsClient` for the metrics APIs that an API server aggregates."""

    def __init__(self, ask: Ask, kinds: DiscoveredKinds) -> None:
        self._ask, self._kinds = ask, kinds

    async def resource(
        self, name: str, namespace: str, selector: Selector, container: str = ""
    ) -> Mapping[str, PodMetric]:
        """Return the CPU or memory usage of each pod, or of the named container in each pod.

        A pod is left out unless all of the containers in question have a sample.
        """
        found = {}
        with _reading("resource"):
            path = ("pods",)
            items = await self._get(_PodUsage, "metrics.k8s.io/v1beta1", namespace, path, selector)
            for pod in items:
                chosen = [c for c in pod.containers or () if container in ("", c.name)]
                amounts = [c.usage[name] for c in chosen if c.usage and name in c.usage]
                if chosen and len(amounts) == len(chosen):
                    total, window = sum(map(_milli, amounts)), parse_duration(pod.window)
                    found[pod.metadata.name] = PodMetric(total, _time(pod.timestamp), window)
        _require(items, "resource")
        return found

    async def pods(
        self, name: str, namespace: str, selector: Selector, labels: Selector
    ) -> Mapping[str, PodMetric]:
        """Return the value of a custom metric for each pod."""
        found = {}
        with _reading("custom"):
            version, path = await self._custom_version(), ("pods", "*", name)
            for item in await self._get(_Value, version, namespace, path, selector, labels):
                windows = (item.window_seconds, item.window, DEFAULT_WINDOW)
                window = next(seconds for seconds in windows if seconds is not None)
                sample = PodMetric(_milli(item.value), _time(item.timestamp), window)
                found[item.described_object.name] = sample
        _require(found, "custom")
        return found

    async def object(
        self, name: str, namespace: str, ref: CrossVersionObjectReference, labels: Selector
    ) -> int:
        """Return the value of an object metric, in milli-units."""
        group = ref.api_version.rpartition("/")[0]
        with _reading("custom"):
            version = await self._custom_version()
            path: tuple[str, ...] = ("metrics", name)  # an HPA can read only its own namespace
            if (group, ref.kind) != ("", "Namespace"):
                resource = self._kinds.in_group(group, ref.kind)
                if resource is None:
                    raise ValueError(f'no matches for kind "{ref.kind}" in group "{group}"')
                path = (resource.group_resource, ref.name, name)
            items = await self._get(_Value, version, namespace, path, None, labels)
            if len(items) != 1:
                got = f"the custom metrics API server returned {len(items)} results"
                raise ValueError(f"{got} when we asked for exactly one")
            return _milli(items[0].value)

    async def external(self, name: str, namespace: str, labels: Selector) -> list[int]:
        """Return the values of an external metric, in milli-units."""
        with _reading("external"):
            version = "external.metrics.k8s.io/v1beta1"
            items = await self._get(_Value, version, namespace, (name.lower(),), labels)
            values = [_milli(item.value) for item in items]
        _require(values, "external")
        return values

    async def _custom_version(self) -> str:
        """Return the server's preferred version of the custom metrics API."""
        await self._kinds.refresh(max_age=PERIOD if self._kinds.versions(CUSTOM) else 1.0)
        if not (versions := self._kinds.versions(CUSTOM)):
            raise ValueError(f"no custom metrics API ({CUSTOM}) registered")
        for version in versions:
            if version.endswith(("/v1beta1", "/v1beta2")):
                return version
        raise ValueError("no known available metric versions found")

    async def _get[T](
        self,
        item: type[T],
        api_version: str,
        namespace: str,
        path: tuple[str, ...],
        selector: Selector | None,
        labels: Selector | None = None,
    ) -> list[T]:
        """Return the items of a list in a namespace."""
        if bad := [part for part in path if part in ("", ".", "..") or "/" in part or "%" in part]:
            raise ValueError(f'"{bad[0]}" is not a valid name for a metric or an object')
        given = {"labelSelector": selector, "metricLabelSelector": labels}
        query = {key: str(value) for key, value in given.items() if value and str(value)}
        url = f"/apis/{api_version}/namespaces/{namespace}/{quote('/'.join(path), safe='/*')}"
        try:
            raw = await self._ask(Call("GET", url, query), AGENT)
        except (NotFound, ServiceUnavailable) as error:
            # The aggregator responds in plain text, which names neither the API nor the problem.
            if (problem := _PLAIN_ERRORS.get(error.message)) is None:
                raise
            what = " ".join((f"{path[0]}.{api_version.partition('/')[0]}", *path[1:2]))
            raise ValueError(f"{problem} (get {what})") from error
        items = msgspec.convert(raw.get("items") or [], list)
        return [msgspec.convert(each, item) for each in items]


_ABSENT = "the server could not find the requested resource"
_PLAIN_ERRORS = {
    "404 page not found": _ABSENT,
    _ABSENT: _ABSENT,
    "service unavailable": "the server is currently unable to handle the request",
}


@contextmanager
def _reading(api: str) -> Iterator[None]:
    """Turn a failed request or an invalid response into a `MetricsError`."""
    try:
        yield
    except (StatusError, OSError, ValueError, msgspec.ValidationError) as error:
        raise MetricsError(f"unable to fetch metrics from {api} metrics API: {error}") from error


def _require(items: object, api: str) -> None:
    if not items:
        raise MetricsError(f"no metrics returned from {api} metrics API")


def _milli(amount: _Amount) -> int:
    return parse_quantity(amount).milli_value()


def _time(timestamp: datetime | None) -> datetime:
    return _NEVER if timestamp is None else timestamp.replace(tzinfo=timestamp.tzinfo or UTC)
