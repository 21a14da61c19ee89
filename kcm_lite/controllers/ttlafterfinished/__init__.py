"""The TTL-after-finished controller deletes finished Jobs after ``ttlSecondsAfterFinished``.

The implementation is in the ``sync`` module.
"""

from kcm_lite._moved import names_of

__getattr__ = names_of(__name__)
