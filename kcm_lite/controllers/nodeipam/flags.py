"""Read the address ranges from the flags. See: upstream ``newNodeIpamController``."""

import logging
from collections.abc import Mapping
from typing import Any

from kcm_lite.controllers.nodeipam.cidrset import Network, parse_network
from kcm_lite.reconcile.flags import InvalidFlag

CLUSTER, SERVICES, MASK = "cluster-cidr", "service-cluster-ip-range", "node-cidr-mask-size"
DEFAULT_MASKS = {4: 24, 6: 64}
MAX_IPV6_BITS = 16
"""An IPv6 cluster CIDR can be divided into at most 2**16 subnets."""

_log = logging.getLogger(__name__)


def parse_ranges(settings: Mapping[str, Any]) -> tuple[dict[Network, int], list[Network]]:
    """Validate the flags in upstream's order.

    Returns:
        The prefix length of a node's share of each cluster CIDR, and the ranges for Services.

    Raises:
        InvalidFlag: A range or a mask size is invalid, or they do not fit together.
    """
    allocator = settings.get("cidr-allocator-type", "RangeAllocator")
    if allocator != "RangeAllocator":
        raise InvalidFlag(f"invalid CIDR allocator type: {allocator}", "cidr-allocator-type")
    networks = _cluster_cidrs(settings.get(CLUSTER, ""))
    services = _service_cidrs(settings.get(SERVICES, ""))
    clusters = dict(zip(networks, _mask_sizes(settings, networks), strict=True))
    for network, mask in clusters.items():
        if network.prefixlen > mask:
            text = "Controller: Invalid --cluster-cidr, mask size of cluster CIDR must be less than"
            raise InvalidFlag(f"{text} or equal to --{MASK} configured for CIDR family", CLUSTER)
        if mask > network.max_prefixlen:
            flag = MASK if settings.get(MASK) else f"{MASK}-ipv{network.version}"
            most = network.max_prefixlen
            raise InvalidFlag(f"the mask size for {network} must be at most {most}", flag)
        if network.version == 6 and mask - network.prefixlen > MAX_IPV6_BITS:
            raise InvalidFlag("New CIDR set failed; the node CIDR size is too big", CLUSTER)
    return clusters, services


def _cluster_cidrs(text: str) -> list[Network]:
    networks: list[Network] = []
    for i, part in enumerate(text.strip().split(",")):
        try:
            networks.append(parse_network(part))
        except ValueError as error:
            raise InvalidFlag(f"invalid CIDR[{i}]: <nil> ({error})", CLUSTER) from None
    count = len(networks)
    if count > 1 and len({network.version for network in networks}) == 1:
        problem = f"len of ClusterCIDRs=={count} and they are not configured as dual stack"
        raise InvalidFlag(f"{problem} (at least one from each IPFamily", CLUSTER)
    if count > 2:
        raise InvalidFlag(f"length of clusterCIDRs is:{count} more than max allowed of 2", CLUSTER)
    return networks


def _service_cidrs(text: str) -> list[Network]:
    networks: list[Network] = []
    for part in filter(str.strip, text.split(",")):
        try:
            networks.append(parse_network(part))
        except ValueError as error:  # upstream starts anyway
            _log.warning("--%s: %s; nodes may get addresses of Services", SERVICES, error)
    if len(networks) > len({network.version for network in networks}):
        problem = "serviceCIDR and secondaryServiceCIDR are not dualstack"
        raise InvalidFlag(f"{problem} (from different IPfamiles)", SERVICES)
    return networks


def _mask_sizes(settings: Mapping[str, Any], networks: list[Network]) -> list[int]:
    common = settings.get(MASK, 0)
    given = {version: settings.get(f"{MASK}-ipv{version}", 0) for version in DEFAULT_MASKS}
    versions = [network.version for network in networks]
    if common and len(networks) > 1:
        raise InvalidFlag(f"usage of --{MASK} is not allowed with dual-stack clusters", MASK)
    if common and any(given.values()):
        problem = f"usage of --{MASK}-ipv4 and --{MASK}-ipv6 is not allowed if --{MASK} is set"
        remedy = "For dual-stack clusters please unset it and use IPFamily specific flags"
        raise InvalidFlag(f"{problem}. {remedy}", MASK)
    for version, mask in given.items():
        if mask and version not in versions:
            flag, cluster = f"{MASK}-ipv{version}", f"a single-stack IPv{versions[0]} cluster"
            raise InvalidFlag(f"usage of --{flag} is not allowed for {cluster}", flag)
    return [common or given[version] or DEFAULT_MASKS[version] for version in versions]
