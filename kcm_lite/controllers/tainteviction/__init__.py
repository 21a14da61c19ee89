"""The taint eviction controller deletes pods that do not, or no longer, tolerate a node's taints.

The logic is in ``sync``, and ``timers`` holds the scheduled evictions.
"""
