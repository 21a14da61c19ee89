"""The StatefulSet controller manages pods with stable names and storage.

Start reading at the `sync` module.

- `types`: the controller's state and feature gates.
- `sync`: handles events, claims revisions and pods, calls `replicas`, and updates the status.
- `replicas`: creates, deletes and updates pods in order.
- `identity`: a pod's ordinal, name, hostname and volumes.
- `pods`, `claims`: API writes and events for pods and PersistentVolumeClaims.
- `history`: the current and update revisions.
- `status`: status updates.

See: upstream ``pkg/controller/statefulset``.
"""
