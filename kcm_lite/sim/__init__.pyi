# The documented API of this subpackage.
# isort: skip_file

# Clusters
from kcm_lite.sim.cluster import Cluster as Cluster
from kcm_lite.sim.sandbox import Sandbox as Sandbox
from kcm_lite.sim.apply import Applied as Applied
from kcm_lite.sim.input.check import BadInput as BadInput
from kcm_lite.sim.limits.error import LimitError as LimitError
from kcm_lite.sim.waiting.wait import WaitError as WaitError
from kcm_lite.api.kinds.notices import SimulationWarning as SimulationWarning
from kcm_lite.sim.kubectl import CommandError as CommandError
from kcm_lite.sim.checks.invariants import violations as violations
from kcm_lite.sim.manager.replicas import Replicas as Replicas
from kcm_lite.sim.manager.replicas import manager_config as manager_config

# Scenarios
from kcm_lite.sim.scenario.parse import Scenario as Scenario
from kcm_lite.sim.scenario.parse import parse_scenario as parse_scenario
from kcm_lite.sim.scenario.run import Run as Run
from kcm_lite.sim.scenario.run import run_scenario as run_scenario
from kcm_lite.sim.scenario.expect import Outcome as Outcome

# Faults
from kcm_lite.sim.faults.types import CallError as CallError
from kcm_lite.sim.faults.types import ClockSkew as ClockSkew
from kcm_lite.sim.faults.types import CrashManager as CrashManager
from kcm_lite.sim.faults.types import DropWatch as DropWatch
from kcm_lite.sim.faults.types import DuplicateEvents as DuplicateEvents
from kcm_lite.sim.faults.types import Latency as Latency
from kcm_lite.sim.faults.types import LoseLease as LoseLease
from kcm_lite.sim.faults.types import NodeDeath as NodeDeath
from kcm_lite.sim.faults.types import PodChaos as PodChaos
from kcm_lite.sim.faults.types import StaleCache as StaleCache
from kcm_lite.sim.faults.types import StallWatch as StallWatch
from kcm_lite.sim.faults.types import WatchLag as WatchLag
