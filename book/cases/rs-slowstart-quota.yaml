id: case-rs-slowstart-quota
title: Slow start limits failed requests when a quota is exceeded
controller: replicaset
reference: https://github.com/kubernetes/kubernetes/issues/49145
lesson: >-
  The controller creates pods in batches of 1, 2, 4 and so on, and stops after the first batch that
  has a rejected request. With 100 desired replicas and a quota of 5 pods, the first sync sends 7
  requests instead of 100. Retries use exponential backoff and send one request each. The controller
  immediately lowers its expectations for the pods that it skipped; otherwise, it would wait five
  minutes for them.
objects:
- apiVersion: v1
  kind: ResourceQuota
  metadata: {name: five}
  spec: {hard: {pods: '5'}}
- apiVersion: apps/v1
  kind: ReplicaSet
  metadata: {name: web}
  spec:
    replicas: 100
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec: {containers: [{name: c, image: 'app:1'}]}
until: 5
expect:
- at: 0.04  # The first sync sends batches of 1, 2 and 4
  writes: {resource: pods, verb: create, agent: replicaset-controller}
  count: 7
- at: 0.04
  writes: {resource: pods, verb: create, agent: replicaset-controller, code: 201}
  count: 5
- at: 0.04
  writes: {resource: pods, verb: create, agent: replicaset-controller, code: 403}
  count: 2
- {at: 0.04, syncs: {controller: replicaset-controller, name: web}, atMost: 1}
- within: 0.1  # The skipped pods do not block the retry
  writes: {resource: pods, verb: create, agent: replicaset-controller, code: 403}
  atLeast: 3
- always: [0.7, 1]  # Retries are 170, 330 and 650 ms apart
  writes: {resource: pods, verb: create, agent: replicaset-controller, since: 0.1}
  count: 3
- {always: [0.1, 5], pods: {owner: web}, count: 5}
- at: 1
  object: ReplicaSet/web
  path: status.conditions[type=ReplicaFailure].reason
  equals: FailedCreate
- {at: 1, object: ReplicaSet/web, path: status.replicas, equals: 5}
- {event: {reason: FailedCreate, object: ReplicaSet/web}, atLeast: 5}
- {object: ReplicaSet/web, verdict: failing}
