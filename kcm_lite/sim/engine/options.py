"""The values from which an engine is built."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from kcm_lite.apiserver.transport import Latency
from kcm_lite.controllers.context import Gates
from kcm_lite.manager.featuregates import FeatureGates
from kcm_lite.reconcile.loop import Sign
from kcm_lite.sim.nodes.load import Load
from kcm_lite.sim.nodes.profile import Profile
from kcm_lite.sim.nodes.shape import NodeShape


@dataclass(frozen=True, kw_only=True)
class EngineOptions:
    """The arguments of `kcm_lite.sim.cluster.Cluster`, checked and parsed. Times are in seconds."""

    nodes: int
    seed: int
    profile: Profile
    job_duration: float | None
    qps: float
    burst: int
    controllers: list[str]
    gates: Gates
    api: FeatureGates | None
    start: datetime
    detail: bool
    latency: Latency
    namespace: str | None
    node: NodeShape
    load: Sequence[Load]
    heartbeat: float
    settings: Mapping[str, Any]
    root_ca: bytes
    token_signer: Sign | None
