# The permissions for the operator's commands of allod-agent, and no others. Bind this role to the operators:
# kubectl create clusterrolebinding allod-operators --clusterrole=allod-operator --group=GROUP
# For read-only access see viewer.yaml. The commands that ask a node also need troubleshooter.yaml.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: allod-operator
rules:
- apiGroups: [ipam.allod.io]
  resources: [ippools]
  verbs: [get, list, create, update, patch, delete]   # patch: the finalizer
- apiGroups: [ipam.allod.io]
  resources: [ippools/status]
  verbs: [patch]                                      # admits pools
- apiGroups: [ipam.allod.io]
  resources: [ipreservations, ipamconfigurations]
  verbs: [get, list, create, update, delete]
- apiGroups: [ipam.allod.io]
  resources: [ipamblocks, addressspaceblocks]
  verbs: [get, list, create, update, delete]          # create: addresses of running pods in a new pool; update: labels; delete: blocks of a deleted pool
- apiGroups: [ipam.allod.io]
  resources: [blockaffinities, addressspaceaffinities]
  verbs: [get, list, create, update, delete]          # affinities of a deleted pool or a renamed node
- apiGroups: [ipam.allod.io]
  resources: [ipamhandles, addressspacehandles]
  verbs: [get, list, update, delete]                  # release: the handle of a VM
- apiGroups: [ipam.allod.io]
  resources: [tunnelendpoints]
  verbs: [list]                                       # show tunnels
# To find the owner of an address. Without these permissions the commands report that the owner is unknown, and
# release an address only with --force.
- apiGroups: [""]
  resources: [pods, nodes]
  verbs: [get, list]                                  # nodes: migrate rename-node checks for the same machine
- apiGroups: [""]
  resources: [services]
  verbs: [list]
- apiGroups: [kubevirt.io]
  resources: [virtualmachines, virtualmachineinstances]
  verbs: [get, list]
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list]
- apiGroups: [k8s.cni.cncf.io]
  resources: [network-attachment-definitions]
  verbs: [get, list]
- apiGroups: [k8s.cni.cncf.io]
  resources: [ipamclaims]
  verbs: [get, list]
- apiGroups: [networking.k8s.io]
  resources: [servicecidrs]
  verbs: [list]                                       # to find a pool with addresses of Services
- apiGroups: [admissionregistration.k8s.io]
  resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations]
  verbs: [list]                                       # status: can one keep pods from their IPs?
- apiGroups: [admissionregistration.k8s.io]
  resources: [mutatingadmissionpolicies, mutatingadmissionpolicybindings]
  resourceNames: [allod-vm-endpoints]
  verbs: [list]                                       # status, explain: does a VM's Service survive a migration?
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: [list]                                       # status: does any exist?
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get]                                        # annotations of a pod's namespace; the cluster's identity in a report
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [allod-gc]
  verbs: [get, list]                                  # get: is a collector running? list: finds its namespace
- apiGroups: [ipam.allod.io]
  resources: [nodereports]
  verbs: [get, list]                                  # status, explain
- apiGroups: [""]
  resources: [events]
  verbs: [list]                                       # why a pod or Service waits
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [kube-proxy]
  verbs: [get]                                        # status: kube-proxy's clusterCIDR
- apiGroups: [crd.projectcalico.org]
  resources: [ippools]
  verbs: [list]                                       # status: does a pool overlap Calico's pod CIDR?
