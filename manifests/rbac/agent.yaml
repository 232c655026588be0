# The permissions of the node agent (the DaemonSet). The agent watches pools, reservations, the
# configuration, the affinities of all nodes, the pods of its node, and namespaces. It writes blocks
# and affinities. For the network between nodes it watches the endpoints of all nodes, and writes its own.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: allod-agent
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: allod-agent
rules:
- apiGroups: [ipam.allod.io]
  resources: [ippools]
  verbs: [get, list, watch]
- apiGroups: [ipam.allod.io]
  resources: [ipreservations, ipamconfigurations]
  verbs: [list, watch]
- apiGroups: [ipam.allod.io]
  resources: [ipamblocks, addressspaceblocks]
  verbs: [get, list, create, update]
- apiGroups: [ipam.allod.io]
  resources: [blockaffinities, addressspaceaffinities]
  verbs: [get, list, watch, create, update, delete]
- apiGroups: [ipam.allod.io]
  resources: [ipamhandles, addressspacehandles]       # they list the addresses of VMs
  verbs: [get, create, update]
- apiGroups: [kubevirt.io]
  resources: [virtualmachineinstances]
  verbs: [get, list, watch]
- apiGroups: [kubevirt.io]
  resources: [kubevirts]                              # the types of binding plugins
  verbs: [list]
- apiGroups: [k8s.cni.cncf.io]
  resources: [ipamclaims]
  verbs: [get]
- apiGroups: [k8s.cni.cncf.io]
  resources: [ipamclaims/status]
  verbs: [update]
- apiGroups: [""]
  resources: [pods, namespaces, nodes]
  verbs: [get, list, watch]
- apiGroups: [ipam.allod.io]
  resources: [tunnelendpoints]
  verbs: [get, list, watch, create, update, delete]
- apiGroups: [networking.k8s.io]
  resources: [servicecidrs]
  verbs: [list]                                       # blackhole routes leave out the addresses of Services
- apiGroups: [ipam.allod.io]
  resources: [nodereports]
  verbs: [get, create, update]
- apiGroups: [resource.k8s.io]
  resources: [resourceclaims]
  verbs: [get, list]                                  # used only with dranet-socket, to restore lost records
- apiGroups: [""]
  resources: [services]
  verbs: [list]                                       # to name the Services whose external IPs fill a pool
- apiGroups: [k8s.cni.cncf.io]
  resources: [network-attachment-definitions]         # list: the previous release finds LAN pools with it, during a rolling upgrade
  verbs: [get, list]
- apiGroups: [kubevirt.io]
  resources: [virtualmachines]                        # to pass the reserved IP of a deleted VM to its successor
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: allod-agent
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: allod-agent
subjects:
- kind: ServiceAccount
  name: allod-agent
  namespace: kube-system
