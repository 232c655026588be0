# The permissions of direct mode on the nodes. The kubeconfig of direct mode has a token of this
# account, bound to the Node. Direct mode reads pools, reservations and the configuration, writes
# blocks and affinities, and reads single pods, namespaces and nodes. It cannot list or watch the
# objects of Kubernetes.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: allod-node
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: allod-node
rules:
- apiGroups: [ipam.allod.io]
  resources: [ippools]
  verbs: [get, list]
- apiGroups: [ipam.allod.io]
  resources: [ipreservations]
  verbs: [list]
- apiGroups: [ipam.allod.io]
  resources: [ipamconfigurations]
  verbs: [list]
- apiGroups: [ipam.allod.io]
  resources: [ipamblocks, addressspaceblocks]
  verbs: [get, list, create, update]
- apiGroups: [ipam.allod.io]
  resources: [blockaffinities, addressspaceaffinities]
  verbs: [get, list, create, update, delete]
- apiGroups: [ipam.allod.io]
  resources: [ipamhandles, addressspacehandles]       # they list the addresses of VMs
  verbs: [get, create, update]
- apiGroups: [kubevirt.io]
  resources: [virtualmachineinstances]
  verbs: [get]
- apiGroups: [kubevirt.io]
  resources: [virtualmachines]                        # to pass the reserved IP of a deleted VM to its successor
  verbs: [get]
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
  verbs: [get]
- apiGroups: [k8s.cni.cncf.io]
  resources: [network-attachment-definitions]         # list: the previous release finds LAN pools with it, during a rolling upgrade
  verbs: [get, list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: allod-node
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: allod-node
subjects:
- kind: ServiceAccount
  name: allod-node
  namespace: kube-system
---
# The node agent creates the tokens of this account, and binds each to its node.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: allod-node-token
  namespace: kube-system
rules:
- apiGroups: [""]
  resources: [serviceaccounts/token]
  resourceNames: [allod-node]
  verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: allod-node-token
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: allod-node-token
subjects:
- kind: ServiceAccount
  name: allod-agent
  namespace: kube-system
