"""The HorizontalPodAutoscaler (HPA) controller scales a workload to match its load.

Start with ``sync``. ``metrics`` fetches metrics, ``calculator`` converts them to a replica count,
``behavior`` limits the rate of scaling, and ``status`` updates the status.
"""
