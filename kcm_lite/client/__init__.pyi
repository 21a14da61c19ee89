# The documented API of this subpackage.
# isort: skip_file

# Clients and events
from kcm_lite.client.clientset import Client as Client
from kcm_lite.client.transport import Transport as Transport
from kcm_lite.client.events import EventRecorder as EventRecorder

# Informers
from kcm_lite.client.informer import SharedInformerFactory as SharedInformerFactory
from kcm_lite.client.informer import SharedInformer as SharedInformer
from kcm_lite.client.cache import Indexer as Indexer
from kcm_lite.client.cache import Tombstone as Tombstone
from kcm_lite.client.cache import last_state as last_state

# Work queues
from kcm_lite.client.workqueue import WorkQueue as WorkQueue
from kcm_lite.client.workqueue import DelayingQueue as DelayingQueue
from kcm_lite.client.workqueue import RateLimitingQueue as RateLimitingQueue
from kcm_lite.client.workqueue import ShutDown as ShutDown
from kcm_lite.client.ratelimit import RateLimiter as RateLimiter
from kcm_lite.client.ratelimit import BucketRateLimiter as BucketRateLimiter
from kcm_lite.client.ratelimit import (
    ItemExponentialFailureRateLimiter as ItemExponentialFailureRateLimiter,
)
from kcm_lite.client.ratelimit import MaxOfRateLimiter as MaxOfRateLimiter
from kcm_lite.client.ratelimit import (
    default_controller_rate_limiter as default_controller_rate_limiter,
)

# Leader election
from kcm_lite.client.leaderelection import LeaderCallbacks as LeaderCallbacks
from kcm_lite.client.leaderelection import LeaderElectionConfig as LeaderElectionConfig
from kcm_lite.client.leaderelection import new_leader_elector as new_leader_elector
from kcm_lite.client.resourcelock import LeaseLock as LeaseLock
