agent.cniBinDir:
  changes:
  - ConfigMap/allod .data.ALLOD_CNI_BIN_DIR is "/probe/bin"
  - ConfigMap/allod is added
  - DaemonSet/allod-agent .spec.template.metadata.annotations.checksum/settings is
    "a checksum"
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
crds.enabled:
  changes:
  - CustomResourceDefinition/blockaffinities.ipam.allod.io is removed
  - CustomResourceDefinition/ipamblocks.ipam.allod.io is removed
  - CustomResourceDefinition/ipamconfigurations.ipam.allod.io is removed
  - CustomResourceDefinition/ipamhandles.ipam.allod.io is removed
  - CustomResourceDefinition/ippools.ipam.allod.io is removed
  - CustomResourceDefinition/ipreservations.ipam.allod.io is removed
  - CustomResourceDefinition/tunnelendpoints.ipam.allod.io is removed
  values:
    crds:
      enabled: false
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
