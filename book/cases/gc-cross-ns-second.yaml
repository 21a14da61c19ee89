id: case-gc-cross-ns-second
title: An object with one valid owner survives an invalid owner reference
controller: garbage-collector
reference: https://github.com/kubernetes/kubernetes/pull/92743
lesson: >-
  The garbage collector keeps an object as long as at least one of its owners exists. It patches the
  object to remove references to missing owners, including owners in other namespaces, and leaves
  the valid references in place.
objects:
- apiVersion: v1
  kind: ConfigMap
  metadata: {name: owner, namespace: a}
- apiVersion: v1
  kind: ConfigMap
  metadata: {name: good, namespace: b}
- apiVersion: v1
  kind: ConfigMap
  metadata:
    name: child
    namespace: b
    ownerReferences:
    - {apiVersion: v1, kind: ConfigMap, name: owner, uid: $UID/a}
    - {apiVersion: v1, kind: ConfigMap, name: good, uid: $UID}
actions:
- {at: 20, do: delete, kind: ConfigMap, name: good, namespace: b}
until: 30
expect:
- {always: [0, 20], object: ConfigMap/b/child, exists: true}
- {at: 0, object: ConfigMap/b/child, path: 'metadata.ownerReferences[name=owner].kind', exists: true}
- within: [0, 5]
  object: ConfigMap/b/child
  path: metadata.ownerReferences[name=owner].kind
  exists: false
- {at: 19, object: ConfigMap/b/child, path: 'metadata.ownerReferences[name=good].kind', exists: true}
- {always: true, object: ConfigMap/a/owner, exists: true}
- event: {reason: OwnerRefInvalidNamespace, type: Warning, object: ConfigMap/b/child}
  count: 1
- {object: ConfigMap/b/child, exists: false}  # Its last owner was deleted at 20 s
