"""The pod garbage collector deletes pods that no kubelet will clean up.

The logic is in ``sync``, and the event handlers are in ``handlers``.
"""
