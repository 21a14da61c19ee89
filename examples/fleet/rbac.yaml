apiVersion: v1
kind: Namespace
metadata: {name: kcm-lite-fleet}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: fleet-controller, namespace: kcm-lite-fleet}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: kcm-lite-fleet}
rules:
# The informer lists and watches. Changing a finalizer updates the Fleet.
- apiGroups: [example.com]
  resources: [fleets]
  verbs: [list, watch, update]
- apiGroups: [example.com]
  resources: [fleets/status]
  verbs: [update]
# For blockOwnerDeletion in the pods' owner references, if the cluster enables
# the OwnerReferencesPermissionEnforcement admission plugin.
- apiGroups: [example.com]
  resources: [fleets/finalizers]
  verbs: [update]
- apiGroups: [""]
  resources: [pods]
  verbs: [list, watch, create, delete]
# The event recorder patches the count of a repeated event.
- apiGroups: [""]
  resources: [events]
  verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: kcm-lite-fleet, namespace: kcm-lite-fleet}
rules:
# The service directory.
- apiGroups: [""]
  resources: [configmaps]
  verbs: [get, create, update]
# Leader election.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, create, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: kcm-lite-fleet}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: kcm-lite-fleet
subjects:
- {kind: ServiceAccount, name: fleet-controller, namespace: kcm-lite-fleet}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: kcm-lite-fleet, namespace: kcm-lite-fleet}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: kcm-lite-fleet
subjects:
- {kind: ServiceAccount, name: fleet-controller, namespace: kcm-lite-fleet}
