"""Call the conversion webhook of a CRD. The API server decides what to convert, and when.

See: k8s.io/apiextensions-apiserver ``pkg/apiserver/conversion``.
"""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import msgspec

from kcm_lite.api.codec.serial import DecodeError, decode, encode
from kcm_lite.api.custom.versions import marked, version_of
from kcm_lite.api.errors import StatusError
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import Object, OpenObject, replace
from kcm_lite.api.scheme import BY_TYPE, Resource
from kcm_lite.api.validation.field import aggregate
from kcm_lite.api.validation.meta import validate_annotations, validate_labels
from kcm_lite.apiserver.extensions import DEFINITIONS
from kcm_lite.apiserver.store import Store
from kcm_lite.serve.webhooks.client import CallError, Endpoint, Services, endpoint_of
from kcm_lite.serve.webhooks.exchange import Call, Exchange, Response, review_version

TIMEOUT = 30


class _Result(msgspec.Struct):
    status: str | None = None
    message: str | None = None


class _Converted(Response):
    result: _Result | None = None
    converted_objects: list[dict[str, Any]] | None = None


class Converter(NamedTuple):
    """The conversion webhook of a CRD. ``endpoint`` is None if it cannot be called."""

    resource: Resource
    endpoint: Endpoint | None
    review_version: str

    def skipped(self) -> str:
        """Return the message that the webhook was not called."""
        name = quote(self.resource.group_resource)
        return f"kcm-lite did not call the conversion webhook of the CRD {name}"

    def convert(
        self, exchange: Exchange | None, objects: Sequence[Object], target: str
    ) -> list[Object]:
        """Convert `marked` objects. They keep their versions if the webhook cannot be called.

        Raises:
            StatusError: The webhook failed.
        """
        converted = list(objects)
        positions = [i for i, obj in enumerate(objects) if version_of(obj) != target]
        if not positions or self.endpoint is None or exchange is None:
            return converted
        documents = [encode(objects[i]) for i in positions]
        request = {"desiredAPIVersion": target, "objects": documents}
        # The timestamps in the metadata can differ when the request runs again.
        key = target, repr([_without_timestamps(document) for document in documents])
        api_version = f"apiextensions.k8s.io/{self.review_version}"
        call = Call(key, self.endpoint, api_version, "ConversionReview", request, TIMEOUT)
        source = f"conversion webhook for {documents[0]['apiVersion']}, Kind={self.resource.kind}"
        try:
            response = exchange.response(call, _Converted)
            if (result := response.result or _Result()).status != "Success":
                status = f"response.result.status was '{result.status or ''}', not 'Success'"
                raise CallError(result.message or status)
        except CallError as error:
            raise StatusError(f"{source} failed: {error}") from None
        if (count := len(results := response.converted_objects or [])) != len(documents):
            raise StatusError(f"{source} returned {count} objects, expected {len(documents)}")
        for i, document in zip(positions, results, strict=True):
            try:
                converted[i] = self._read(document, objects[i], target)
            except (CallError, DecodeError) as error:
                raise StatusError(f"{source} returned invalid object: {error}") from None
        return converted

    def _read(self, document: Mapping[str, Any], original: Object, target: str) -> Object:
        """Decode a converted object. Of its metadata, only labels and annotations can change."""
        for field, expected in (("apiVersion", target), ("kind", original.KIND)):
            if (received := document.get(field)) != expected:
                raise CallError(f"invalid {field} (expected {expected}, received {received})")
        obj = decode({**document, "apiVersion": original.API_VERSION}, type(original))
        before, after = original.metadata, obj.metadata
        for field in ("name", "namespace", "UID"):
            if (old := getattr(before, field.lower())) != (new := getattr(after, field.lower())):
                raise CallError(f"must have the same {field}: {old} != {new}")
        causes = validate_labels(after.labels, "metadata.labels")
        if causes := causes + validate_annotations(after.annotations, "metadata.annotations"):
            raise CallError(aggregate(causes))
        metadata = replace(before, labels=after.labels, annotations=after.annotations)
        return marked(replace(obj, metadata=metadata), target)


def _without_timestamps(document: dict[str, Any]) -> dict[str, Any]:
    times = dict.fromkeys(("creationTimestamp", "deletionTimestamp", "managedFields"))
    return {**document, "metadata": document.get("metadata", {}) | times}


def converter_of(store: Store, services: Services, kind: type[Object]) -> Converter | None:
    """Return the conversion webhook that a kind has now, if any."""
    if (resource := BY_TYPE.get(kind)) is None or not resource._versions:
        return None
    crd = store.tables[DEFINITIONS.type].objects.get(resource.group_resource)
    spec = crd.extra["spec"] if isinstance(crd, OpenObject) else {}
    if (conversion := spec.get("conversion") or {}).get("strategy") != "Webhook":
        return None
    return Converter(
        store.tables[kind].resource,
        endpoint_of(conversion["webhook"]["clientConfig"], services),
        review_version(conversion["webhook"]["conversionReviewVersions"]),
    )
