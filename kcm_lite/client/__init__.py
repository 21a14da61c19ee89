"""Client libraries for controllers: informers, work queues, events and leader election.

This subpackage provides everything that you need to write your own controller.
"""

from kcm_lite.util.exports import lazy_exports

__all__, __getattr__, __dir__ = lazy_exports(__name__)
