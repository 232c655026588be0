# The permissions for a team that manages its own namespaces: show, who-has, explain pod and explain vm. The role reads
# Allod's own records, and nothing else. Nobody has it until you bind it, with a ClusterRoleBinding:
# kubectl create clusterrolebinding allod-tenants --clusterrole=allod-tenant --group=GROUP
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: allod-tenant
rules:
- apiGroups: [ipam.allod.io]
  resources: [ippools, ipreservations, ipamconfigurations, blockaffinities, ipamhandles, tunnelendpoints]
  verbs: [list]
- apiGroups: [ipam.allod.io]
  resources: [addressspaceaffinities, addressspacehandles]
  verbs: [list]
- apiGroups: [ipam.allod.io]
  resources: [ipamblocks, addressspaceblocks, nodereports]
  verbs: [get, list]
