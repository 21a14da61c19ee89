"""The setup and measurements that the exercises of several chapters share."""

import random
from collections.abc import Sequence

from kcm_lite.manager.config import complete, new_config
from kcm_lite.manager.flags import flags_of, parse
from kcm_lite.manager.groups import KubeControllerManagerOptions
from kcm_lite.manager.options import new_options
from kcm_lite.manager.start import ManagerContext, new_context
from kcm_lite.sim.cluster import Cluster
from kcm_lite.trace import ApiWrite


def parse_options(args: Sequence[str]) -> KubeControllerManagerOptions:
    options = new_options()
    parse(flags_of(options), args)
    return options


def manager_context(cluster: Cluster, options: KubeControllerManagerOptions) -> ManagerContext:
    options.secure_serving.bind_port = 0  # the browser cannot generate a certificate
    config = complete(new_config(options))
    return new_context(
        config, cluster.transport, cluster.clock, rng=random.Random(0), trace=cluster.trace
    )


def pods_created(cluster: Cluster, since: float = 0.0) -> list[tuple[float, int]]:
    """Return the cumulative number of pods created, with times relative to ``since``."""
    writes = cluster.trace.of(ApiWrite, verb="create", resource="pods", subresource="")
    times = [write.t - since for write in writes if write.t >= since]
    return [(t, count) for count, t in enumerate([0.0, *times])]
