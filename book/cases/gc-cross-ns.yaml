id: case-gc-cross-ns
title: An owner in another namespace counts as missing
controller: garbage-collector
reference: https://github.com/kubernetes/kubernetes/issues/65200
lesson: >-
  An owner reference has no namespace field, so a namespaced owner must be in the same namespace as
  its dependent. If the owner is in another namespace, the garbage collector treats it as missing
  and deletes the dependent. Since Kubernetes 1.20, it also emits an OwnerRefInvalidNamespace event.
objects:
- apiVersion: v1
  kind: ConfigMap
  metadata: {name: owner, namespace: a}
- apiVersion: v1
  kind: ConfigMap
  metadata:
    name: child
    namespace: b
    ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: owner, uid: $UID/a}]
until: 30
expect:
- {at: 0, object: ConfigMap/b/child, exists: true}
- {within: [0, 5], object: ConfigMap/b/child, exists: false}
- {always: true, object: ConfigMap/a/owner, exists: true}
- event: {reason: OwnerRefInvalidNamespace, type: Warning, object: ConfigMap/b/child}
  count: 1
- {writes: {agent: garbage-collector-controller}, count: 1}  # The only write deletes the dependent
