apiVersion: v1
kind: Namespace
metadata: {name: fleet-system}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: fleet-controller, namespace: fleet-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: fleet-controller}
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
metadata: {name: fleet-controller, namespace: fleet-system}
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
metadata: {name: fleet-controller}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: fleet-controller
subjects:
- {kind: ServiceAccount, name: fleet-controller, namespace: fleet-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: fleet-controller, namespace: fleet-system}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: fleet-controller
subjects:
- {kind: ServiceAccount, name: fleet-controller, namespace: fleet-system}
