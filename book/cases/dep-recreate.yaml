id: case-dep-recreate
title: Recreate waits for old pods only when the template changes
controller: deployment
reference: https://github.com/kubernetes/kubernetes/issues/27362, https://github.com/kubernetes/kubernetes/issues/58814
lesson: >-
  With the Recreate strategy, pods for a new template are not created until all old pods have
  terminated, which can take the whole grace period. This guarantee applies only between revisions.
  If you delete a pod, the ReplicaSet replaces it immediately, so the replacement can run while the
  deleted pod is still terminating.
kubelet: {startAfter: 0, readyAfter: 1, terminationGrace: 30}
objects:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web}
  spec:
    replicas: 3
    strategy: {type: Recreate}
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec: {containers: [{name: c, image: 'app:1'}]}
actions:
- {at: 100, do: setImage, kind: Deployment, name: web, image: 'app:2'}
- {at: 300, do: deletePod, pick: oldest}
until: 360
expect:
- {always: [100.1, 130], pods: {deleting: false}, count: 0}
- {within: [130, 131], pods: {deleting: false}, count: 3}
- {always: [132, 299], object: Deployment/web, verdict: complete}
- {within: [300, 301], pods: {deleting: false}, count: 3}
- {at: 310, pods: {}, count: 4}  # Three active pods and one terminating pod
- {pods: {}, count: 3}
