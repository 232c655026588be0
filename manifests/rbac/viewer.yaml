# The permissions for the commands that only read: status, show, map, who-has, explain and check. The role cannot
# change anything, read Secrets or logs, or exec into a pod. Nobody has it until you bind it:
# kubectl create clusterrolebinding allod-viewers --clusterrole=allod-viewer --group=GROUP
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: allod-viewer
rules:
- apiGroups: [ipam.allod.io]
  resources: [ippools, ipreservations, ipamconfigurations, blockaffinities, ipamhandles, tunnelendpoints]
  verbs: [list]
- apiGroups: [ipam.allod.io]
  resources: [addressspaceaffinities, addressspacehandles]
  verbs: [list]
- apiGroups: [ipam.allod.io]
  resources: [ipamblocks, addressspaceblocks]
  verbs: [get, list]
# To find the owner of an address. Without these permissions the commands report that the owner is unknown.
- apiGroups: [""]
  resources: [pods, nodes]
  verbs: [get, list]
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
