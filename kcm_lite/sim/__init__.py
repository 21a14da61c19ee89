"""An in-process cluster: API server, controllers, scheduler and kubelets in virtual time.

Start with `kcm_lite.sim.cluster`. A `Cluster` stands on an ``Engine``, which connects the
components. The folders between the two, such as ``waiting`` and ``diagnosis``, take an engine.
"""

from kcm_lite.util.exports import lazy_exports

__all__, __getattr__, __dir__ = lazy_exports(__name__)
