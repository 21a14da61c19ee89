"""The HorizontalPodAutoscaler (HPA) controller scales a workload to match its load.

Start reading at the ``sync`` module, which contains the reconcile logic. The ``metrics`` module
fetches metrics, ``calculator`` converts them to a replica count, ``behavior`` limits the rate of
scaling, and ``status`` updates the status.
"""
