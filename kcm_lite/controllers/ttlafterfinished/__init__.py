"""The TTL-after-finished controller deletes finished Jobs after ``ttlSecondsAfterFinished``.

The implementation is in ``sync``.
"""

from kcm_lite._moved import names_of

__getattr__ = names_of(__name__)
