"""Turn manifests, scenario files and what-if options into a scenario. Start with `inputs`.

A dump is the output of ``kubectl get -o yaml`` on a real cluster. It passes through four steps,
whose paths are in ``sim/``:

1. ``_loader/snapshot.py`` infers what the dump lacks: its nodes and, for ``simulate``, how its pods
   fail.
2. ``_manifests/exported.py`` removes what belongs to the other cluster, such as UIDs and finished
   pods.
3. ``scenario/_setup/restore.py`` stores the objects with the state that a create request drops.
4. ``_analysis/exports.py`` compares the result with the dump's status, and reports the differences.
   For ``simulate``, ``_analysis/resumed.py`` turns those into notes, or into a failure of the check
   ``stuck``, whose limits *Simulate your manifests* states. ``_analysis/pendingpods.py`` finds the
   pods that may only be waiting, and ``_loader/unsettled.py`` the objects about which that check
   cannot tell.

``simulate`` always resumes a dump. For ``Cluster.apply``, ``_library/dumps.py`` decides whether it
does, and fits the dump to the cluster's own nodes and objects.

``tests/package/sim/test_round_trips.py`` exports seeded runs, and loads them again. Unless a dump
looks healthy, it must reach the outcome of its original run, or get a note.
"""
