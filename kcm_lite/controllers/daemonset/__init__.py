"""The DaemonSet controller runs one pod on every eligible node.

Start reading at the `sync` module.

- `types`: the controller's state and feature gates.
- `handlers`: event handlers for DaemonSets, revisions, pods and nodes.
- `placement`: node eligibility, using the scheduler's rules.
- `sync`: reconciles one DaemonSet.
- `manage`: creates missing pods and deletes excess or failed ones.
- `rolling`: rolling updates.
- `history`: the ControllerRevisions of the pod template.
- `status`: status updates.
- `backoff`: the delay before a failed pod is replaced.

See: upstream ``pkg/controller/daemon``.
"""
