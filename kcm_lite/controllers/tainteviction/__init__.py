"""The taint eviction controller deletes pods that do not tolerate their node's taints.

It also deletes pods whose tolerations have expired.

The logic is in the ``sync`` module, and ``timers`` holds the scheduled evictions.
"""
