"""An in-process cluster: API server, controllers, scheduler and kubelets in virtual time.

Start with `kcm_lite.sim.cluster`. From lowest to highest, the public layers are ``input``,
``report``, ``nodes``, ``faults``, the cluster itself, ``scenario`` and ``checks``, and ``manager``.
"""

from kcm_lite.util.exports import lazy_exports

__all__, __getattr__, __dir__ = lazy_exports(__name__)
