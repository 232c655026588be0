# The permissions that the collector requires, without its optional ones and the role for the Lease.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: allod-gc
rules:
- apiGroups: [ipam.allod.io]
  resources: [ippools]
  verbs: [get, list, watch, patch]
- apiGroups: [ipam.allod.io]
  resources: [ippools/status]
  verbs: [patch]
- apiGroups: [ipam.allod.io]
  resources: [ipreservations, ipamconfigurations]
  verbs: [list, watch]
- apiGroups: [ipam.allod.io]
  resources: [ipamblocks]
  verbs: [get, list, watch, update, delete]
- apiGroups: [ipam.allod.io]
  resources: [blockaffinities]
  verbs: [get, list, watch, create, update, delete]
- apiGroups: [ipam.allod.io]
  resources: [nodereports]
  verbs: [list]
- apiGroups: [""]
  resources: [pods, nodes]
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: allod-gc
  namespace: default
rules:
- apiGroups: [""]
  resources: [events]
  verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: allod-gc
  namespace: default
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: allod-gc
subjects:
- kind: ServiceAccount
  name: allod-gc
  namespace: kube-system
