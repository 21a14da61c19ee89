"""The controller manager process: flags, options, feature gates, startup and HTTPS endpoints.

``start`` builds and runs the controllers; the simulation and the command line use it.
"""

from kcm_lite.util.exports import lazy_exports

__all__, __getattr__, __dir__ = lazy_exports(__name__)
