"""Ingresses, NetworkPolicies, IPAddresses and ServiceCIDRs.

See: kubernetes ``pkg/apis/networking/validation``.
"""

from functools import partial

from kcm_lite.api.codec.addresses import parse_cidr, parse_ip
from kcm_lite.api.meta import OpenObject
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.validation.builtin.formats import (
    indexed,
    is_cidr,
    is_ip_address,
    validate_domain_prefixed_path,
    validate_network,
    validate_port,
)
from kcm_lite.api.validation.builtin.notation import (
    ABSOLUTE_PATH,
    LABEL,
    SUBDOMAIN,
    Checks,
    Errors,
    Raw,
    Rule,
    check,
    enum,
    in_spec,
    must,
    never,
    selector,
    text,
    unchanged,
    when,
)
from kcm_lite.api.validation.content import is_dns1123_subdomain, is_path_segment
from kcm_lite.api.validation.field import Causes, each, forbidden, invalid, required
from kcm_lite.api.validation.meta import immutable

# --- Ingresses -----------------------------------------------------------------------------------


INGRESS_CLASS = "kubernetes.io/ingress.class"


def _validate_ingress(spec: Raw, path: str) -> Errors:
    if "defaultBackend" in spec:
        yield from _validate_backend(spec["defaultBackend"], f"{path}.defaultBackend")
    elif not spec.get("rules"):
        yield invalid(path, [], "either `defaultBackend` or `rules` must be specified")
    for rule, at in indexed(spec.get("rules"), f"{path}.rules"):
        if parse_ip(host := rule.get("host", ""), sloppy=True):
            yield invalid(f"{at}.host", host, "must be a DNS name, not an IP address")
        elif host:
            yield from _HOST(host, f"{at}.host")
        for entry, where in indexed(value_at(rule, "http.paths"), f"{at}.http.paths"):
            if entry.get("path") or entry.get("pathType") != "ImplementationSpecific":
                yield from ABSOLUTE_PATH(entry.get("path", ""), f"{where}.path")
            yield from _validate_backend(entry.get("backend", {}), f"{where}.backend")


def _validate_backend(backend: Raw, path: str) -> Errors:
    if "service" not in backend:
        if "resource" not in backend:
            yield invalid(path, "", "resource or service backend is required")
        return
    if "resource" in backend:
        yield invalid(path, "", "cannot set both resource and service backends")
        return
    yield from check({"service": {"name": LABEL}}, backend, path)
    port = backend["service"].get("port", {})
    match [field for field in ("name", "number") if port.get(field)]:
        case []:
            yield required(path, "port name or number is required")
        case [field]:
            yield from validate_port(port[field], f"{path}.service.port.{field}")
        case _:
            yield invalid(path, "", "cannot set both port name & port number")


def _validate_ingress_class(raw: Raw, path: str) -> Errors:
    """Check that the legacy class annotation matches ``ingressClassName``."""
    old = raw["metadata"].get("annotations", {}).get(INGRESS_CLASS)
    if old is not None and value_at(raw, "spec.ingressClassName") not in (None, old):
        detail = "must match `ingressClassName` when both are specified"
        yield invalid(f"annotations.{INGRESS_CLASS}", old, detail)


def _ingress_path(entry: Raw, path: str) -> Errors:
    target = entry.get("path", "")
    if entry.get("pathType") in ("Exact", "Prefix"):
        for part in ("//", "/./", "/../", "%2f", "%2F"):
            if part in target:
                yield invalid(f"{path}.path", target, f"must not contain '{part}'")
        for part in ("/..", "/."):
            if target.endswith(part):
                yield invalid(f"{path}.path", target, f"cannot end with '{part}'")


_BACKEND: Rule = {"resource": {"apiGroup": SUBDOMAIN}}
_HOST = text(lambda host: is_dns1123_subdomain(host.removeprefix("*.")), optional=False)
_INGRESS: Rule = {
    "defaultBackend": _BACKEND,
    "ingressClassName": text(is_dns1123_subdomain, optional=False),
    "rules": [{"http": {"paths": [(_ingress_path, {"backend": _BACKEND})]}}],
    "tls": [{"hosts": [_HOST], "secretName": SUBDOMAIN}],
}
_INGRESS_CLASS: Rule = {
    "controller!": validate_domain_prefixed_path,
    "parameters": (
        {"apiGroup": SUBDOMAIN, "scope": enum("Cluster", "Namespace")},
        when(
            lambda parameters: parameters.get("scope") == "Namespace",
            {"namespace!": LABEL},
            {"namespace": never("`parameters.scope` is set to 'Cluster'")},
        ),
    ),
}


# --- NetworkPolicies -----------------------------------------------------------------------------


def _validate_policy_port(entry: Raw, path: str) -> Causes:
    port, end = entry.get("port"), entry.get("endPort")
    causes = [] if port is None else validate_port(port, f"{path}.port")
    if end is None:
        return causes
    if port is None:
        detail = "may not be specified when `port` is not specified"
    elif isinstance(port, str):
        detail = "may not be specified when `port` is non-numeric"
    elif end < port:
        detail = "must be greater than or equal to `port`"
    else:
        return causes + validate_port(end, f"{path}.endPort")
    return [*causes, invalid(f"{path}.endPort", end, detail)]


def _peer(peer: Raw, path: str) -> Errors:
    if (block := peer.get("ipBlock")) is None:
        return
    if len(peer) > 1:
        yield forbidden(path, "may not specify both ipBlock and another peer")
    outer = parse_cidr(block.get("cidr", ""), sloppy=True)
    for i, cidr in enumerate(block.get("except", ())):
        if outer and (inner := parse_cidr(cidr, sloppy=True)):
            whole, part = outer.network, inner.network
            if part.network_address not in whole or part.prefixlen <= whole.prefixlen:
                detail = "must be a strict subset of `cidr`"
                yield invalid(f"{path}.ipBlock.except[{i}]", cidr, detail)


def _validate_block(peer: Raw, path: str) -> Errors:
    if not peer:
        yield required(path, "must specify a peer")
    elif block := peer.get("ipBlock"):
        yield from validate_network(block.get("cidr", ""), f"{path}.ipBlock.cidr")
        yield from each(block.get("except", ()), validate_network, f"{path}.ipBlock.except")


_PEERS: Rule = [({"namespaceSelector": selector, "podSelector": selector}, _peer)]
_NETWORK_POLICY = in_spec(
    {
        "ingress": [{"ports": [_validate_policy_port], "from": [_validate_block]}],
        "egress": [{"ports": [_validate_policy_port], "to": [_validate_block]}],
    },
    {
        "egress": [{"to": _PEERS}],
        "ingress": [{"from": _PEERS}],
        "podSelector": selector,
        "policyTypes": (
            must(lambda types: len(types) <= 2, "may not specify more than two policyTypes"),
            [enum("Ingress", "Egress")],
        ),
    },
)


# --- ServiceCIDRs --------------------------------------------------------------------------------


def _validate_service_cidr_update(new: OpenObject, old: OpenObject) -> Causes:
    """Allow only the addition of a range for the second IP family."""
    now, was = (list(value_at(obj, "spec.cidrs") or ()) for obj in (new, old))
    return [] if now[: len(was)] == was else immutable(now, was, "spec.cidrs")


_CIDRS: Rule = (
    [text(partial(is_cidr, canonical=True), optional=False)],
    must(
        lambda cidrs: len(cidrs) == len({":" in cidr for cidr in cidrs}),
        "may specify no more than one IP for each IP family, i.e 192.168.0.0/24 and 2001:db8::/64",
    ),
)

KINDS = {
    "Ingress": Checks((in_spec(_validate_ingress), _validate_ingress_class, in_spec(_INGRESS))),
    "IngressClass": Checks(in_spec(_INGRESS_CLASS), unchanged("spec.controller")),
    "IPAddress": Checks(
        {
            "metadata": {"name": text(partial(is_ip_address, canonical=True))},
            "spec": {"parentRef": {"group": SUBDOMAIN}},
        },
        unchanged("spec.parentRef"),
        is_path_segment,
    ),
    "NetworkPolicy": Checks(_NETWORK_POLICY),
    "ServiceCIDR": Checks({"spec!": {"cidrs!": _CIDRS}}, _validate_service_cidr_update),
}
