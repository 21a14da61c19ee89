"""Ingresses, NetworkPolicies, IPAddresses and ServiceCIDRs.

See: kubernetes ``pkg/apis/networking/validation``.
"""

from __future__ import annotations

from functools import partial

from kcm_lite.api._codec.addresses import parse_cidr, parse_ip
from kcm_lite.api._objects.paths import value_at
from kcm_lite.api._rules.formats import (
    is_cidr,
    is_ip_address,
    validate_domain_prefixed_path,
    validate_format,
    validate_network,
    validate_port,
)
from kcm_lite.api._rules.notation import (
    LABEL,
    SUBDOMAIN,
    Checks,
    Errors,
    Raw,
    Rule,
    enum,
    in_spec,
    must,
    never,
    selector,
    text,
    unchanged,
    when,
)
from kcm_lite.api.meta import OpenObject
from kcm_lite.api.validation.content import is_dns1123_label, is_dns1123_subdomain, is_path_segment
from kcm_lite.api.validation.field import Causes, each, forbidden, invalid, required
from kcm_lite.api.validation.meta import all_invalid, immutable

# --- Ingresses -----------------------------------------------------------------------------------


INGRESS_CLASS = "kubernetes.io/ingress.class"


def _validate_ingress(spec: Raw, path: str) -> Causes:
    causes: Causes = []
    if not spec.get("rules") and spec.get("defaultBackend") is None:
        detail = "either `defaultBackend` or `rules` must be specified"
        causes.append(invalid(path, [], detail))
    if (backend := spec.get("defaultBackend")) is not None:
        causes += _validate_backend(backend, f"{path}.defaultBackend")
    for i, rule in enumerate(spec.get("rules") or ()):
        at, host = f"{path}.rules[{i}]", rule.get("host") or ""
        if parse_ip(host, sloppy=True):
            causes.append(invalid(f"{at}.host", host, "must be a DNS name, not an IP address"))
        elif host:
            name = host.removeprefix("*.")
            causes += all_invalid(f"{at}.host", host, is_dns1123_subdomain(name))
        for j, entry in enumerate((rule.get("http") or {}).get("paths") or ()):
            where, target = f"{at}.http.paths[{j}]", entry.get("path") or ""
            loose = entry.get("pathType") == "ImplementationSpecific" and not target
            if not target.startswith("/") and not loose:
                causes.append(invalid(f"{where}.path", target, "must be an absolute path"))
            causes += _validate_backend(entry.get("backend") or {}, f"{where}.backend")
    return causes


def _validate_backend(backend: Raw, path: str) -> Causes:
    service, resource = backend.get("service"), backend.get("resource")
    if service is None:
        if resource is not None:
            return []
        return [invalid(path, "", "resource or service backend is required")]
    if resource is not None:
        return [invalid(path, "", "cannot set both resource and service backends")]
    name, port = service.get("name") or "", service.get("port") or {}
    causes = validate_format(name, is_dns1123_label, f"{path}.service.name") if name else []
    if port.get("name") and port.get("number"):
        causes.append(invalid(path, "", "cannot set both port name & port number"))
    elif port.get("name"):
        causes += validate_port(port["name"], f"{path}.service.port.name")
    elif port.get("number"):
        causes += validate_port(port["number"], f"{path}.service.port.number")
    else:
        causes.append(required(path, "port name or number is required"))
    return causes


def _validate_ingress_class(raw: Raw, path: str) -> Causes:
    """Check that the legacy class annotation matches ``ingressClassName``."""
    old = raw["metadata"].get("annotations", {}).get(INGRESS_CLASS)
    new = raw.get("spec", {}).get("ingressClassName")
    if old is None or new is None or old == new:
        return []
    detail = "must match `ingressClassName` when both are specified"
    return [invalid(f"annotations.{INGRESS_CLASS}", old, detail)]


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
_TLS_HOST = text(lambda host: is_dns1123_subdomain(host.removeprefix("*.")), optional=False)


def _validate_controller(spec: Raw, path: str) -> Causes:
    return validate_domain_prefixed_path(spec.get("controller", ""), f"{path}.controller")


# --- NetworkPolicies -----------------------------------------------------------------------------


def _validate_network_policy(spec: Raw, path: str) -> Causes:
    causes: Causes = []
    for direction, side in (("ingress", "from"), ("egress", "to")):
        for i, rule in enumerate(spec.get(direction) or ()):
            ports = f"{path}.{direction}[{i}].ports"
            causes += each(rule.get("ports") or (), _validate_policy_port, ports)
            for j, peer in enumerate(rule.get(side) or ()):
                at = f"{path}.{direction}[{i}].{side}[{j}].ipBlock"
                if not peer:
                    causes.append(required(at.removesuffix(".ipBlock"), "must specify a peer"))
                if block := peer.get("ipBlock"):
                    causes += validate_network(block.get("cidr") or "", f"{at}.cidr")
                    causes += each(block.get("except") or (), validate_network, f"{at}.except")
    return causes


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


_PEERS: Rule = [({"namespaceSelector": selector, "podSelector": selector}, _peer)]


# --- ServiceCIDRs --------------------------------------------------------------------------------


def _validate_service_cidr_update(new: OpenObject, old: OpenObject) -> Causes:
    """Allow only the addition of a range for the second IP family."""
    now, was = (list(value_at(obj, "spec.cidrs") or ()) for obj in (new, old))
    return [] if now[: len(was)] == was else immutable(now, was, "spec.cidrs")


KINDS = {
    "Ingress": Checks(
        (
            in_spec(_validate_ingress),
            _validate_ingress_class,
            {
                "spec": {
                    "defaultBackend": _BACKEND,
                    "ingressClassName": text(is_dns1123_subdomain, optional=False),
                    "rules": [{"http": {"paths": [(_ingress_path, {"backend": _BACKEND})]}}],
                    "tls": [{"hosts": [_TLS_HOST], "secretName": SUBDOMAIN}],
                }
            },
        )
    ),
    "IngressClass": Checks(
        (
            in_spec(_validate_controller),
            {
                "spec": {
                    "parameters": (
                        {"apiGroup": SUBDOMAIN, "scope": enum("Cluster", "Namespace")},
                        when(
                            lambda parameters: parameters.get("scope") == "Namespace",
                            {"namespace!": LABEL},
                            {"namespace": never("`parameters.scope` is set to 'Cluster'")},
                        ),
                    )
                }
            },
        ),
        unchanged("spec.controller"),
    ),
    "IPAddress": Checks(
        {
            "metadata": {"name": text(partial(is_ip_address, canonical=True))},
            "spec": {"parentRef": {"group": SUBDOMAIN}},
        },
        unchanged("spec.parentRef"),
        is_path_segment,
    ),
    "NetworkPolicy": Checks(
        (
            in_spec(_validate_network_policy),
            {
                "spec": {
                    "egress": [{"to": _PEERS}],
                    "ingress": [{"from": _PEERS}],
                    "podSelector": selector,
                    "policyTypes": (
                        must(
                            lambda types: len(types) <= 2,
                            "may not specify more than two policyTypes",
                        ),
                        [enum("Ingress", "Egress")],
                    ),
                }
            },
        )
    ),
    "ServiceCIDR": Checks(
        {
            "spec!": {
                "cidrs!": (
                    [text(partial(is_cidr, canonical=True), optional=False)],
                    must(
                        lambda cidrs: len(cidrs) == len({":" in cidr for cidr in cidrs}),
                        "may specify no more than one IP for each IP family,"
                        " i.e 192.168.0.0/24 and 2001:db8::/64",
                    ),
                )
            }
        },
        _validate_service_cidr_update,
    ),
}
