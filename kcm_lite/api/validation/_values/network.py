"""Services, endpoints and networking.k8s.io. See: kubernetes ``pkg/apis/*/validation``."""

from __future__ import annotations

from contextlib import suppress
from ipaddress import ip_interface

from kcm_lite.api.validation._addresses import validate_address, validate_network
from kcm_lite.api.validation._values.rules import (
    LABEL,
    QUALIFIED,
    SUBDOMAIN,
    Errors,
    Raw,
    Rule,
    between,
    enum,
    must,
    never,
    selector,
    text,
    unique,
    when,
)
from kcm_lite.api.validation.content import is_dns1123_subdomain, is_label_value
from kcm_lite.api.validation.field import forbidden, invalid


def _cluster_ips(spec: Raw, path: str) -> Errors:
    every = spec.get("clusterIPs")
    if every and every[0] != spec.get("clusterIP"):
        yield invalid(f"{path}.clusterIPs", every, "first value must match `clusterIP`")
    if len(spec.get("ipFamilies", ())) > 1 and spec.get("ipFamilyPolicy") == "SingleStack":
        detail = (
            "must be 'RequireDualStack' or 'PreferDualStack'"
            " when multiple IP families are specified"
        )
        yield invalid(f"{path}.ipFamilyPolicy", "SingleStack", detail)


_NO_ADDRESS = when(bool, never("may not be set for ExternalName services"))
_PORTS: Rule = [{"appProtocol": QUALIFIED}]
SERVICE_SPEC: Rule = (
    {
        "ports": _PORTS,
        "sessionAffinityConfig": {
            "clientIP": {
                "timeoutSeconds": between(1, 86_400, "must be greater than 0 and less than 86400")
            }
        },
    },
    when(
        lambda spec: spec.get("type") == "ExternalName",
        dict.fromkeys(("clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy"), _NO_ADDRESS),
        (
            _cluster_ips,
            {
                "ipFamilies": (unique(), [enum("IPv4", "IPv6")]),
                "ipFamilyPolicy": enum("PreferDualStack", "RequireDualStack", "SingleStack"),
            },
        ),
    ),
    when(
        lambda spec: spec.get("type") == "LoadBalancer",
        {"loadBalancerClass": QUALIFIED},
        {"allocateLoadBalancerNodePorts": never("may only be used when `type` is 'LoadBalancer'")},
    ),
    when(
        lambda spec: (
            (spec.get("type"), spec.get("externalTrafficPolicy")) != ("LoadBalancer", "Local")
        ),
        {
            "healthCheckNodePort": must(
                lambda port: not port,
                "may only be set when `type` is 'LoadBalancer'"
                " and `externalTrafficPolicy` is 'Local'",
            )
        },
        {"healthCheckNodePort": between(0, 65535, "must be between 1 and 65535, inclusive")},
    ),
)


def _ingress_path(entry: Raw, path: str) -> Errors:
    target = entry.get("path", "")
    if entry.get("pathType") in ("Exact", "Prefix"):
        for part in ("//", "/./", "/../", "%2f", "%2F"):
            if part in target:
                yield invalid(f"{path}.path", target, f"must not contain '{part}'")
        for part in ("/..", "/."):
            if target.endswith(part):
                yield invalid(f"{path}.path", target, f"cannot end with '{part}'")


def _peer(peer: Raw, path: str) -> Errors:
    if (block := peer.get("ipBlock")) is None:
        return
    if len(peer) > 1:
        yield forbidden(path, "may not specify both ipBlock and another peer")
    for i, cidr in enumerate(block.get("except", ())):
        with suppress(ValueError):  # reported with the other errors of a CIDR
            whole, part = (ip_interface(one).network for one in (block.get("cidr", ""), cidr))
            if part.network_address not in whole or part.prefixlen <= whole.prefixlen:
                yield invalid(
                    f"{path}.ipBlock.except[{i}]", cidr, "must be a strict subset of `cidr`"
                )


def _whole_network(cidr: str, path: str) -> Errors:
    if causes := validate_network(cidr, path):
        yield from causes
    elif (address := ip_interface(cidr)).ip != address.network.network_address:
        yield invalid(path, cidr, "must not have bits set beyond the prefix length")


_HOSTS: Rule = [{"hostname": LABEL, "nodeName": SUBDOMAIN}]
_BACKEND: Rule = {"resource": {"apiGroup": SUBDOMAIN}}
_PEERS: Rule = [({"namespaceSelector": selector, "podSelector": selector}, _peer)]
_TLS_HOST = text(lambda host: is_dns1123_subdomain(host.removeprefix("*.")), optional=False)

KINDS: dict[str, Rule] = {
    "Endpoints": {"subsets": [{"addresses": _HOSTS, "notReadyAddresses": _HOSTS, "ports": _PORTS}]},
    "EndpointSlice": {
        "endpoints": (
            _HOSTS,
            [
                {
                    "hints": {
                        "forNodes": (unique("name"), [{"name!": SUBDOMAIN}]),
                        "forZones": (unique("name"), [{"name": text(is_label_value)}]),
                    }
                }
            ],
        ),
        "ports": _PORTS,
    },
    "Ingress": {
        "spec": {
            "defaultBackend": _BACKEND,
            "ingressClassName": text(is_dns1123_subdomain, optional=False),
            "rules": [{"http": {"paths": [(_ingress_path, {"backend": _BACKEND})]}}],
            "tls": [{"hosts": [_TLS_HOST], "secretName": SUBDOMAIN}],
        }
    },
    "IngressClass": {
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
    "IPAddress": {
        "metadata": {"name": validate_address},
        "spec": {"parentRef": {"group": SUBDOMAIN}},
    },
    "NetworkPolicy": {
        "spec": {
            "egress": [{"to": _PEERS}],
            "ingress": [{"from": _PEERS}],
            "podSelector": selector,
            "policyTypes": (
                must(lambda types: len(types) <= 2, "may not specify more than two policyTypes"),
                [enum("Ingress", "Egress")],
            ),
        }
    },
    "ServiceCIDR": {
        "spec!": {
            "cidrs!": (
                [_whole_network],
                must(
                    lambda cidrs: len(cidrs) == len({":" in cidr for cidr in cidrs}),
                    "may specify no more than one IP for each IP family,"
                    " i.e 192.168.0.0/24 and 2001:db8::/64",
                ),
            )
        }
    },
}
