"""Resume a dump, which is the output of ``kubectl get -o yaml`` on a real cluster.

1. `pods` infers what the dump lacks: its nodes and, for ``simulate``, how its pods fail.
2. ``manifests/exported.py`` removes what belongs to the other cluster, such as UIDs and finished
   pods. Before that, `jobs` marks the failed pods that a Job's backoff needs.
3. `restore` stores the objects with the state that a create request drops, and `webhooks` tells it
   which pods are current although they differ from their template.
4. `comparison` compares the result with the dump's status, and `pendingpods` finds the pods that
   may only be waiting.

``simulate`` always resumes a dump, and ``whatif/findings/resumed.py`` judges the differences.
``premises.py``, beside it, says what a verdict assumes. For ``Cluster.apply``, `dumps` decides
whether it resumes, and fits the dump to the cluster's own nodes and objects.

``tests/package/sim/snapshots/test_round_trips.py`` exports seeded runs, and loads them again.
Unless a dump looks healthy, it must reach the outcome of its original run, or get a note.
"""
