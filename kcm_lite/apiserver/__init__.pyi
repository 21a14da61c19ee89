# The documented API of this subpackage.
# isort: skip_file

from kcm_lite.apiserver.server import APIServer as APIServer
from kcm_lite.apiserver.transport import InMemoryTransport as InMemoryTransport
from kcm_lite.apiserver.transport import Latency as Latency
