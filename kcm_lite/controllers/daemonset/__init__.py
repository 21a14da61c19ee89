"""The DaemonSet controller runs one pod on every eligible node.

Start reading at the `sync` module.

- `types`: the controller's state, feature gates and backoff for failed pods.
- `handlers`: event handlers for DaemonSets, revisions, pods and nodes.
- `placement`: node eligibility, using the scheduler's rules.
- `sync`: reconciles one DaemonSet, and updates its status.
- `manage`: creates missing pods and deletes excess or failed ones.
- `rolling`: rolling updates.
- `history`: the ControllerRevisions of the pod template.

See: upstream ``pkg/controller/daemon``.
"""
