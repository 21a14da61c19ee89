# The documented API of this package.
# isort: skip_file

from kcm_lite import mini as mini
from kcm_lite.api.kinds.notices import SimulationWarning as SimulationWarning
from kcm_lite.api.meta import replace as replace
from kcm_lite.apiserver.server import APIServer as APIServer
from kcm_lite.apiserver.transport import InMemoryTransport as InMemoryTransport
from kcm_lite.client.clientset import Client as Client
from kcm_lite.client.events import EventRecorder as EventRecorder
from kcm_lite.client.informer import SharedInformerFactory as SharedInformerFactory
from kcm_lite.client.leaderelection import LeaderCallbacks as LeaderCallbacks
from kcm_lite.client.leaderelection import LeaderElectionConfig as LeaderElectionConfig
from kcm_lite.client.leaderelection import new_leader_elector as new_leader_elector
from kcm_lite.client.resourcelock import LeaseLock as LeaseLock
from kcm_lite.client.workqueue import DelayingQueue as DelayingQueue
from kcm_lite.client.workqueue import RateLimitingQueue as RateLimitingQueue
from kcm_lite.client.workqueue import ShutDown as ShutDown
from kcm_lite.client.workqueue import WorkQueue as WorkQueue
from kcm_lite.clock import RealClock as RealClock
from kcm_lite.clock import VirtualClock as VirtualClock
from kcm_lite.reconcile.expectations import ControllerExpectations as ControllerExpectations
from kcm_lite.reconcile.expectations import (
    UIDTrackingControllerExpectations as UIDTrackingControllerExpectations,
)
from kcm_lite.reconcile.worker import start_workers as start_workers
from kcm_lite.sim.cluster import Cluster as Cluster
from kcm_lite.sim.limits.error import LimitError as LimitError
from kcm_lite.sim.manifests.workloads import workload as workload
from kcm_lite.sim.sandbox import Sandbox as Sandbox
from kcm_lite.sim.scenario.run import run_scenario as run_scenario
from kcm_lite.sim.waiting.wait import WaitError as WaitError
from kcm_lite.trace import Trace as Trace
from kcm_lite.viz.workloads.api import plot as plot
from kcm_lite.viz.workloads.api import to_pandas as to_pandas

__version__: str
