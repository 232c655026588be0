# The node agent on every node: `install` installs the plugin on the host, then `node` serves its
# requests. Allod becomes a node's pod network only once a pool is made for that, as in default-pool.yaml.
#
# Settings go into an optional ConfigMap "allod" in this namespace. Its keys ALLOD_… are the
# environment of both containers. Its key network.conflist is the network configuration of all nodes.
#
# Add new entries at the end of lists, because operators' JSON patches name entries by index.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: allod-agent
  namespace: kube-system
  labels: { app.kubernetes.io/name: allod, app.kubernetes.io/component: node }
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: allod, app.kubernetes.io/component: node }
  updateStrategy:
    rollingUpdate: { maxUnavailable: 1% }    # rounded up; more starts at once can overload the API server of a large cluster
  template:
    metadata:
      labels: { app.kubernetes.io/name: allod, app.kubernetes.io/component: node }
    spec:
      serviceAccountName: allod-agent
      priorityClassName: system-node-critical
      nodeSelector: { kubernetes.io/os: linux }
      tolerations: [{ operator: Exists }]     # a node becomes ready only after the installation
      hostNetwork: true                       # the pod network needs this agent
      enableServiceLinks: false
      securityContext:
        runAsUser: 0                          # the host's files belong to root
        seccompProfile: { type: RuntimeDefault }
        seLinuxOptions: { type: spc_t }       # and have SELinux labels of the host
      initContainers:
      - name: install
        image: allod
        args: [install]
        envFrom:
        - configMapRef: { name: allod, optional: true }
        env:
        - name: ALLOD_NODE_NAME
          valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
        - name: ALLOD_DIRECT_ACCOUNT          # service account in this namespace
          value: allod-node
        - name: ALLOD_READY_FILE              # after a boot, pods wait for this file
          value: /run/allod/network-ready
        - name: ALLOD_NODE_ADDRESSES          # for the MTU of pods
          valueFrom: { fieldRef: { fieldPath: status.hostIPs } }
        resources:
          requests: { cpu: 10m, memory: 32Mi }
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          # /opt/cni/bin often belongs to another user, from the archive of the CNI plugins.
          capabilities: { drop: [ALL], add: [DAC_OVERRIDE] }
        volumeMounts:                         # at the same paths as on the host
        - { name: cni-bin, mountPath: /opt/cni/bin }
        - { name: cni-conf, mountPath: /etc/cni/net.d }
        - { name: settings, mountPath: /etc/allod, readOnly: true }
      containers:
      - name: agent
        image: allod
        args: [node]
        envFrom:
        - configMapRef: { name: allod, optional: true }
        env:
        - name: ALLOD_NODE_NAME
          valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
        - name: ALLOD_POD_UID
          valueFrom: { fieldRef: { fieldPath: metadata.uid } }
        - name: ALLOD_DIRECT_KUBECONFIG       # the agent renews the token of this kubeconfig
          value: /etc/cni/net.d/allod.d/kubeconfig
        - name: ALLOD_DIRECT_ACCOUNT          # service account in this namespace
          value: allod-node
        - name: ALLOD_READY_FILE              # the same file as above
          value: /run/allod/network-ready
        - name: ALLOD_SYSCTL_DIR              # a container's own /proc/sys is read-only
          value: /host/proc/sys/net
        readinessProbe:
          httpGet: { host: 127.0.0.1, port: 12464, path: /readyz }
          initialDelaySeconds: 1             # without the delay, every start causes a warning event
          periodSeconds: 5
        resources:
          requests: { cpu: 50m, memory: 64Mi }
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: { drop: [ALL], add: [NET_ADMIN, NET_RAW] }    # for links, routes, rules and sysctls; for the probes
        volumeMounts:
        - { name: run, mountPath: /run/allod }
        - { name: state, mountPath: /var/lib/allod }
        - { name: cni-conf, mountPath: /etc/cni/net.d/allod.d, subPath: allod.d }
        # Runtimes mount their pods' file systems here. With HostToContainer, an unmount also happens in this pod.
        - { name: containerd, mountPath: /run/containerd, readOnly: true, mountPropagation: HostToContainer }
        - { name: settings, mountPath: /etc/allod, readOnly: true }
        - { name: cni-conf, mountPath: /etc/cni/net.d }    # for the network configuration, if its pool comes after `install`
        - { name: k3s, mountPath: /run/k3s/containerd, readOnly: true, mountPropagation: HostToContainer }
        - { name: crio, mountPath: /run/crio, readOnly: true, mountPropagation: HostToContainer }
        - { name: sysctls, mountPath: /host/proc/sys/net }
        - { name: cni-bin, mountPath: /opt/cni/bin, readOnly: true }    # to report missing plugins
        # Shows whether a sandbox that the runtime has forgotten still has its network namespace.
        - { name: netns, mountPath: /var/run/netns, readOnly: true, mountPropagation: HostToContainer }
      volumes:
      - { name: run, hostPath: { path: /run/allod, type: DirectoryOrCreate } }
      - { name: state, hostPath: { path: /var/lib/allod, type: DirectoryOrCreate } }
      - { name: cni-bin, hostPath: { path: /opt/cni/bin, type: DirectoryOrCreate } }
      - { name: cni-conf, hostPath: { path: /etc/cni/net.d, type: DirectoryOrCreate } }
      # The directories with the runtimes' sockets. A mount of the socket itself would break when the runtime restarts.
      - { name: containerd, hostPath: { path: /run/containerd, type: DirectoryOrCreate } }
      - { name: settings, configMap: { name: allod, optional: true } }
      - { name: k3s, hostPath: { path: /run/k3s/containerd, type: DirectoryOrCreate } }
      - { name: crio, hostPath: { path: /run/crio, type: DirectoryOrCreate } }
      - { name: sysctls, hostPath: { path: /proc/sys/net, type: Directory } }
      - { name: netns, hostPath: { path: /run/netns, type: DirectoryOrCreate } }
