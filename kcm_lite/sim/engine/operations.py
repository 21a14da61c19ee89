"""The state of the actions that continue while the clock advances."""

import math
from dataclasses import dataclass


@dataclass
class Operations:
    """What Helm and the node upgrade are doing in one cluster.

    Attributes:
        helm_is_running: Whether Helm is installing or upgrading a release.
        is_upgrading_nodes: Whether a node upgrade is in progress.
        node_due: The latest time at which the node that is being upgraded is back in service.
    """

    helm_is_running: bool = False
    is_upgrading_nodes: bool = False
    node_due: float = -math.inf
