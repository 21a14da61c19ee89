"""The pod garbage collector deletes pods that no kubelet will clean up.

The logic is in the ``sync`` module, and the event handlers are in ``handlers``.
"""
