"""The table of what refers to what, outside of pod specs.

It works on raw manifests, because the input often lacks the CRDs of these kinds. Their values have
therefore not been validated.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from kcm_lite.api.objects.paths import jsonpath, value_at
from kcm_lite.sim.manifests.reading import Inert


class _ToService(NamedTuple):
    """Selects the maps with a Service's ``name``, and perhaps its ``namespace`` and port."""

    path: str
    default_port: int | None = None


class _MakesSecret(NamedTuple):
    """Where a custom resource names the Secret that its operator creates.

    Attributes:
        name: Selects the Secret's name.
        own_name: Whether that defaults to the custom resource's name.
        keys: Select the Secret's keys, or maps that have them. Without any, the keys are unknown.
        more_keys: Select the fields that can add unknown keys.
    """

    name: str
    own_name: bool = False
    keys: tuple[str, ...] = ()
    more_keys: tuple[str, ...] = ()


_BACKENDS = (_ToService(".spec.rules[*].backendRefs[*]"),)
_WEBHOOKS = (_ToService(".webhooks[*].clientConfig.service", 443),)
_VAULT = (_MakesSecret(".spec.destination.name"),)

_TABLE: Mapping[str, tuple[_ToService | _MakesSecret, ...]] = {
    "Ingress.networking.k8s.io": (
        _ToService(".spec.defaultBackend.service"),
        _ToService(".spec.rules[*].http.paths[*].backend.service"),
    ),
    "HTTPRoute.gateway.networking.k8s.io": _BACKENDS,
    "GRPCRoute.gateway.networking.k8s.io": _BACKENDS,
    "TCPRoute.gateway.networking.k8s.io": _BACKENDS,
    "TLSRoute.gateway.networking.k8s.io": _BACKENDS,
    "UDPRoute.gateway.networking.k8s.io": _BACKENDS,
    "Route.route.openshift.io": (_ToService(".spec.to"),),
    "IngressRoute.traefik.io": (_ToService(".spec.routes[*].services[*]"),),
    "MutatingWebhookConfiguration.admissionregistration.k8s.io": _WEBHOOKS,
    "ValidatingWebhookConfiguration.admissionregistration.k8s.io": _WEBHOOKS,
    "CustomResourceDefinition.apiextensions.k8s.io": (
        _ToService(".spec.conversion.webhook.clientConfig.service", 443),
    ),
    "APIService.apiregistration.k8s.io": (_ToService(".spec.service", 443),),
    "SealedSecret.bitnami.com": (
        _MakesSecret(".metadata.name", keys=(".spec.encryptedData", ".spec.template.data")),
    ),
    "ExternalSecret.external-secrets.io": (
        _MakesSecret(
            ".spec.target.name",
            own_name=True,
            keys=(".spec.data[*].secretKey",),
            more_keys=(".spec.dataFrom", ".spec.target.template", ".spec.target.creationPolicy"),
        ),
    ),
    "Certificate.cert-manager.io": (_MakesSecret(".spec.secretName"),),
    "VaultStaticSecret.secrets.hashicorp.com": _VAULT,
    "VaultDynamicSecret.secrets.hashicorp.com": _VAULT,
    "OnePasswordItem.onepassword.com": (_MakesSecret(".metadata.name"),),
    "SopsSecret.isindir.github.com": (_MakesSecret(".spec.secretTemplates[*].name"),),
    "SecretProviderClass.secrets-store.csi.x-k8s.io": (
        _MakesSecret(".spec.secretObjects[*].secretName"),
    ),
}

KNOWN_KINDS = tuple(name.partition(".")[0] for name in _TABLE)


def _rows(obj: Inert) -> tuple[_ToService | _MakesSecret, ...]:
    return _TABLE.get(f"{obj.kind}.{obj.api_version.rpartition('/')[0]}", ())


class Backend(NamedTuple):
    """A Service, and the number or name of one of its ports. None stands for any port."""

    namespace: str
    name: str
    port: int | str | None


def backends_of(obj: Inert) -> Iterator[Backend]:
    """Yield the Services to which a route, a webhook or an APIService sends requests."""
    for row in (row for row in _rows(obj) if isinstance(row, _ToService)):
        for ref in jsonpath(obj.raw, row.path):
            if not isinstance(name := value_at(ref, "name"), str) or ref.get("weight") == 0:
                continue
            if ref.get("group") or (ref.get("kind") or "Service") != "Service":
                continue
            port = value_at(ref, "port.name") or value_at(ref, "port.number") or ref.get("port")
            port = port if isinstance(port, int | str) else row.default_port
            yield Backend(str(ref.get("namespace") or obj.namespace), name, port)


class Product(NamedTuple):
    """A Secret that an operator creates for ``source``. ``keys`` is None if they are unknown."""

    source: str
    keys: frozenset[str] | None


def products_of(objects: Iterable[object]) -> dict[tuple[str, str], Product]:
    """Return the Secrets that the custom resources among objects produce, by namespace and name."""
    found = {}
    for obj in (obj for obj in objects if isinstance(obj, Inert)):
        for row in (row for row in _rows(obj) if isinstance(row, _MakesSecret)):
            for name in jsonpath(obj.raw, row.name) or [obj.name] * row.own_name:
                found[obj.namespace, str(name)] = Product(str(obj), _keys(obj.raw, row))
    return found


def _keys(raw: Mapping[str, Any], row: _MakesSecret) -> frozenset[str] | None:
    # An ExternalSecret that owns its Secret decides all of the keys.
    more = (value for path in row.more_keys for value in jsonpath(raw, path) if value != "Owner")
    values = [value for path in row.keys for value in jsonpath(raw, path)]
    if not values or any(more):
        return None
    return frozenset(str(k) for v in values for k in (v if isinstance(v, Mapping) else [v]))
