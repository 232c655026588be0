# The permissions of the enforcer (allod-agent network-policy). It only reads.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: allod-network-policy
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: allod-network-policy
rules:
- apiGroups: [""]
  resources: [pods, namespaces]
  verbs: [list, watch]
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: [list, watch]
- apiGroups: [ipam.allod.io]
  resources: [ipamconfigurations, nodereports]    # whether another enforcer is named, and the node's pod network
  verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: allod-network-policy
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: allod-network-policy
subjects:
- kind: ServiceAccount
  name: allod-network-policy
  namespace: kube-system
---
# An enforcer that stops reads its DaemonSet. It keeps its rules during an update, and removes them if the
# DaemonSet was deleted. The DaemonSet has the name of the service account, so namePrefix also
# changes resourceNames (../renames.yaml).
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: allod-network-policy
  namespace: kube-system
rules:
- apiGroups: [apps]
  resources: [daemonsets]
  resourceNames: [allod-network-policy]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: allod-network-policy
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: allod-network-policy
subjects:
- kind: ServiceAccount
  name: allod-network-policy
  namespace: kube-system
