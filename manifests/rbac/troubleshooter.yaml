# The additional permissions for ping, who-has --at and bugreport, in the namespace of the agents. Nobody has this role
# until you bind it, next to allod-viewer or allod-operator:
# kubectl -n kube-system create rolebinding allod-troubleshooters --role=allod-troubleshooter --group=GROUP
# RBAC cannot limit it to Allod's pods. Whoever has it can run any program in every pod of the namespace, so bind it
# only to people who may be root on the nodes.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: allod-troubleshooter
  namespace: kube-system
rules:
- apiGroups: [""]
  resources: [pods/exec]
  verbs: [get, create]                                # exec over WebSocket needs both
- apiGroups: [""]
  resources: [pods/log]
  verbs: [get]                                        # bugreport
- apiGroups: [""]
  resources: [configmaps]
  verbs: [get]                                        # bugreport: the settings of agents and collector
- apiGroups: [apps]
  resources: [daemonsets, deployments]
  verbs: [list]                                       # bugreport
