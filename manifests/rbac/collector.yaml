# The permissions of the collector (allod-agent gc, the Deployment). The collector watches blocks,
# pods and nodes, releases leaked addresses, writes the status of the pools, and gives addresses to Services.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: allod-gc
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: allod-gc
rules:
- apiGroups: [ipam.allod.io]
  resources: [ippools]
  verbs: [get, list, watch, patch]                    # patch: the finalizer
- apiGroups: [ipam.allod.io]
  resources: [ippools/status]
  verbs: [patch]
- apiGroups: [ipam.allod.io]
  resources: [ipamconfigurations]
  verbs: [list, watch]
- apiGroups: [ipam.allod.io]
  resources: [ipreservations]
  verbs: [list, watch, create, update, delete]        # it reserves the addresses of nodes and Services
- apiGroups: [ipam.allod.io]
  resources: [tunnelendpoints]
  verbs: [get, list, watch, patch, delete]            # patch, delete: the endpoints of dead and deleted nodes
- apiGroups: [ipam.allod.io]
  resources: [ipamblocks, addressspaceblocks]
  verbs: [get, list, watch, create, update, delete]   # create: for Services
- apiGroups: [ipam.allod.io]
  resources: [blockaffinities, addressspaceaffinities]
  verbs: [get, list, watch, create, update, delete]   # create: for Services, and for a block that lost its affinity in a crash
- apiGroups: [ipam.allod.io]
  resources: [ipamhandles, addressspacehandles]
  verbs: [get, list, watch, create, update, delete]   # create: for Services, and for a VM whose IPAMHandle was deleted
- apiGroups: [ipam.allod.io]
  resources: [nodereports]
  verbs: [list, watch]                                # the stuck pods, and whether NetworkPolicies are enforced
- apiGroups: [kubevirt.io]
  resources: [virtualmachines, virtualmachineinstances]
  verbs: [get, list, watch]                           # used only while a VM has an address
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list, watch]                           # used only while a StatefulSet keeps an address
- apiGroups: [k8s.cni.cncf.io]
  resources: [ipamclaims]
  verbs: [get, list, watch]                           # the same for claims
- apiGroups: [k8s.cni.cncf.io]
  resources: [ipamclaims/status]
  verbs: [update]
- apiGroups: [""]
  resources: [pods, nodes]
  verbs: [get, list, watch]
- apiGroups: [""]
  resources: [services, namespaces]
  verbs: [list, watch]                                # namespaces: for the namespaceSelector of a pool for Services
- apiGroups: [""]
  resources: [services/status]
  verbs: [patch]
- apiGroups: [networking.k8s.io]
  resources: [servicecidrs]
  verbs: [list, watch]                                # to find a pool with addresses of Services
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: [list, watch]                                # metadata only, to warn if nothing enforces them
# Events about pools are in the namespace "default", because pools have no namespace. Events about a
# Service or a NetworkPolicy are in its namespace.
- apiGroups: [""]
  resources: [events]
  verbs: [create, patch]
- apiGroups: [""]
  resources: [nodes/status]
  verbs: [patch]                                      # to clear a stale condition NetworkUnavailable
- apiGroups: [resource.k8s.io]
  resources: [resourceclaims]
  verbs: [list]                                       # to restore lost records; used only while a pod has a claim
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get]                                        # to confirm that the namespace of an unreadable owner is gone
- apiGroups: [k8s.cni.cncf.io]
  resources: [network-attachment-definitions]
  verbs: [get]                                        # used only while a pod reports an address that is not recorded for it
# A new rule goes here, at the end, because kustomize patches name a rule by its position.
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: allod-gc
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: allod-gc
subjects:
- kind: ServiceAccount
  name: allod-gc
  namespace: kube-system
---
# The permission for the Lease, with which only one replica works at a time. The rules are in a ClusterRole, bound
# in one namespace. In a Role, namePrefix would rename the Lease, because the service account has the same name
# (../renames.yaml).
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: allod-gc-lease
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [create]                                     # create cannot be restricted to a name
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [allod-gc]
  verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: allod-gc-lease
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: allod-gc-lease
subjects:
- kind: ServiceAccount
  name: allod-gc
  namespace: kube-system
