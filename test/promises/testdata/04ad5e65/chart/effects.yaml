agent.affinity:
  changes:
  - DaemonSet/allod-agent .spec.template.spec.affinity.nodeAffinity.probe is "a"
  values:
    agent:
      affinity:
        nodeAffinity:
          probe: a
agent.cniBinDir:
  changes:
  - ConfigMap/allod .data.ALLOD_CNI_BIN_DIR is "/probe/bin"
  - ConfigMap/allod is added
  - DaemonSet/allod-agent .spec.template.metadata.annotations.checksum/settings is
    "a checksum"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].volumeMounts[cni-bin].mountPath
    is "/probe/bin"
  - DaemonSet/allod-agent .spec.template.spec.initContainers[install].volumeMounts[cni-bin].mountPath
    is "/probe/bin"
  - DaemonSet/allod-agent .spec.template.spec.volumes[cni-bin].hostPath.path is "/probe/bin"
  values:
    agent:
      cniBinDir: /probe/bin
agent.cniConfDir:
  changes:
  - ConfigMap/allod .data.ALLOD_CNI_CONF_DIR is "/probe/net.d"
  - ConfigMap/allod is added
  - DaemonSet/allod-agent .spec.template.metadata.annotations.checksum/settings is
    "a checksum"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[ALLOD_DIRECT_KUBECONFIG].value
    is "/probe/net.d/allod.d/kubeconfig"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].volumeMounts[cni-conf].mountPath
    is "/probe/net.d"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].volumeMounts[cni-conf].mountPath
    is "/probe/net.d/allod.d"
  - DaemonSet/allod-agent .spec.template.spec.initContainers[install].volumeMounts[cni-conf].mountPath
    is "/probe/net.d"
  - DaemonSet/allod-agent .spec.template.spec.volumes[cni-conf].hostPath.path is "/probe/net.d"
  values:
    agent:
      cniConfDir: /probe/net.d
agent.dranet.enabled:
  changes:
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[ALLOD_DRANET_SOCKET].name
    is "ALLOD_DRANET_SOCKET"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[ALLOD_DRANET_SOCKET].value
    is "/var/run/dranet/webhook.sock"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].volumeMounts[dranet].mountPath
    is "/var/run/dranet"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].volumeMounts[dranet].name
    is "dranet"
  - DaemonSet/allod-agent .spec.template.spec.volumes[dranet].hostPath.path is "/var/run/dranet"
  - DaemonSet/allod-agent .spec.template.spec.volumes[dranet].hostPath.type is "DirectoryOrCreate"
  - DaemonSet/allod-agent .spec.template.spec.volumes[dranet].name is "dranet"
  values:
    agent:
      dranet:
        enabled: true
agent.extraVolumeMounts:
  changes:
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].volumeMounts[probe].mountPath
    is "/probe"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].volumeMounts[probe].name
    is "probe"
  values:
    agent:
      extraVolumeMounts:
      - mountPath: /probe
        name: probe
agent.extraVolumes:
  changes:
  - DaemonSet/allod-agent .spec.template.spec.volumes[probe].hostPath.path is "/probe"
  - DaemonSet/allod-agent .spec.template.spec.volumes[probe].name is "probe"
  values:
    agent:
      extraVolumes:
      - hostPath:
          path: /probe
        name: probe
agent.installResources:
  changes:
  - DaemonSet/allod-agent .spec.template.spec.initContainers[install].resources.limits.memory
    is "7Gi"
  - DaemonSet/allod-agent .spec.template.spec.initContainers[install].resources.requests.cpu
    is 7
  values:
    agent:
      installResources:
        limits:
          memory: 7Gi
        requests:
          cpu: 7
agent.networkConfig:
  changes:
  - 'ConfigMap/allod .data.network.conflist is "{\"name\": \"probe\"}"'
  - ConfigMap/allod is added
  - DaemonSet/allod-agent .spec.template.metadata.annotations.checksum/settings is
    "a checksum"
  values:
    agent:
      networkConfig: '{"name": "probe"}'
agent.nodeSelector:
  changes:
  - DaemonSet/allod-agent .spec.template.spec.nodeSelector.probe is "a"
  values:
    agent:
      nodeSelector:
        probe: a
agent.podAnnotations:
  changes:
  - DaemonSet/allod-agent .spec.template.metadata.annotations.probe is "a"
  values:
    agent:
      podAnnotations:
        probe: a
agent.podLabels:
  changes:
  - DaemonSet/allod-agent .spec.template.metadata.labels.probe is "a"
  values:
    agent:
      podLabels:
        probe: a
agent.priorityClassName:
  changes:
  - DaemonSet/allod-agent .spec.template.spec.priorityClassName is "probe"
  values:
    agent:
      priorityClassName: probe
agent.resources:
  changes:
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].resources.limits.memory
    is "7Gi"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].resources.requests.cpu
    is 7
  values:
    agent:
      resources:
        limits:
          memory: 7Gi
        requests:
          cpu: 7
agent.settings:
  changes:
  - ConfigMap/allod .data.PROBE_BOOL is "true"
  - ConfigMap/allod .data.PROBE_NUMBER is "1000000"
  - ConfigMap/allod .data.PROBE_TEXT is "a"
  - ConfigMap/allod is added
  - DaemonSet/allod-agent .spec.template.metadata.annotations.checksum/settings is
    "a checksum"
  values:
    agent:
      settings:
        PROBE_BOOL: true
        PROBE_NUMBER: 1000000
        PROBE_TEXT: a
agent.tolerations:
  changes:
  - DaemonSet/allod-agent .spec.template.spec.tolerations[0].effect is "NoExecute"
  - DaemonSet/allod-agent .spec.template.spec.tolerations[0].key is "probe"
  - DaemonSet/allod-agent .spec.template.spec.tolerations[0].operator is "Equal"
  - DaemonSet/allod-agent .spec.template.spec.tolerations[0].tolerationSeconds is
    7
  - DaemonSet/allod-agent .spec.template.spec.tolerations[0].value is "a"
  - DaemonSet/allod-agent .spec.template.spec.tolerations[1].key is "b"
  values:
    agent:
      tolerations:
      - effect: NoExecute
        key: probe
        operator: Equal
        tolerationSeconds: 7
        value: a
      - key: b
agent.updateStrategy:
  changes:
  - DaemonSet/allod-agent .spec.updateStrategy.type is "OnDelete"
  values:
    agent:
      updateStrategy:
        type: OnDelete
apiServer:
  changes:
  - ConfigMap/allod .data.KUBERNETES_SERVICE_HOST is "probe"
  - ConfigMap/allod is added
  - ConfigMap/allod-collector .data.KUBERNETES_SERVICE_HOST is "probe"
  - ConfigMap/allod-collector is added
  - DaemonSet/allod-agent .spec.template.metadata.annotations.checksum/settings is
    "a checksum"
  - Deployment/allod-gc .spec.template.metadata.annotations.checksum/settings is "a
    checksum"
  values:
    apiServer:
      host: probe
      port: 7
collector.affinity:
  changes:
  - Deployment/allod-gc .spec.template.spec.affinity.nodeAffinity.probe is "a"
  values:
    collector:
      affinity:
        nodeAffinity:
          probe: a
collector.nodeSelector:
  changes:
  - Deployment/allod-gc .spec.template.spec.nodeSelector.probe is "a"
  values:
    collector:
      nodeSelector:
        probe: a
collector.podAnnotations:
  changes:
  - Deployment/allod-gc .spec.template.metadata.annotations.probe is "a"
  values:
    collector:
      podAnnotations:
        probe: a
collector.podLabels:
  changes:
  - Deployment/allod-gc .spec.template.metadata.labels.probe is "a"
  values:
    collector:
      podLabels:
        probe: a
collector.priorityClassName:
  changes:
  - Deployment/allod-gc .spec.template.spec.priorityClassName is "probe"
  values:
    collector:
      priorityClassName: probe
collector.replicas:
  changes:
  - Deployment/allod-gc .spec.replicas is 7
  values:
    collector:
      replicas: 7
collector.resources:
  changes:
  - Deployment/allod-gc .spec.template.spec.containers[gc].resources.limits.memory
    is "7Gi"
  - Deployment/allod-gc .spec.template.spec.containers[gc].resources.requests.cpu
    is 7
  values:
    collector:
      resources:
        limits:
          memory: 7Gi
        requests:
          cpu: 7
collector.settings:
  changes:
  - ConfigMap/allod-collector .data.PROBE_BOOL is "true"
  - ConfigMap/allod-collector .data.PROBE_NUMBER is "1000000"
  - ConfigMap/allod-collector .data.PROBE_TEXT is "a"
  - ConfigMap/allod-collector is added
  - Deployment/allod-gc .spec.template.metadata.annotations.checksum/settings is "a
    checksum"
  values:
    collector:
      settings:
        PROBE_BOOL: true
        PROBE_NUMBER: 1000000
        PROBE_TEXT: a
collector.tolerations:
  changes:
  - Deployment/allod-gc .spec.template.spec.tolerations[0].key is "probe"
  values:
    collector:
      tolerations:
      - key: probe
        operator: Exists
collector.updateStrategy:
  changes:
  - Deployment/allod-gc .spec.strategy.type is "Recreate"
  values:
    collector:
      updateStrategy:
        type: Recreate
commonLabels:
  changes:
  - ClusterRole/allod-agent .metadata.labels.probe is "a"
  - ClusterRole/allod-gc .metadata.labels.probe is "a"
  - ClusterRole/allod-gc-lease .metadata.labels.probe is "a"
  - ClusterRole/allod-node .metadata.labels.probe is "a"
  - ClusterRole/allod-operator .metadata.labels.probe is "a"
  - ClusterRole/allod-viewer .metadata.labels.probe is "a"
  - ClusterRoleBinding/allod-agent .metadata.labels.probe is "a"
  - ClusterRoleBinding/allod-gc .metadata.labels.probe is "a"
  - ClusterRoleBinding/allod-node .metadata.labels.probe is "a"
  - CustomResourceDefinition/addressspaceaffinities.ipam.allod.io .metadata.labels.probe
    is "a"
  - CustomResourceDefinition/addressspaceblocks.ipam.allod.io .metadata.labels.probe
    is "a"
  - CustomResourceDefinition/addressspacehandles.ipam.allod.io .metadata.labels.probe
    is "a"
  - CustomResourceDefinition/blockaffinities.ipam.allod.io .metadata.labels.probe
    is "a"
  - CustomResourceDefinition/ipamblocks.ipam.allod.io .metadata.labels.probe is "a"
  - CustomResourceDefinition/ipamconfigurations.ipam.allod.io .metadata.labels.probe
    is "a"
  - CustomResourceDefinition/ipamhandles.ipam.allod.io .metadata.labels.probe is "a"
  - CustomResourceDefinition/ippools.ipam.allod.io .metadata.labels.probe is "a"
  - CustomResourceDefinition/ipreservations.ipam.allod.io .metadata.labels.probe is
    "a"
  - CustomResourceDefinition/nodereports.ipam.allod.io .metadata.labels.probe is "a"
  - CustomResourceDefinition/tunnelendpoints.ipam.allod.io .metadata.labels.probe
    is "a"
  - DaemonSet/allod-agent .metadata.labels.probe is "a"
  - DaemonSet/allod-agent .spec.template.metadata.labels.probe is "a"
  - Deployment/allod-gc .metadata.labels.probe is "a"
  - Deployment/allod-gc .spec.template.metadata.labels.probe is "a"
  - Role/allod-node-token .metadata.labels.probe is "a"
  - Role/allod-troubleshooter .metadata.labels.probe is "a"
  - RoleBinding/allod-gc-lease .metadata.labels.probe is "a"
  - RoleBinding/allod-node-token .metadata.labels.probe is "a"
  - ServiceAccount/allod-agent .metadata.labels.probe is "a"
  - ServiceAccount/allod-gc .metadata.labels.probe is "a"
  - ServiceAccount/allod-node .metadata.labels.probe is "a"
  - ValidatingAdmissionPolicy/allod-fence .metadata.labels.probe is "a"
  - ValidatingAdmissionPolicy/allod-protect-blocks .metadata.labels.probe is "a"
  - ValidatingAdmissionPolicyBinding/allod-fence .metadata.labels.probe is "a"
  - ValidatingAdmissionPolicyBinding/allod-protect-blocks .metadata.labels.probe is
    "a"
  values:
    commonLabels:
      probe: a
configuration:
  changes:
  - ClusterRole/allod-pools is added
  - ClusterRoleBinding/allod-pools is added
  - ConfigMap/allod-pools is added
  - Job/allod-pools is added
  - Role/allod-pools is added
  - RoleBinding/allod-pools is added
  - ServiceAccount/allod-pools is added
  values:
    configuration:
      vxlanVNI: 7
crds.enabled:
  changes:
  - CustomResourceDefinition/addressspaceaffinities.ipam.allod.io is removed
  - CustomResourceDefinition/addressspaceblocks.ipam.allod.io is removed
  - CustomResourceDefinition/addressspacehandles.ipam.allod.io is removed
  - CustomResourceDefinition/blockaffinities.ipam.allod.io is removed
  - CustomResourceDefinition/ipamblocks.ipam.allod.io is removed
  - CustomResourceDefinition/ipamconfigurations.ipam.allod.io is removed
  - CustomResourceDefinition/ipamhandles.ipam.allod.io is removed
  - CustomResourceDefinition/ippools.ipam.allod.io is removed
  - CustomResourceDefinition/ipreservations.ipam.allod.io is removed
  - CustomResourceDefinition/nodereports.ipam.allod.io is removed
  - CustomResourceDefinition/tunnelendpoints.ipam.allod.io is removed
  values:
    crds:
      enabled: false
encryption:
  changes:
  - ClusterRole/allod-pools is added
  - ClusterRoleBinding/allod-pools is added
  - ConfigMap/allod-pools is added
  - Job/allod-pools is added
  - Role/allod-pools is added
  - RoleBinding/allod-pools is added
  - ServiceAccount/allod-pools is added
  values:
    encryption: Required
extraObjects:
  changes:
  - ConfigMap/probe .apiVersion is "v1"
  - ConfigMap/probe .kind is "ConfigMap"
  - ConfigMap/probe .metadata.name is "probe"
  - ConfigMap/probe is added
  values:
    extraObjects:
    - apiVersion: v1
      kind: ConfigMap
      metadata:
        name: probe
global.imageRegistry:
  changes:
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].image is "probe.example.com/allod:v1.2.3"
  - DaemonSet/allod-agent .spec.template.spec.initContainers[install].image is "probe.example.com/allod:v1.2.3"
  - Deployment/allod-gc .spec.template.spec.containers[gc].image is "probe.example.com/allod:v1.2.3"
  values:
    global:
      imageRegistry: probe.example.com
image.digest:
  changes:
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].image is "registry.example.com/allod:v1.2.3@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
  - DaemonSet/allod-agent .spec.template.spec.initContainers[install].image is "registry.example.com/allod:v1.2.3@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
  - Deployment/allod-gc .spec.template.spec.containers[gc].image is "registry.example.com/allod:v1.2.3@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
  values:
    image:
      digest: sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa
image.pullPolicy:
  changes:
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].imagePullPolicy is
    "Never"
  - DaemonSet/allod-agent .spec.template.spec.initContainers[install].imagePullPolicy
    is "Never"
  - Deployment/allod-gc .spec.template.spec.containers[gc].imagePullPolicy is "Never"
  values:
    image:
      pullPolicy: Never
image.repository:
  changes:
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].image is "probe.example.com:5000/allod:v1.2.3"
  - DaemonSet/allod-agent .spec.template.spec.initContainers[install].image is "probe.example.com:5000/allod:v1.2.3"
  - Deployment/allod-gc .spec.template.spec.containers[gc].image is "probe.example.com:5000/allod:v1.2.3"
  values:
    image:
      repository: probe.example.com:5000/allod
image.tag:
  changes:
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].image is "registry.example.com/allod:probe"
  - DaemonSet/allod-agent .spec.template.spec.initContainers[install].image is "registry.example.com/allod:probe"
  - Deployment/allod-gc .spec.template.spec.containers[gc].image is "registry.example.com/allod:probe"
  values:
    image:
      tag: probe
imagePullSecrets:
  changes:
  - DaemonSet/allod-agent .spec.template.spec.imagePullSecrets[probe].name is "probe"
  - Deployment/allod-gc .spec.template.spec.imagePullSecrets[probe].name is "probe"
  values:
    imagePullSecrets:
    - name: probe
logLevel:
  changes:
  - ConfigMap/allod is added
  - ConfigMap/allod-collector is added
  - DaemonSet/allod-agent .spec.template.metadata.annotations.checksum/settings is
    "a checksum"
  - Deployment/allod-gc .spec.template.metadata.annotations.checksum/settings is "a
    checksum"
  values:
    logLevel: debug
monitoring.alerts:
  changes:
  - ConfigMap/allod-dashboard is added
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[ALLOD_HTTP_ADDRESS].name
    is "ALLOD_HTTP_ADDRESS"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[ALLOD_HTTP_ADDRESS].value
    is "[$(HOST_IP)]:12464"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[HOST_IP].name
    is "HOST_IP"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[HOST_IP].valueFrom.fieldRef.fieldPath
    is "status.hostIP"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.failureThreshold
    is 6
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.httpGet.path
    is "/healthz"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.httpGet.port
    is 12464
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.periodSeconds
    is 10
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.timeoutSeconds
    is 5
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].ports[metrics].containerPort
    is 12464
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].ports[metrics].name
    is "metrics"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[ALLOD_HTTP_ADDRESS].name
    is "ALLOD_HTTP_ADDRESS"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[ALLOD_HTTP_ADDRESS].value
    is "[$(HOST_IP)]:12465"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[HOST_IP].name is "HOST_IP"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[HOST_IP].valueFrom.fieldRef.fieldPath
    is "status.hostIP"
  - Deployment/allod-gc .spec.template.spec.containers[gc].ports[metrics].containerPort
    is 12465
  - Deployment/allod-gc .spec.template.spec.containers[gc].ports[metrics].name is
    "metrics"
  - PodMonitor/allod is added
  - PrometheusRule/allod is added
  values:
    monitoring:
      alerts:
        AllodPoolExhausted: false
      enabled: true
monitoring.enabled:
  changes:
  - ConfigMap/allod-dashboard is added
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[ALLOD_HTTP_ADDRESS].name
    is "ALLOD_HTTP_ADDRESS"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[ALLOD_HTTP_ADDRESS].value
    is "[$(HOST_IP)]:12464"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[HOST_IP].name
    is "HOST_IP"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[HOST_IP].valueFrom.fieldRef.fieldPath
    is "status.hostIP"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.failureThreshold
    is 6
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.httpGet.path
    is "/healthz"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.httpGet.port
    is 12464
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.periodSeconds
    is 10
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.timeoutSeconds
    is 5
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].ports[metrics].containerPort
    is 12464
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].ports[metrics].name
    is "metrics"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[ALLOD_HTTP_ADDRESS].name
    is "ALLOD_HTTP_ADDRESS"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[ALLOD_HTTP_ADDRESS].value
    is "[$(HOST_IP)]:12465"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[HOST_IP].name is "HOST_IP"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[HOST_IP].valueFrom.fieldRef.fieldPath
    is "status.hostIP"
  - Deployment/allod-gc .spec.template.spec.containers[gc].ports[metrics].containerPort
    is 12465
  - Deployment/allod-gc .spec.template.spec.containers[gc].ports[metrics].name is
    "metrics"
  - PodMonitor/allod is added
  - PrometheusRule/allod is added
  values:
    monitoring:
      enabled: true
monitoring.interval:
  changes:
  - ConfigMap/allod-dashboard is added
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[ALLOD_HTTP_ADDRESS].name
    is "ALLOD_HTTP_ADDRESS"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[ALLOD_HTTP_ADDRESS].value
    is "[$(HOST_IP)]:12464"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[HOST_IP].name
    is "HOST_IP"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[HOST_IP].valueFrom.fieldRef.fieldPath
    is "status.hostIP"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.failureThreshold
    is 6
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.httpGet.path
    is "/healthz"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.httpGet.port
    is 12464
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.periodSeconds
    is 10
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.timeoutSeconds
    is 5
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].ports[metrics].containerPort
    is 12464
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].ports[metrics].name
    is "metrics"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[ALLOD_HTTP_ADDRESS].name
    is "ALLOD_HTTP_ADDRESS"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[ALLOD_HTTP_ADDRESS].value
    is "[$(HOST_IP)]:12465"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[HOST_IP].name is "HOST_IP"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[HOST_IP].valueFrom.fieldRef.fieldPath
    is "status.hostIP"
  - Deployment/allod-gc .spec.template.spec.containers[gc].ports[metrics].containerPort
    is 12465
  - Deployment/allod-gc .spec.template.spec.containers[gc].ports[metrics].name is
    "metrics"
  - PodMonitor/allod is added
  - PrometheusRule/allod is added
  values:
    monitoring:
      enabled: true
      interval: 7s
monitoring.kind:
  changes:
  - ConfigMap/allod-dashboard is added
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[ALLOD_HTTP_ADDRESS].name
    is "ALLOD_HTTP_ADDRESS"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[ALLOD_HTTP_ADDRESS].value
    is "[$(HOST_IP)]:12464"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[HOST_IP].name
    is "HOST_IP"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[HOST_IP].valueFrom.fieldRef.fieldPath
    is "status.hostIP"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.failureThreshold
    is 6
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.httpGet.path
    is "/healthz"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.httpGet.port
    is 12464
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.periodSeconds
    is 10
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.timeoutSeconds
    is 5
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].ports[metrics].containerPort
    is 12464
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].ports[metrics].name
    is "metrics"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[ALLOD_HTTP_ADDRESS].name
    is "ALLOD_HTTP_ADDRESS"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[ALLOD_HTTP_ADDRESS].value
    is "[$(HOST_IP)]:12465"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[HOST_IP].name is "HOST_IP"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[HOST_IP].valueFrom.fieldRef.fieldPath
    is "status.hostIP"
  - Deployment/allod-gc .spec.template.spec.containers[gc].ports[metrics].containerPort
    is 12465
  - Deployment/allod-gc .spec.template.spec.containers[gc].ports[metrics].name is
    "metrics"
  - PrometheusRule/allod is added
  - Service/allod-metrics is added
  - ServiceMonitor/allod is added
  values:
    monitoring:
      enabled: true
      kind: ServiceMonitor
monitoring.labels:
  changes:
  - ConfigMap/allod-dashboard is added
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[ALLOD_HTTP_ADDRESS].name
    is "ALLOD_HTTP_ADDRESS"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[ALLOD_HTTP_ADDRESS].value
    is "[$(HOST_IP)]:12464"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[HOST_IP].name
    is "HOST_IP"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[HOST_IP].valueFrom.fieldRef.fieldPath
    is "status.hostIP"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.failureThreshold
    is 6
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.httpGet.path
    is "/healthz"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.httpGet.port
    is 12464
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.periodSeconds
    is 10
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].livenessProbe.timeoutSeconds
    is 5
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].ports[metrics].containerPort
    is 12464
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].ports[metrics].name
    is "metrics"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[ALLOD_HTTP_ADDRESS].name
    is "ALLOD_HTTP_ADDRESS"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[ALLOD_HTTP_ADDRESS].value
    is "[$(HOST_IP)]:12465"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[HOST_IP].name is "HOST_IP"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[HOST_IP].valueFrom.fieldRef.fieldPath
    is "status.hostIP"
  - Deployment/allod-gc .spec.template.spec.containers[gc].ports[metrics].containerPort
    is 12465
  - Deployment/allod-gc .spec.template.spec.containers[gc].ports[metrics].name is
    "metrics"
  - PodMonitor/allod .metadata.labels.probe is "a"
  - PodMonitor/allod is added
  - PrometheusRule/allod .metadata.labels.probe is "a"
  - PrometheusRule/allod is added
  values:
    monitoring:
      enabled: true
      labels:
        probe: a
natExcept:
  changes:
  - ClusterRole/allod-pools is added
  - ClusterRoleBinding/allod-pools is added
  - ConfigMap/allod-pools is added
  - Job/allod-pools is added
  - Role/allod-pools is added
  - RoleBinding/allod-pools is added
  - ServiceAccount/allod-pools is added
  values:
    natExcept:
    - 10.7.0.0/16
natOutgoing:
  changes:
  - ClusterRole/allod-pools is added
  - ClusterRoleBinding/allod-pools is added
  - ConfigMap/allod-pools is added
  - Job/allod-pools is added
  - Role/allod-pools is added
  - RoleBinding/allod-pools is added
  - ServiceAccount/allod-pools is added
  values:
    natOutgoing: false
    podCIDR: 10.7.0.0/16
networkPolicy.affinity:
  changes:
  - ClusterRole/allod-network-policy is added
  - ClusterRoleBinding/allod-network-policy is added
  - DaemonSet/allod-network-policy .spec.template.spec.affinity.nodeAffinity.probe
    is "a"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.host
    is "127.0.0.1"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.path
    is "/readyz"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.port
    is 12466
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.initialDelaySeconds
    is 1
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.periodSeconds
    is 5
  - DaemonSet/allod-network-policy is added
  - Role/allod-network-policy is added
  - RoleBinding/allod-network-policy is added
  - ServiceAccount/allod-network-policy is added
  values:
    networkPolicy:
      affinity:
        nodeAffinity:
          probe: a
      enabled: true
networkPolicy.allowedSources:
  changes:
  - ClusterRole/allod-network-policy is added
  - ClusterRoleBinding/allod-network-policy is added
  - ConfigMap/allod-enforcer .data.ALLOD_ALLOWED_SOURCES is "probe=10.7.0.0/16"
  - ConfigMap/allod-enforcer is added
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.host
    is "127.0.0.1"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.path
    is "/readyz"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.port
    is 12466
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.initialDelaySeconds
    is 1
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.periodSeconds
    is 5
  - DaemonSet/allod-network-policy is added
  - Role/allod-network-policy is added
  - RoleBinding/allod-network-policy is added
  - ServiceAccount/allod-network-policy is added
  values:
    networkPolicy:
      allowedSources:
        probe:
        - 10.7.0.0/16
      enabled: true
networkPolicy.enabled:
  changes:
  - ClusterRole/allod-network-policy is added
  - ClusterRoleBinding/allod-network-policy is added
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.host
    is "127.0.0.1"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.path
    is "/readyz"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.port
    is 12466
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.initialDelaySeconds
    is 1
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.periodSeconds
    is 5
  - DaemonSet/allod-network-policy is added
  - Role/allod-network-policy is added
  - RoleBinding/allod-network-policy is added
  - ServiceAccount/allod-network-policy is added
  values:
    networkPolicy:
      enabled: true
networkPolicy.failOpen:
  changes:
  - ClusterRole/allod-network-policy is added
  - ClusterRoleBinding/allod-network-policy is added
  - ConfigMap/allod-enforcer is added
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.host
    is "127.0.0.1"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.path
    is "/readyz"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.port
    is 12466
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.initialDelaySeconds
    is 1
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.periodSeconds
    is 5
  - DaemonSet/allod-network-policy is added
  - Role/allod-network-policy is added
  - RoleBinding/allod-network-policy is added
  - ServiceAccount/allod-network-policy is added
  values:
    networkPolicy:
      enabled: true
      failOpen: false
networkPolicy.nodeSelector:
  changes:
  - ClusterRole/allod-network-policy is added
  - ClusterRoleBinding/allod-network-policy is added
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.host
    is "127.0.0.1"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.path
    is "/readyz"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.port
    is 12466
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.initialDelaySeconds
    is 1
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.periodSeconds
    is 5
  - DaemonSet/allod-network-policy .spec.template.spec.nodeSelector.probe is "a"
  - DaemonSet/allod-network-policy is added
  - Role/allod-network-policy is added
  - RoleBinding/allod-network-policy is added
  - ServiceAccount/allod-network-policy is added
  values:
    networkPolicy:
      enabled: true
      nodeSelector:
        probe: a
networkPolicy.nriDir:
  changes:
  - ClusterRole/allod-network-policy is added
  - ClusterRoleBinding/allod-network-policy is added
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.host
    is "127.0.0.1"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.path
    is "/readyz"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.port
    is 12466
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.initialDelaySeconds
    is 1
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.periodSeconds
    is 5
  - DaemonSet/allod-network-policy .spec.template.spec.volumes[nri].hostPath.path
    is "/probe/nri"
  - DaemonSet/allod-network-policy is added
  - Role/allod-network-policy is added
  - RoleBinding/allod-network-policy is added
  - ServiceAccount/allod-network-policy is added
  values:
    networkPolicy:
      enabled: true
      nriDir: /probe/nri
networkPolicy.podAnnotations:
  changes:
  - ClusterRole/allod-network-policy is added
  - ClusterRoleBinding/allod-network-policy is added
  - DaemonSet/allod-network-policy .spec.template.metadata.annotations.probe is "a"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.host
    is "127.0.0.1"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.path
    is "/readyz"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.port
    is 12466
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.initialDelaySeconds
    is 1
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.periodSeconds
    is 5
  - DaemonSet/allod-network-policy is added
  - Role/allod-network-policy is added
  - RoleBinding/allod-network-policy is added
  - ServiceAccount/allod-network-policy is added
  values:
    networkPolicy:
      enabled: true
      podAnnotations:
        probe: a
networkPolicy.podLabels:
  changes:
  - ClusterRole/allod-network-policy is added
  - ClusterRoleBinding/allod-network-policy is added
  - DaemonSet/allod-network-policy .spec.template.metadata.labels.probe is "a"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.host
    is "127.0.0.1"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.path
    is "/readyz"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.port
    is 12466
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.initialDelaySeconds
    is 1
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.periodSeconds
    is 5
  - DaemonSet/allod-network-policy is added
  - Role/allod-network-policy is added
  - RoleBinding/allod-network-policy is added
  - ServiceAccount/allod-network-policy is added
  values:
    networkPolicy:
      enabled: true
      podLabels:
        probe: a
networkPolicy.priorityClassName:
  changes:
  - ClusterRole/allod-network-policy is added
  - ClusterRoleBinding/allod-network-policy is added
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.host
    is "127.0.0.1"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.path
    is "/readyz"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.port
    is 12466
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.initialDelaySeconds
    is 1
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.periodSeconds
    is 5
  - DaemonSet/allod-network-policy .spec.template.spec.priorityClassName is "probe"
  - DaemonSet/allod-network-policy is added
  - Role/allod-network-policy is added
  - RoleBinding/allod-network-policy is added
  - ServiceAccount/allod-network-policy is added
  values:
    networkPolicy:
      enabled: true
      priorityClassName: probe
networkPolicy.resources:
  changes:
  - ClusterRole/allod-network-policy is added
  - ClusterRoleBinding/allod-network-policy is added
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.host
    is "127.0.0.1"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.path
    is "/readyz"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.port
    is 12466
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.initialDelaySeconds
    is 1
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.periodSeconds
    is 5
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].resources.limits.probe
    is 7
  - DaemonSet/allod-network-policy is added
  - Role/allod-network-policy is added
  - RoleBinding/allod-network-policy is added
  - ServiceAccount/allod-network-policy is added
  values:
    networkPolicy:
      enabled: true
      resources:
        limits:
          probe: 7
        requests:
          cpu: 7
networkPolicy.settings:
  changes:
  - ClusterRole/allod-network-policy is added
  - ClusterRoleBinding/allod-network-policy is added
  - ConfigMap/allod-enforcer .data.PROBE_BOOL is "true"
  - ConfigMap/allod-enforcer .data.PROBE_NUMBER is "1000000"
  - ConfigMap/allod-enforcer .data.PROBE_TEXT is "a"
  - ConfigMap/allod-enforcer is added
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.host
    is "127.0.0.1"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.path
    is "/readyz"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.port
    is 12466
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.initialDelaySeconds
    is 1
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.periodSeconds
    is 5
  - DaemonSet/allod-network-policy is added
  - Role/allod-network-policy is added
  - RoleBinding/allod-network-policy is added
  - ServiceAccount/allod-network-policy is added
  values:
    networkPolicy:
      enabled: true
      settings:
        PROBE_BOOL: true
        PROBE_NUMBER: 1000000
        PROBE_TEXT: a
networkPolicy.sourceFilter:
  changes:
  - ClusterRole/allod-network-policy is added
  - ClusterRoleBinding/allod-network-policy is added
  - ConfigMap/allod-enforcer is added
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.host
    is "127.0.0.1"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.path
    is "/readyz"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.port
    is 12466
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.initialDelaySeconds
    is 1
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.periodSeconds
    is 5
  - DaemonSet/allod-network-policy is added
  - Role/allod-network-policy is added
  - RoleBinding/allod-network-policy is added
  - ServiceAccount/allod-network-policy is added
  values:
    networkPolicy:
      enabled: true
      sourceFilter: false
networkPolicy.tolerations:
  changes:
  - ClusterRole/allod-network-policy is added
  - ClusterRoleBinding/allod-network-policy is added
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.host
    is "127.0.0.1"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.path
    is "/readyz"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.port
    is 12466
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.initialDelaySeconds
    is 1
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.periodSeconds
    is 5
  - DaemonSet/allod-network-policy .spec.template.spec.tolerations[0].key is "probe"
  - DaemonSet/allod-network-policy is added
  - Role/allod-network-policy is added
  - RoleBinding/allod-network-policy is added
  - ServiceAccount/allod-network-policy is added
  values:
    networkPolicy:
      enabled: true
      tolerations:
      - key: probe
        operator: Exists
networkPolicy.updateStrategy:
  changes:
  - ClusterRole/allod-network-policy is added
  - ClusterRoleBinding/allod-network-policy is added
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.host
    is "127.0.0.1"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.path
    is "/readyz"
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.httpGet.port
    is 12466
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.initialDelaySeconds
    is 1
  - DaemonSet/allod-network-policy .spec.template.spec.containers[enforcer].readinessProbe.periodSeconds
    is 5
  - DaemonSet/allod-network-policy .spec.updateStrategy.type is "probe"
  - DaemonSet/allod-network-policy is added
  - Role/allod-network-policy is added
  - RoleBinding/allod-network-policy is added
  - ServiceAccount/allod-network-policy is added
  values:
    networkPolicy:
      enabled: true
      updateStrategy:
        type: probe
podCIDR:
  changes:
  - ClusterRole/allod-pools is added
  - ClusterRoleBinding/allod-pools is added
  - ConfigMap/allod-pools is added
  - Job/allod-pools is added
  - Role/allod-pools is added
  - RoleBinding/allod-pools is added
  - ServiceAccount/allod-pools is added
  values:
    podCIDR: 10.7.0.0/16
podCIDRv6:
  changes:
  - ClusterRole/allod-pools is added
  - ClusterRoleBinding/allod-pools is added
  - ConfigMap/allod is added
  - ConfigMap/allod-pools is added
  - DaemonSet/allod-agent .spec.template.metadata.annotations.checksum/settings is
    "a checksum"
  - Job/allod-pools is added
  - Role/allod-pools is added
  - RoleBinding/allod-pools is added
  - ServiceAccount/allod-pools is added
  values:
    podCIDRv6: fd00:7::/104
podNetwork:
  changes:
  - ClusterRole/allod-agent .rules[10].resources[0] is "nodereports"
  - ClusterRole/allod-agent .rules[10].verbs[1] is "create"
  - ClusterRole/allod-agent .rules[10].verbs[2] is "update"
  - ClusterRole/allod-agent .rules[11].apiGroups[0] is "resource.k8s.io"
  - ClusterRole/allod-agent .rules[11].resources[0] is "resourceclaims"
  - ClusterRole/allod-agent .rules[11].verbs[0] is "get"
  - ClusterRole/allod-agent .rules[11].verbs[1] is "list"
  - ClusterRole/allod-agent .rules[12].apiGroups[0] is ""
  - ClusterRole/allod-agent .rules[12].resources[0] is "services"
  - ClusterRole/allod-agent .rules[12].verbs[0] is "list"
  - ClusterRole/allod-agent .rules[13].apiGroups[0] is "k8s.cni.cncf.io"
  - ClusterRole/allod-agent .rules[13].resources[0] is "network-attachment-definitions"
  - ClusterRole/allod-gc .rules[10].apiGroups[0] is "k8s.cni.cncf.io"
  - ClusterRole/allod-gc .rules[10].resources[0] is "ipamclaims"
  - ClusterRole/allod-gc .rules[11].resources[0] is "ipamclaims/status"
  - ClusterRole/allod-gc .rules[11].verbs[0] is "update"
  - ClusterRole/allod-gc .rules[12].apiGroups[0] is ""
  - ClusterRole/allod-gc .rules[12].resources[0] is "pods"
  - ClusterRole/allod-gc .rules[12].resources[1] is "nodes"
  - ClusterRole/allod-gc .rules[12].verbs[0] is "get"
  - ClusterRole/allod-gc .rules[12].verbs[1] is "list"
  - ClusterRole/allod-gc .rules[12].verbs[2] is "watch"
  - ClusterRole/allod-gc .rules[13].resources[0] is "services"
  - ClusterRole/allod-gc .rules[13].resources[1] is "namespaces"
  - ClusterRole/allod-gc .rules[13].verbs[0] is "list"
  - ClusterRole/allod-gc .rules[13].verbs[1] is "watch"
  - ClusterRole/allod-gc .rules[14].resources[0] is "services/status"
  - ClusterRole/allod-gc .rules[14].verbs[0] is "patch"
  - ClusterRole/allod-gc .rules[15].apiGroups[0] is "networking.k8s.io"
  - ClusterRole/allod-gc .rules[15].resources[0] is "servicecidrs"
  - ClusterRole/allod-gc .rules[15].verbs[0] is "list"
  - ClusterRole/allod-gc .rules[15].verbs[1] is "watch"
  - ClusterRole/allod-gc .rules[16].apiGroups[0] is ""
  - ClusterRole/allod-gc .rules[16].resources[0] is "events"
  - ClusterRole/allod-gc .rules[16].verbs[0] is "create"
  - ClusterRole/allod-gc .rules[16].verbs[1] is "patch"
  - ClusterRole/allod-gc .rules[17].apiGroups[0] is "resource.k8s.io"
  - ClusterRole/allod-gc .rules[17].resources[0] is "resourceclaims"
  - ClusterRole/allod-gc .rules[18].resources[0] is "namespaces"
  - ClusterRole/allod-gc .rules[18].verbs[0] is "get"
  - ClusterRole/allod-gc .rules[19].apiGroups[0] is "k8s.cni.cncf.io"
  - ClusterRole/allod-gc .rules[19].resources[0] is "network-attachment-definitions"
  - ClusterRole/allod-gc .rules[19].verbs[0] is "get"
  - ClusterRole/allod-gc .rules[4].resources[0] is "ipamblocks"
  - ClusterRole/allod-gc .rules[4].resources[1] is "addressspaceblocks"
  - ClusterRole/allod-gc .rules[4].verbs[3] is "create"
  - ClusterRole/allod-gc .rules[4].verbs[4] is "update"
  - ClusterRole/allod-gc .rules[4].verbs[5] is "delete"
  - ClusterRole/allod-gc .rules[5].resources[0] is "blockaffinities"
  - ClusterRole/allod-gc .rules[5].resources[1] is "addressspaceaffinities"
  - ClusterRole/allod-gc .rules[6].resources[0] is "ipamhandles"
  - ClusterRole/allod-gc .rules[6].resources[1] is "addressspacehandles"
  - ClusterRole/allod-gc .rules[7].resources[0] is "nodereports"
  - ClusterRole/allod-gc .rules[7].verbs[0] is "list"
  - ClusterRole/allod-gc .rules[7].verbs[1] is "watch"
  - ClusterRole/allod-gc .rules[8].apiGroups[0] is "kubevirt.io"
  - ClusterRole/allod-gc .rules[8].resources[0] is "virtualmachines"
  - ClusterRole/allod-gc .rules[8].resources[1] is "virtualmachineinstances"
  - ClusterRole/allod-gc .rules[8].verbs[0] is "get"
  - ClusterRole/allod-gc .rules[8].verbs[1] is "list"
  - ClusterRole/allod-gc .rules[8].verbs[2] is "watch"
  - ClusterRole/allod-gc .rules[9].apiGroups[0] is "apps"
  - ClusterRole/allod-gc .rules[9].resources[0] is "statefulsets"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[ALLOD_CONFLIST].name
    is "ALLOD_CONFLIST"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[ALLOD_CONFLIST].value
    is "none"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[ALLOD_WITHOUT_POD_NETWORK].name
    is "ALLOD_WITHOUT_POD_NETWORK"
  - DaemonSet/allod-agent .spec.template.spec.containers[agent].env[ALLOD_WITHOUT_POD_NETWORK].value
    is "true"
  - DaemonSet/allod-agent .spec.template.spec.initContainers[install].env[ALLOD_CONFLIST].name
    is "ALLOD_CONFLIST"
  - DaemonSet/allod-agent .spec.template.spec.initContainers[install].env[ALLOD_CONFLIST].value
    is "none"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[ALLOD_WITHOUT_POD_NETWORK].name
    is "ALLOD_WITHOUT_POD_NETWORK"
  - Deployment/allod-gc .spec.template.spec.containers[gc].env[ALLOD_WITHOUT_POD_NETWORK].value
    is "true"
  values:
    podNetwork: false
podPool:
  changes:
  - ClusterRole/allod-pools is added
  - ClusterRoleBinding/allod-pools is added
  - 'ConfigMap/allod-pools .data.values.yaml is "- apiVersion: ipam.allod.io/v1alpha1\n  kind:
    IPAMConfiguration\n  metadata:\n    name: default\n  spec: {}\n- apiVersion: ipam.allod.io/v1alpha1\n  kind:
    IPPool\n  metadata:\n    annotations:\n      ipam.allod.io/pod-pool: \"true\"\n    name:
    probe\n  spec:\n    cidr: 10.7.0.0/16\n    gateway: 10.7.0.1\n    ipipMode: Never\n    natOutgoing:
    true\n    vxlanMode: Always"'
  - ConfigMap/allod-pools is added
  - Job/allod-pools is added
  - Role/allod-pools is added
  - RoleBinding/allod-pools is added
  - ServiceAccount/allod-pools is added
  values:
    podCIDR: 10.7.0.0/16
    podPool: probe
podPoolv6:
  changes:
  - ClusterRole/allod-pools is added
  - ClusterRoleBinding/allod-pools is added
  - ConfigMap/allod is added
  - 'ConfigMap/allod-pools .data.values.yaml is "- apiVersion: ipam.allod.io/v1alpha1\n  kind:
    IPAMConfiguration\n  metadata:\n    name: default\n  spec: {}\n- apiVersion: ipam.allod.io/v1alpha1\n  kind:
    IPPool\n  metadata:\n    annotations:\n      ipam.allod.io/pod-pool: \"true\"\n    name:
    probe\n  spec:\n    cidr: fd00:7::/104\n    gateway: fd00:7::1\n    ipipMode:
    Never\n    natOutgoing: true\n    vxlanMode: Always"'
  - ConfigMap/allod-pools is added
  - DaemonSet/allod-agent .spec.template.metadata.annotations.checksum/settings is
    "a checksum"
  - Job/allod-pools is added
  - Role/allod-pools is added
  - RoleBinding/allod-pools is added
  - ServiceAccount/allod-pools is added
  values:
    podCIDRv6: fd00:7::/104
    podPoolv6: probe
pools:
  changes:
  - ClusterRole/allod-pools is added
  - ClusterRoleBinding/allod-pools is added
  - 'ConfigMap/allod-pools .data.values.yaml is "- apiVersion: ipam.allod.io/v1alpha1\n  kind:
    IPAMConfiguration\n  metadata:\n    name: default\n  spec: {}\n- apiVersion: ipam.allod.io/v1alpha1\n  kind:
    IPPool\n  metadata:\n    name: probe\n  spec:\n    cidr: 10.7.0.0/16"'
  - ConfigMap/allod-pools is added
  - Job/allod-pools is added
  - Role/allod-pools is added
  - RoleBinding/allod-pools is added
  - ServiceAccount/allod-pools is added
  values:
    pools:
      probe:
        cidr: 10.7.0.0/16
reservations:
  changes:
  - ClusterRole/allod-pools is added
  - ClusterRoleBinding/allod-pools is added
  - 'ConfigMap/allod-pools .data.values.yaml is "- apiVersion: ipam.allod.io/v1alpha1\n  kind:
    IPAMConfiguration\n  metadata:\n    name: default\n  spec: {}\n- apiVersion: ipam.allod.io/v1alpha1\n  kind:
    IPReservation\n  metadata:\n    name: probe\n  spec:\n    reservedCIDRs:\n    -
    10.7.0.0/28"'
  - ConfigMap/allod-pools is added
  - Job/allod-pools is added
  - Role/allod-pools is added
  - RoleBinding/allod-pools is added
  - ServiceAccount/allod-pools is added
  values:
    reservations:
      probe:
      - 10.7.0.0/28
tunnelMode:
  changes:
  - ClusterRole/allod-pools is added
  - ClusterRoleBinding/allod-pools is added
  - ConfigMap/allod-pools is added
  - Job/allod-pools is added
  - Role/allod-pools is added
  - RoleBinding/allod-pools is added
  - ServiceAccount/allod-pools is added
  values:
    podCIDR: 10.7.0.0/16
    tunnelMode: IPIP
underlay:
  changes:
  - ConfigMap/allod .data.ALLOD_UNDERLAY is "probe0"
  - ConfigMap/allod is added
  - DaemonSet/allod-agent .spec.template.metadata.annotations.checksum/settings is
    "a checksum"
  values:
    underlay:
    - probe0
vmEndpointsPolicy:
  changes:
  - MutatingAdmissionPolicy/allod-vm-endpoints is added
  - MutatingAdmissionPolicyBinding/allod-vm-endpoints is added
  values:
    vmEndpointsPolicy: true
