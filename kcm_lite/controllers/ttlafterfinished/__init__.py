"""The TTL-after-finished controller deletes finished Jobs after ``ttlSecondsAfterFinished``.

The implementation is in the ``sync`` module.
"""
