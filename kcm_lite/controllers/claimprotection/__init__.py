"""The PVC protection controller delays a PersistentVolumeClaim's deletion while a pod uses it.

- `sync`: the reconcile logic and event handlers. Start here.
- `wiring`: controller registration.

See: upstream ``pkg/controller/volume/pvcprotection``.
"""
