"""Track which subnets of a cluster CIDR are in use. See: upstream ``nodeipam/ipam/cidrset``."""

from ipaddress import IPv4Network, IPv6Network

from kcm_lite.api.codec.addresses import parse_cidr
from kcm_lite.client.metrics import Registry, exponential_buckets

type Network = IPv4Network | IPv6Network

EXHAUSTED = (
    "CIDR allocation failed; there are no remaining CIDRs left to allocate in the accepted range"
)


def parse_network(text: str) -> Network:
    """Parse a CIDR, ignoring any host bits and leading zeros.

    Raises:
        ValueError: The text is not an address with a prefix length.
    """
    if (cidr := parse_cidr(text, sloppy=True)) is None:
        raise ValueError(f"invalid CIDR address: {text}")
    return cidr.network


class CIDRSet:
    """The subnets of one cluster CIDR, with one bit for each.

    Args:
        cluster: The range to divide.
        mask_size: The prefix length of each subnet.
        metrics: Where to report the usage.
    """

    def __init__(self, cluster: Network, mask_size: int, metrics: Registry) -> None:
        self.cluster, self.mask_size = cluster, mask_size
        self.size = 1 << (mask_size - cluster.prefixlen)
        self._host_bits = cluster.max_prefixlen - mask_size
        self._used = self._next = 0
        prefix, by, label = "node_ipam_controller_", ("clusterCIDR",), str(cluster)
        self._allocations = metrics.counter(
            f"{prefix}cidrset_cidrs_allocations_total", "Number of CIDRs allocated.", by
        ).with_labels(label)
        self._releases = metrics.counter(
            f"{prefix}cidrset_cidrs_releases_total", "Number of CIDRs released.", by
        ).with_labels(label)
        self._usage = metrics.gauge(
            f"{prefix}cidrset_usage_cidrs", "Fraction of the CIDRs that are in use.", by
        ).with_labels(label)
        self._tries = metrics.histogram(
            f"{prefix}cidrset_allocation_tries_per_request",
            "Number of used CIDRs that an allocation skipped.",
            by,
            bounds=exponential_buckets(1, 5, 5),
        ).with_labels(label)
        metrics.gauge(  # the name is misspelled upstream too
            f"{prefix}cirdset_max_cidrs", "Number of CIDRs in the range.", by
        ).with_labels(label).set(self.size)

    @property
    def full(self) -> bool:
        """Whether every subnet is in use."""
        return self._used.bit_count() == self.size

    def overlaps(self, network: Network) -> bool:
        """Return whether a network has addresses in the cluster CIDR."""
        return network.version == self.cluster.version and network.overlaps(self.cluster)

    def allocate_next(self) -> Network:
        """Take the first free subnet after the last one taken, so that released ones rest a while.

        The set must not be `full`.
        """
        index = self._next + _lowest_zero(self._used >> self._next)
        if index >= self.size:
            index = _lowest_zero(self._used)
        self._tries.observe((index - self._next) % self.size)
        self._next = (index + 1) % self.size
        self._set(self._used | 1 << index)
        address = int(self.cluster.network_address) + (index << self._host_bits)
        return type(self.cluster)((address, self.mask_size))

    def occupy(self, network: Network) -> None:
        """Mark every subnet that overlaps a network as used."""
        self._set(self._used | self._bits(network))

    def release(self, network: Network) -> None:
        """Mark every subnet that overlaps a network as free."""
        self._set(self._used & ~self._bits(network))

    def _bits(self, network: Network) -> int:
        if not self.overlaps(network):
            return 0
        base = int(self.cluster.network_address)
        first = max(int(network.network_address) - base, 0) >> self._host_bits
        last = min((int(network.broadcast_address) - base) >> self._host_bits, self.size - 1)
        return ((1 << (last - first + 1)) - 1) << first

    def _set(self, used: int) -> None:
        change = used.bit_count() - self._used.bit_count()
        (self._allocations if change > 0 else self._releases).inc(abs(change))
        self._usage.set(used.bit_count() / self.size)
        self._used = used


def _lowest_zero(bits: int) -> int:
    return (~bits & (bits + 1)).bit_length() - 1
