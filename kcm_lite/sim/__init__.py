"""An in-process cluster: API server, controllers, scheduler and kubelets in virtual time.

Start with `kcm_lite.sim.cluster`. From lowest to highest, the layers are ``input``, ``report``,
``nodes``, ``faults``, the cluster itself, ``scenario``, ``checks`` and ``manager``, and
``command``.
"""

from kcm_lite._exports import lazy_exports

__all__, __getattr__, __dir__ = lazy_exports(__name__)
