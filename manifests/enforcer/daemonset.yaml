# The enforcer on every node: `network-policy` runs kube-network-policies, and drops packets that pods send
# from addresses that are not theirs. It is idle until a NetworkPolicy exists, and beside another CNI plugin.
#
# Settings go into an optional ConfigMap "allod-enforcer" in this namespace. It does not have the name of the
# DaemonSet, because kustomize would then rename the DaemonSet in the enforcer's permissions.
#
# Add new entries at the end of lists, because operators' JSON patches name entries by index.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: allod-network-policy
  namespace: kube-system
  labels: { app.kubernetes.io/name: allod, app.kubernetes.io/component: network-policy }
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: allod, app.kubernetes.io/component: network-policy }
  updateStrategy:
    rollingUpdate: { maxSurge: 0, maxUnavailable: 10% }   # a new pod needs the old one's queue and ports
  template:
    metadata:
      labels: { app.kubernetes.io/name: allod, app.kubernetes.io/component: network-policy }
    spec:
      serviceAccountName: allod-network-policy
      priorityClassName: system-node-critical
      nodeSelector: { kubernetes.io/os: linux }
      tolerations: [{ operator: Exists }]     # a node without an enforcer ignores all policies
      hostNetwork: true
      enableServiceLinks: false
      securityContext:
        runAsUser: 0                          # only root gets the capability, and may use the NRI socket
        seccompProfile: { type: RuntimeDefault }
        seLinuxOptions: { type: spc_t }       # the socket has an SELinux label of the host
      containers:
      - name: enforcer
        image: allod
        args: [network-policy]
        envFrom:
        - configMapRef: { name: allod-enforcer, optional: true }
        - configMapRef: { name: allod-enforcer-always, optional: true }    # of ../network-policy
        env:
        - name: ALLOD_NODE_NAME
          valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
        - name: ALLOD_NAMESPACE
          valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
        # In a cluster without kube-proxy, the enforcer reaches the API server where the node agent does.
        - name: KUBERNETES_SERVICE_HOST
          valueFrom: { configMapKeyRef: { name: allod, key: KUBERNETES_SERVICE_HOST, optional: true } }
        - name: KUBERNETES_SERVICE_PORT
          valueFrom: { configMapKeyRef: { name: allod, key: KUBERNETES_SERVICE_PORT, optional: true } }
        - name: ALLOD_DAEMONSET               # namePrefix also changes this name (../renames.yaml)
          value: allod-network-policy
        readinessProbe:
          httpGet: { host: 127.0.0.1, port: 12466, path: /readyz }
          initialDelaySeconds: 1             # without the delay, every start causes a warning event
          periodSeconds: 5
        resources:
          requests: { cpu: 50m, memory: 96Mi }
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: { drop: [ALL], add: [NET_ADMIN] }    # for nftables, the packet queue and conntrack
        volumeMounts:
        - { name: nri, mountPath: /var/run/nri, readOnly: true }
      volumes:
      # The runtime announces new pods at its NRI socket, before the API server knows their addresses.
      - { name: nri, hostPath: { path: /var/run/nri, type: DirectoryOrCreate } }
