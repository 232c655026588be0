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
  - 'ConfigMap/allod-dashboard .data.allod.json is "{\n \"title\": \"Allod\",\n \"uid\":
    \"allod\",\n \"tags\": [\n  \"allod\"\n ],\n \"schemaVersion\": 39,\n \"version\":
    1,\n \"editable\": true,\n \"refresh\": \"1m\",\n \"time\": {\n  \"from\": \"now-6h\",\n  \"to\":
    \"now\"\n },\n \"templating\": {\n  \"list\": [\n   {\n    \"name\": \"datasource\",\n    \"label\":
    \"Prometheus\",\n    \"type\": \"datasource\",\n    \"query\": \"prometheus\"\n   },\n   {\n    \"name\":
    \"job\",\n    \"label\": \"Job\",\n    \"type\": \"query\",\n    \"datasource\":
    {\n     \"type\": \"prometheus\",\n     \"uid\": \"${datasource}\"\n    },\n    \"query\":
    \"label_values(ipam_build_info, job)\",\n    \"refresh\": 2,\n    \"multi\": true,\n    \"includeAll\":
    true,\n    \"current\": {\n     \"text\": [\n      \"All\"\n     ],\n     \"value\":
    [\n      \"$__all\"\n     ]\n    }\n   },\n   {\n    \"name\": \"ippool\",\n    \"label\":
    \"Pool\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\":
    \"${datasource}\"\n    },\n    \"query\": \"label_values(ipam_ippool_size{job=~\\\"$job\\\"},
    ippool)\",\n    \"refresh\": 2,\n    \"multi\": true,\n    \"includeAll\": true,\n    \"allValue\":
    \".*\",\n    \"current\": {\n     \"text\": [\n      \"All\"\n     ],\n     \"value\":
    [\n      \"$__all\"\n     ]\n    }\n   },\n   {\n    \"name\": \"node\",\n    \"label\":
    \"Node\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\":
    \"${datasource}\"\n    },\n    \"query\": \"label_values(ipam_build_info{job=~\\\"$job\\\"},
    node)\",\n    \"refresh\": 2,\n    \"multi\": true,\n    \"includeAll\": true,\n    \"allValue\":
    \".*\",\n    \"current\": {\n     \"text\": [\n      \"All\"\n     ],\n     \"value\":
    [\n      \"$__all\"\n     ]\n    }\n   }\n  ]\n },\n \"annotations\": {\n  \"list\":
    []\n },\n \"panels\": [\n  {\n   \"type\": \"row\",\n   \"title\": \"Health\",\n   \"id\":
    27,\n   \"collapsed\": false,\n   \"gridPos\": {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\":
    0,\n    \"y\": 0\n   },\n   \"panels\": []\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Agents\",\n   \"id\": 28,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    0,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"red\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"green\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"count(ipam_del_queue_length{job=~\\\"$job\\\", node=~\\\"$node\\\"})\",\n     \"legendFormat\":
    \"Agents\",\n     \"instant\": true\n    }\n   ],\n   \"description\": \"Agents
    that Prometheus scrapes. Compare this with the number of nodes.\",\n   \"options\":
    {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Unhealthy nodes\",\n   \"id\": 29,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    4,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum(max by (instance) (ipam_node_condition_failed{job=~\\\"$job\\\", node=~\\\"$node\\\"}))\",\n     \"legendFormat\":
    \"Unhealthy nodes\",\n     \"instant\": true\n    }\n   ],\n   \"description\":
    \"Nodes whose report has a failed condition. \\\"kubectl allod status\\\" gives
    the cause.\",\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Active collectors\",\n   \"id\": 30,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    8,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"red\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"green\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum(ipam_gc_leader{job=~\\\"$job\\\"})\",\n     \"legendFormat\": \"Active collectors\",\n     \"instant\":
    true\n    }\n   ],\n   \"description\": \"Exactly one collector should be the
    leader.\",\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Full pools\",\n   \"id\": 31,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    12,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum((ipam_ippool_available{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"} == bool
    0) * ipam_ippool_allocatable{job=~\\\"$job\\\"})\",\n     \"legendFormat\": \"Full
    pools\",\n     \"instant\": true\n    }\n   ],\n   \"description\": \"Active pools
    without a free IP address.\",\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\":
    [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\":
    \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\": \"Broken paths\",\n   \"id\":
    32,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\": 16,\n    \"y\": 1\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0,\n     \"noValue\":
    \"unknown\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\":
    [\n       {\n        \"color\": \"text\",\n        \"value\": null\n       },\n       {\n        \"color\":
    \"green\",\n        \"value\": 0\n       },\n       {\n        \"color\": \"red\",\n        \"value\":
    1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_peer_paths{job=~\\\"$job\\\",
    node=~\\\"$node\\\", result=~\\\"TunnelBlocked|MTUTooSmall|NoRoute\\\"})\",\n     \"legendFormat\":
    \"Broken paths\",\n     \"instant\": true\n    }\n   ],\n   \"description\": \"Probed
    paths with a blocked tunnel, an MTU that is too small, or no route.\",\n   \"options\":
    {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Failed allocations\",\n   \"id\": 33,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    20,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"ceil(sum(increase(ipam_assign_duration_seconds_count{job=~\\\"$job\\\", node=~\\\"$node\\\",
    result=~\\\"exhausted|config|unavailable\\\"}[10m])))\",\n     \"legendFormat\":
    \"Failed allocations\",\n     \"instant\": true\n    }\n   ],\n   \"description\":
    \"Requests for a pod IP address that failed in the last ten minutes.\",\n   \"options\":
    {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Failed conditions by node\",\n   \"id\": 34,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 12,\n    \"x\": 0,\n    \"y\": 5\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"topk(20, max by (node, condition)
    (ipam_node_condition_failed{job=~\\\"$job\\\", node=~\\\"$node\\\"}) > 0)\",\n     \"legendFormat\":
    \"{{node}} {{condition}}\"\n    }\n   ],\n   \"description\": \"Up to 20 failed
    conditions of NodeReports. The panel is empty while all nodes are healthy.\"\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Time until the pool is full\",\n   \"id\": 35,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 12,\n    \"x\": 12,\n    \"y\": 5\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"dtdurations\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"max by (ippool) (ipam_ippool_available{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"})
    / -(deriv((max by (ippool) (ipam_ippool_available{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"}))[6h:5m])
    < 0)\",\n     \"legendFormat\": \"{{ippool}}\"\n    }\n   ],\n   \"description\":
    \"An estimate from the last six hours. A pool whose use is not growing has no
    line.\"\n  },\n  {\n   \"type\": \"row\",\n   \"title\": \"Pools\",\n   \"id\":
    1,\n   \"collapsed\": false,\n   \"gridPos\": {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\":
    0,\n    \"y\": 13\n   },\n   \"panels\": []\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Pool usage\",\n   \"id\": 2,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\":
    0,\n    \"y\": 14\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"percentunit\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"1 - ipam_ippool_available{job=~\\\"$job\\\",
    ippool=~\\\"$ippool\\\"} / (ipam_ippool_size{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"}
    - ipam_ippool_reserved{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"})\",\n     \"legendFormat\":
    \"{{ippool}}\"\n    }\n   ],\n   \"description\": \"The share of usable IP addresses
    that are allocated or in their cooldown.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Free IP addresses\",\n   \"id\": 3,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\":
    8,\n    \"y\": 14\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"ipam_ippool_available{job=~\\\"$job\\\",
    ippool=~\\\"$ippool\\\"}\",\n     \"legendFormat\": \"{{ippool}}\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"IP addresses in cooldown\",\n   \"id\": 4,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 16,\n    \"y\": 14\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"ipam_ippool_cooling{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"}\",\n     \"legendFormat\":
    \"{{ippool}}\"\n    }\n   ],\n   \"description\": \"These addresses were released
    less than ipCooldownSeconds ago.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Allocated IP addresses, top 10 nodes\",\n   \"id\": 5,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 8,\n    \"x\": 0,\n    \"y\": 22\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"topk(10, sum by (node) (ipam_allocations_in_use{job=~\\\"$job\\\",
    node=~\\\"$node\\\", ippool=~\\\"$ippool\\\"}))\",\n     \"legendFormat\": \"{{node}}\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"IP addresses borrowed from other nodes\",\n   \"id\":
    6,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 8,\n    \"y\": 22\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (ippool) (ipam_allocations_borrowed{job=~\\\"$job\\\", node=~\\\"$node\\\",
    ippool=~\\\"$ippool\\\"})\",\n     \"legendFormat\": \"{{ippool}}\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Blocks\",\n   \"id\": 7,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 16,\n    \"y\": 22\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (ippool) (ipam_blocks{job=~\\\"$job\\\", node=~\\\"$node\\\", ippool=~\\\"$ippool\\\"})\",\n     \"legendFormat\":
    \"{{ippool}}\"\n    }\n   ]\n  },\n  {\n   \"type\": \"row\",\n   \"title\": \"IP
    allocation\",\n   \"id\": 8,\n   \"collapsed\": false,\n   \"gridPos\": {\n    \"h\":
    1,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\": 30\n   },\n   \"panels\": []\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Allocations by result\",\n   \"id\": 9,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 0,\n    \"y\": 31\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"ops\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (result) (rate(ipam_assign_duration_seconds_count{job=~\\\"$job\\\",
    node=~\\\"$node\\\"}[$__rate_interval]))\",\n     \"legendFormat\": \"{{result}}\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Allocation latency\",\n   \"id\": 10,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 8,\n    \"y\": 31\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"s\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"histogram_quantile(0.5, sum by (le) (rate(ipam_assign_duration_seconds_bucket{job=~\\\"$job\\\",
    node=~\\\"$node\\\"}[$__rate_interval])))\",\n     \"legendFormat\": \"median\"\n    },\n    {\n     \"refId\":
    \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"histogram_quantile(0.99, sum by (le)
    (rate(ipam_assign_duration_seconds_bucket{job=~\\\"$job\\\", node=~\\\"$node\\\"}[$__rate_interval])))\",\n     \"legendFormat\":
    \"99th percentile\"\n    }\n   ]\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Queued and failed releases\",\n   \"id\": 11,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 8,\n    \"x\": 16,\n    \"y\": 31\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_del_queue_length{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"queued\"\n    },\n    {\n     \"refId\":
    \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_del_queue_dead_letters{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"failed\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"row\",\n   \"title\": \"Collector\",\n   \"id\": 12,\n   \"collapsed\": false,\n   \"gridPos\":
    {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\": 39\n   },\n   \"panels\":
    []\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\": \"Leaked IP addresses\",\n   \"id\":
    13,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 0,\n    \"y\": 40\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (ippool) (ipam_allocations_gc_candidates{job=~\\\"$job\\\", node=~\\\"$node\\\",
    ippool=~\\\"$ippool\\\"})\",\n     \"legendFormat\": \"{{ippool}}\"\n    }\n   ],\n   \"description\":
    \"The collector releases them after leakGracePeriod.\"\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Leaks released per hour, top 10 nodes\",\n   \"id\":
    14,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 8,\n    \"y\": 40\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"topk(10, sum by (node) (increase(ipam_allocations_gc_reclamations{job=~\\\"$job\\\",
    node=~\\\"$node\\\", ippool=~\\\"$ippool\\\"}[1h])))\",\n     \"legendFormat\":
    \"{{node}}\"\n    }\n   ]\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Collector failures\",\n   \"id\": 15,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\":
    16,\n    \"y\": 40\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum by (op) (increase(ipam_gc_failures_total{job=~\\\"$job\\\"}[$__rate_interval]))\",\n     \"legendFormat\":
    \"{{op}}\"\n    }\n   ]\n  },\n  {\n   \"type\": \"stat\",\n   \"title\": \"Leader\",\n   \"id\":
    16,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 0,\n    \"y\": 48\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"ipam_gc_leader{job=~\\\"$job\\\"} == 1\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ],\n   \"options\":
    {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"none\",\n    \"textMode\": \"name\"\n   }\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Duration of a leak check\",\n   \"id\": 17,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 8,\n    \"x\": 8,\n    \"y\": 48\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"s\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"rate(ipam_gc_pass_duration_seconds_sum{job=~\\\"$job\\\"}[10m])
    / rate(ipam_gc_pass_duration_seconds_count{job=~\\\"$job\\\"}[10m])\",\n     \"legendFormat\":
    \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"API server requests\",\n   \"id\": 18,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 8,\n    \"x\": 16,\n    \"y\": 48\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"reqps\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum by (verb, resource) (rate(ipam_api_requests_total{job=~\\\"$job\\\",
    node=~\\\"$node\\\"}[$__rate_interval]))\",\n     \"legendFormat\": \"{{verb}}
    {{resource}}\"\n    }\n   ],\n   \"description\": \"Requests of the collector
    and the agents.\"\n  },\n  {\n   \"type\": \"row\",\n   \"title\": \"Tunnels\",\n   \"id\":
    19,\n   \"collapsed\": false,\n   \"gridPos\": {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\":
    0,\n    \"y\": 56\n   },\n   \"panels\": []\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Probed paths by result\",\n   \"id\": 36,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\": 57\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum by (result) (ipam_peer_paths{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"{{result}}\"\n    }\n   ],\n   \"description\":
    \"Each agent probes up to eight other nodes. \\\"kubectl allod status\\\" names
    the nodes of a broken path.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Peers\",\n   \"id\": 20,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 6,\n    \"x\":
    0,\n    \"y\": 65\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"min(ipam_tunnel_peers{job=~\\\"$job\\\",
    node=~\\\"$node\\\", result=\\\"routed\\\"})\",\n     \"legendFormat\": \"routed\"\n    },\n    {\n     \"refId\":
    \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"max(ipam_tunnel_peers{job=~\\\"$job\\\",
    node=~\\\"$node\\\", result=\\\"unreachable\\\"})\",\n     \"legendFormat\": \"unreachable\"\n    }\n   ],\n   \"description\":
    \"The lowest number of routed peers and the highest number of unreachable peers
    on any node.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\": \"Nodes
    with network problems\",\n   \"id\": 21,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 6,\n    \"x\": 6,\n    \"y\": 65\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_tunnel_problems{job=~\\\"$job\\\",
    node=~\\\"$node\\\"} > bool 0)\",\n     \"legendFormat\": \"any problem\"\n    },\n    {\n     \"refId\":
    \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_tunnel_kernel_feature_missing{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"kernel feature missing\"\n    }\n   ],\n   \"description\":
    \"kubectl allod show tunnels names the nodes and the causes.\"\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Repairs\",\n   \"id\": 22,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 6,\n    \"x\": 12,\n    \"y\": 65\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"ops\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (op) (rate(ipam_tunnel_drift_repaired_total{job=~\\\"$job\\\", node=~\\\"$node\\\"}[$__rate_interval]))\",\n     \"legendFormat\":
    \"{{op}}\"\n    }\n   ],\n   \"description\": \"Links, routes and rules that another
    program changed and an agent restored.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Duration of a network update\",\n   \"id\": 23,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 6,\n    \"x\": 18,\n    \"y\": 65\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"s\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"histogram_quantile(0.99, sum by (le)
    (rate(ipam_tunnel_sync_duration_seconds_bucket{job=~\\\"$job\\\", node=~\\\"$node\\\"}[$__rate_interval])))\",\n     \"legendFormat\":
    \"99 %\"\n    }\n   ],\n   \"description\": \"Time to compare the kernel with
    the plan and to write the difference.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Routes to other nodes\",\n   \"id\": 24,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\": 73\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum by (result) (ipam_tunnel_routes{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"{{result}}\"\n    }\n   ],\n   \"description\":
    \"Of all nodes, by their way. Only wireguard is encrypted.\"\n  },\n  {\n   \"type\":
    \"row\",\n   \"title\": \"Services of type LoadBalancer\",\n   \"id\": 25,\n   \"collapsed\":
    false,\n   \"gridPos\": {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\":
    81\n   },\n   \"panels\": []\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Services by result\",\n   \"id\": 26,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 24,\n    \"x\":
    0,\n    \"y\": 82\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"max by (result) (ipam_services{job=~\\\"$job\\\"})\",\n     \"legendFormat\":
    \"{{result}}\"\n    }\n   ],\n   \"description\": \"A result other than Assigned
    says why a Service waits. kubectl allod check names these Services.\"\n  }\n ]\n}\n"'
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
  - 'ConfigMap/allod-dashboard .data.allod.json is "{\n \"title\": \"Allod\",\n \"uid\":
    \"allod\",\n \"tags\": [\n  \"allod\"\n ],\n \"schemaVersion\": 39,\n \"version\":
    1,\n \"editable\": true,\n \"refresh\": \"1m\",\n \"time\": {\n  \"from\": \"now-6h\",\n  \"to\":
    \"now\"\n },\n \"templating\": {\n  \"list\": [\n   {\n    \"name\": \"datasource\",\n    \"label\":
    \"Prometheus\",\n    \"type\": \"datasource\",\n    \"query\": \"prometheus\"\n   },\n   {\n    \"name\":
    \"job\",\n    \"label\": \"Job\",\n    \"type\": \"query\",\n    \"datasource\":
    {\n     \"type\": \"prometheus\",\n     \"uid\": \"${datasource}\"\n    },\n    \"query\":
    \"label_values(ipam_build_info, job)\",\n    \"refresh\": 2,\n    \"multi\": true,\n    \"includeAll\":
    true,\n    \"current\": {\n     \"text\": [\n      \"All\"\n     ],\n     \"value\":
    [\n      \"$__all\"\n     ]\n    }\n   },\n   {\n    \"name\": \"ippool\",\n    \"label\":
    \"Pool\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\":
    \"${datasource}\"\n    },\n    \"query\": \"label_values(ipam_ippool_size{job=~\\\"$job\\\"},
    ippool)\",\n    \"refresh\": 2,\n    \"multi\": true,\n    \"includeAll\": true,\n    \"allValue\":
    \".*\",\n    \"current\": {\n     \"text\": [\n      \"All\"\n     ],\n     \"value\":
    [\n      \"$__all\"\n     ]\n    }\n   },\n   {\n    \"name\": \"node\",\n    \"label\":
    \"Node\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\":
    \"${datasource}\"\n    },\n    \"query\": \"label_values(ipam_build_info{job=~\\\"$job\\\"},
    node)\",\n    \"refresh\": 2,\n    \"multi\": true,\n    \"includeAll\": true,\n    \"allValue\":
    \".*\",\n    \"current\": {\n     \"text\": [\n      \"All\"\n     ],\n     \"value\":
    [\n      \"$__all\"\n     ]\n    }\n   }\n  ]\n },\n \"annotations\": {\n  \"list\":
    []\n },\n \"panels\": [\n  {\n   \"type\": \"row\",\n   \"title\": \"Health\",\n   \"id\":
    27,\n   \"collapsed\": false,\n   \"gridPos\": {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\":
    0,\n    \"y\": 0\n   },\n   \"panels\": []\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Agents\",\n   \"id\": 28,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    0,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"red\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"green\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"count(ipam_del_queue_length{job=~\\\"$job\\\", node=~\\\"$node\\\"})\",\n     \"legendFormat\":
    \"Agents\",\n     \"instant\": true\n    }\n   ],\n   \"description\": \"Agents
    that Prometheus scrapes. Compare this with the number of nodes.\",\n   \"options\":
    {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Unhealthy nodes\",\n   \"id\": 29,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    4,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum(max by (instance) (ipam_node_condition_failed{job=~\\\"$job\\\", node=~\\\"$node\\\"}))\",\n     \"legendFormat\":
    \"Unhealthy nodes\",\n     \"instant\": true\n    }\n   ],\n   \"description\":
    \"Nodes whose report has a failed condition. \\\"kubectl allod status\\\" gives
    the cause.\",\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Active collectors\",\n   \"id\": 30,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    8,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"red\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"green\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum(ipam_gc_leader{job=~\\\"$job\\\"})\",\n     \"legendFormat\": \"Active collectors\",\n     \"instant\":
    true\n    }\n   ],\n   \"description\": \"Exactly one collector should be the
    leader.\",\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Full pools\",\n   \"id\": 31,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    12,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum((ipam_ippool_available{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"} == bool
    0) * ipam_ippool_allocatable{job=~\\\"$job\\\"})\",\n     \"legendFormat\": \"Full
    pools\",\n     \"instant\": true\n    }\n   ],\n   \"description\": \"Active pools
    without a free IP address.\",\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\":
    [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\":
    \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\": \"Broken paths\",\n   \"id\":
    32,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\": 16,\n    \"y\": 1\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0,\n     \"noValue\":
    \"unknown\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\":
    [\n       {\n        \"color\": \"text\",\n        \"value\": null\n       },\n       {\n        \"color\":
    \"green\",\n        \"value\": 0\n       },\n       {\n        \"color\": \"red\",\n        \"value\":
    1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_peer_paths{job=~\\\"$job\\\",
    node=~\\\"$node\\\", result=~\\\"TunnelBlocked|MTUTooSmall|NoRoute\\\"})\",\n     \"legendFormat\":
    \"Broken paths\",\n     \"instant\": true\n    }\n   ],\n   \"description\": \"Probed
    paths with a blocked tunnel, an MTU that is too small, or no route.\",\n   \"options\":
    {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Failed allocations\",\n   \"id\": 33,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    20,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"ceil(sum(increase(ipam_assign_duration_seconds_count{job=~\\\"$job\\\", node=~\\\"$node\\\",
    result=~\\\"exhausted|config|unavailable\\\"}[10m])))\",\n     \"legendFormat\":
    \"Failed allocations\",\n     \"instant\": true\n    }\n   ],\n   \"description\":
    \"Requests for a pod IP address that failed in the last ten minutes.\",\n   \"options\":
    {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Failed conditions by node\",\n   \"id\": 34,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 12,\n    \"x\": 0,\n    \"y\": 5\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"topk(20, max by (node, condition)
    (ipam_node_condition_failed{job=~\\\"$job\\\", node=~\\\"$node\\\"}) > 0)\",\n     \"legendFormat\":
    \"{{node}} {{condition}}\"\n    }\n   ],\n   \"description\": \"Up to 20 failed
    conditions of NodeReports. The panel is empty while all nodes are healthy.\"\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Time until the pool is full\",\n   \"id\": 35,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 12,\n    \"x\": 12,\n    \"y\": 5\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"dtdurations\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"max by (ippool) (ipam_ippool_available{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"})
    / -(deriv((max by (ippool) (ipam_ippool_available{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"}))[6h:5m])
    < 0)\",\n     \"legendFormat\": \"{{ippool}}\"\n    }\n   ],\n   \"description\":
    \"An estimate from the last six hours. A pool whose use is not growing has no
    line.\"\n  },\n  {\n   \"type\": \"row\",\n   \"title\": \"Pools\",\n   \"id\":
    1,\n   \"collapsed\": false,\n   \"gridPos\": {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\":
    0,\n    \"y\": 13\n   },\n   \"panels\": []\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Pool usage\",\n   \"id\": 2,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\":
    0,\n    \"y\": 14\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"percentunit\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"1 - ipam_ippool_available{job=~\\\"$job\\\",
    ippool=~\\\"$ippool\\\"} / (ipam_ippool_size{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"}
    - ipam_ippool_reserved{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"})\",\n     \"legendFormat\":
    \"{{ippool}}\"\n    }\n   ],\n   \"description\": \"The share of usable IP addresses
    that are allocated or in their cooldown.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Free IP addresses\",\n   \"id\": 3,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\":
    8,\n    \"y\": 14\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"ipam_ippool_available{job=~\\\"$job\\\",
    ippool=~\\\"$ippool\\\"}\",\n     \"legendFormat\": \"{{ippool}}\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"IP addresses in cooldown\",\n   \"id\": 4,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 16,\n    \"y\": 14\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"ipam_ippool_cooling{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"}\",\n     \"legendFormat\":
    \"{{ippool}}\"\n    }\n   ],\n   \"description\": \"These addresses were released
    less than ipCooldownSeconds ago.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Allocated IP addresses, top 10 nodes\",\n   \"id\": 5,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 8,\n    \"x\": 0,\n    \"y\": 22\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"topk(10, sum by (node) (ipam_allocations_in_use{job=~\\\"$job\\\",
    node=~\\\"$node\\\", ippool=~\\\"$ippool\\\"}))\",\n     \"legendFormat\": \"{{node}}\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"IP addresses borrowed from other nodes\",\n   \"id\":
    6,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 8,\n    \"y\": 22\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (ippool) (ipam_allocations_borrowed{job=~\\\"$job\\\", node=~\\\"$node\\\",
    ippool=~\\\"$ippool\\\"})\",\n     \"legendFormat\": \"{{ippool}}\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Blocks\",\n   \"id\": 7,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 16,\n    \"y\": 22\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (ippool) (ipam_blocks{job=~\\\"$job\\\", node=~\\\"$node\\\", ippool=~\\\"$ippool\\\"})\",\n     \"legendFormat\":
    \"{{ippool}}\"\n    }\n   ]\n  },\n  {\n   \"type\": \"row\",\n   \"title\": \"IP
    allocation\",\n   \"id\": 8,\n   \"collapsed\": false,\n   \"gridPos\": {\n    \"h\":
    1,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\": 30\n   },\n   \"panels\": []\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Allocations by result\",\n   \"id\": 9,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 0,\n    \"y\": 31\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"ops\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (result) (rate(ipam_assign_duration_seconds_count{job=~\\\"$job\\\",
    node=~\\\"$node\\\"}[$__rate_interval]))\",\n     \"legendFormat\": \"{{result}}\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Allocation latency\",\n   \"id\": 10,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 8,\n    \"y\": 31\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"s\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"histogram_quantile(0.5, sum by (le) (rate(ipam_assign_duration_seconds_bucket{job=~\\\"$job\\\",
    node=~\\\"$node\\\"}[$__rate_interval])))\",\n     \"legendFormat\": \"median\"\n    },\n    {\n     \"refId\":
    \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"histogram_quantile(0.99, sum by (le)
    (rate(ipam_assign_duration_seconds_bucket{job=~\\\"$job\\\", node=~\\\"$node\\\"}[$__rate_interval])))\",\n     \"legendFormat\":
    \"99th percentile\"\n    }\n   ]\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Queued and failed releases\",\n   \"id\": 11,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 8,\n    \"x\": 16,\n    \"y\": 31\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_del_queue_length{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"queued\"\n    },\n    {\n     \"refId\":
    \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_del_queue_dead_letters{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"failed\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"row\",\n   \"title\": \"Collector\",\n   \"id\": 12,\n   \"collapsed\": false,\n   \"gridPos\":
    {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\": 39\n   },\n   \"panels\":
    []\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\": \"Leaked IP addresses\",\n   \"id\":
    13,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 0,\n    \"y\": 40\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (ippool) (ipam_allocations_gc_candidates{job=~\\\"$job\\\", node=~\\\"$node\\\",
    ippool=~\\\"$ippool\\\"})\",\n     \"legendFormat\": \"{{ippool}}\"\n    }\n   ],\n   \"description\":
    \"The collector releases them after leakGracePeriod.\"\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Leaks released per hour, top 10 nodes\",\n   \"id\":
    14,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 8,\n    \"y\": 40\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"topk(10, sum by (node) (increase(ipam_allocations_gc_reclamations{job=~\\\"$job\\\",
    node=~\\\"$node\\\", ippool=~\\\"$ippool\\\"}[1h])))\",\n     \"legendFormat\":
    \"{{node}}\"\n    }\n   ]\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Collector failures\",\n   \"id\": 15,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\":
    16,\n    \"y\": 40\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum by (op) (increase(ipam_gc_failures_total{job=~\\\"$job\\\"}[$__rate_interval]))\",\n     \"legendFormat\":
    \"{{op}}\"\n    }\n   ]\n  },\n  {\n   \"type\": \"stat\",\n   \"title\": \"Leader\",\n   \"id\":
    16,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 0,\n    \"y\": 48\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"ipam_gc_leader{job=~\\\"$job\\\"} == 1\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ],\n   \"options\":
    {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"none\",\n    \"textMode\": \"name\"\n   }\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Duration of a leak check\",\n   \"id\": 17,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 8,\n    \"x\": 8,\n    \"y\": 48\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"s\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"rate(ipam_gc_pass_duration_seconds_sum{job=~\\\"$job\\\"}[10m])
    / rate(ipam_gc_pass_duration_seconds_count{job=~\\\"$job\\\"}[10m])\",\n     \"legendFormat\":
    \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"API server requests\",\n   \"id\": 18,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 8,\n    \"x\": 16,\n    \"y\": 48\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"reqps\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum by (verb, resource) (rate(ipam_api_requests_total{job=~\\\"$job\\\",
    node=~\\\"$node\\\"}[$__rate_interval]))\",\n     \"legendFormat\": \"{{verb}}
    {{resource}}\"\n    }\n   ],\n   \"description\": \"Requests of the collector
    and the agents.\"\n  },\n  {\n   \"type\": \"row\",\n   \"title\": \"Tunnels\",\n   \"id\":
    19,\n   \"collapsed\": false,\n   \"gridPos\": {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\":
    0,\n    \"y\": 56\n   },\n   \"panels\": []\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Probed paths by result\",\n   \"id\": 36,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\": 57\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum by (result) (ipam_peer_paths{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"{{result}}\"\n    }\n   ],\n   \"description\":
    \"Each agent probes up to eight other nodes. \\\"kubectl allod status\\\" names
    the nodes of a broken path.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Peers\",\n   \"id\": 20,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 6,\n    \"x\":
    0,\n    \"y\": 65\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"min(ipam_tunnel_peers{job=~\\\"$job\\\",
    node=~\\\"$node\\\", result=\\\"routed\\\"})\",\n     \"legendFormat\": \"routed\"\n    },\n    {\n     \"refId\":
    \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"max(ipam_tunnel_peers{job=~\\\"$job\\\",
    node=~\\\"$node\\\", result=\\\"unreachable\\\"})\",\n     \"legendFormat\": \"unreachable\"\n    }\n   ],\n   \"description\":
    \"The lowest number of routed peers and the highest number of unreachable peers
    on any node.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\": \"Nodes
    with network problems\",\n   \"id\": 21,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 6,\n    \"x\": 6,\n    \"y\": 65\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_tunnel_problems{job=~\\\"$job\\\",
    node=~\\\"$node\\\"} > bool 0)\",\n     \"legendFormat\": \"any problem\"\n    },\n    {\n     \"refId\":
    \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_tunnel_kernel_feature_missing{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"kernel feature missing\"\n    }\n   ],\n   \"description\":
    \"kubectl allod show tunnels names the nodes and the causes.\"\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Repairs\",\n   \"id\": 22,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 6,\n    \"x\": 12,\n    \"y\": 65\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"ops\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (op) (rate(ipam_tunnel_drift_repaired_total{job=~\\\"$job\\\", node=~\\\"$node\\\"}[$__rate_interval]))\",\n     \"legendFormat\":
    \"{{op}}\"\n    }\n   ],\n   \"description\": \"Links, routes and rules that another
    program changed and an agent restored.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Duration of a network update\",\n   \"id\": 23,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 6,\n    \"x\": 18,\n    \"y\": 65\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"s\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"histogram_quantile(0.99, sum by (le)
    (rate(ipam_tunnel_sync_duration_seconds_bucket{job=~\\\"$job\\\", node=~\\\"$node\\\"}[$__rate_interval])))\",\n     \"legendFormat\":
    \"99 %\"\n    }\n   ],\n   \"description\": \"Time to compare the kernel with
    the plan and to write the difference.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Routes to other nodes\",\n   \"id\": 24,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\": 73\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum by (result) (ipam_tunnel_routes{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"{{result}}\"\n    }\n   ],\n   \"description\":
    \"Of all nodes, by their way. Only wireguard is encrypted.\"\n  },\n  {\n   \"type\":
    \"row\",\n   \"title\": \"Services of type LoadBalancer\",\n   \"id\": 25,\n   \"collapsed\":
    false,\n   \"gridPos\": {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\":
    81\n   },\n   \"panels\": []\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Services by result\",\n   \"id\": 26,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 24,\n    \"x\":
    0,\n    \"y\": 82\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"max by (result) (ipam_services{job=~\\\"$job\\\"})\",\n     \"legendFormat\":
    \"{{result}}\"\n    }\n   ],\n   \"description\": \"A result other than Assigned
    says why a Service waits. kubectl allod check names these Services.\"\n  }\n ]\n}\n"'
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
  - 'ConfigMap/allod-dashboard .data.allod.json is "{\n \"title\": \"Allod\",\n \"uid\":
    \"allod\",\n \"tags\": [\n  \"allod\"\n ],\n \"schemaVersion\": 39,\n \"version\":
    1,\n \"editable\": true,\n \"refresh\": \"1m\",\n \"time\": {\n  \"from\": \"now-6h\",\n  \"to\":
    \"now\"\n },\n \"templating\": {\n  \"list\": [\n   {\n    \"name\": \"datasource\",\n    \"label\":
    \"Prometheus\",\n    \"type\": \"datasource\",\n    \"query\": \"prometheus\"\n   },\n   {\n    \"name\":
    \"job\",\n    \"label\": \"Job\",\n    \"type\": \"query\",\n    \"datasource\":
    {\n     \"type\": \"prometheus\",\n     \"uid\": \"${datasource}\"\n    },\n    \"query\":
    \"label_values(ipam_build_info, job)\",\n    \"refresh\": 2,\n    \"multi\": true,\n    \"includeAll\":
    true,\n    \"current\": {\n     \"text\": [\n      \"All\"\n     ],\n     \"value\":
    [\n      \"$__all\"\n     ]\n    }\n   },\n   {\n    \"name\": \"ippool\",\n    \"label\":
    \"Pool\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\":
    \"${datasource}\"\n    },\n    \"query\": \"label_values(ipam_ippool_size{job=~\\\"$job\\\"},
    ippool)\",\n    \"refresh\": 2,\n    \"multi\": true,\n    \"includeAll\": true,\n    \"allValue\":
    \".*\",\n    \"current\": {\n     \"text\": [\n      \"All\"\n     ],\n     \"value\":
    [\n      \"$__all\"\n     ]\n    }\n   },\n   {\n    \"name\": \"node\",\n    \"label\":
    \"Node\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\":
    \"${datasource}\"\n    },\n    \"query\": \"label_values(ipam_build_info{job=~\\\"$job\\\"},
    node)\",\n    \"refresh\": 2,\n    \"multi\": true,\n    \"includeAll\": true,\n    \"allValue\":
    \".*\",\n    \"current\": {\n     \"text\": [\n      \"All\"\n     ],\n     \"value\":
    [\n      \"$__all\"\n     ]\n    }\n   }\n  ]\n },\n \"annotations\": {\n  \"list\":
    []\n },\n \"panels\": [\n  {\n   \"type\": \"row\",\n   \"title\": \"Health\",\n   \"id\":
    27,\n   \"collapsed\": false,\n   \"gridPos\": {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\":
    0,\n    \"y\": 0\n   },\n   \"panels\": []\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Agents\",\n   \"id\": 28,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    0,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"red\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"green\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"count(ipam_del_queue_length{job=~\\\"$job\\\", node=~\\\"$node\\\"})\",\n     \"legendFormat\":
    \"Agents\",\n     \"instant\": true\n    }\n   ],\n   \"description\": \"Agents
    that Prometheus scrapes. Compare this with the number of nodes.\",\n   \"options\":
    {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Unhealthy nodes\",\n   \"id\": 29,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    4,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum(max by (instance) (ipam_node_condition_failed{job=~\\\"$job\\\", node=~\\\"$node\\\"}))\",\n     \"legendFormat\":
    \"Unhealthy nodes\",\n     \"instant\": true\n    }\n   ],\n   \"description\":
    \"Nodes whose report has a failed condition. \\\"kubectl allod status\\\" gives
    the cause.\",\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Active collectors\",\n   \"id\": 30,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    8,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"red\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"green\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum(ipam_gc_leader{job=~\\\"$job\\\"})\",\n     \"legendFormat\": \"Active collectors\",\n     \"instant\":
    true\n    }\n   ],\n   \"description\": \"Exactly one collector should be the
    leader.\",\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Full pools\",\n   \"id\": 31,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    12,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum((ipam_ippool_available{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"} == bool
    0) * ipam_ippool_allocatable{job=~\\\"$job\\\"})\",\n     \"legendFormat\": \"Full
    pools\",\n     \"instant\": true\n    }\n   ],\n   \"description\": \"Active pools
    without a free IP address.\",\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\":
    [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\":
    \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\": \"Broken paths\",\n   \"id\":
    32,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\": 16,\n    \"y\": 1\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0,\n     \"noValue\":
    \"unknown\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\":
    [\n       {\n        \"color\": \"text\",\n        \"value\": null\n       },\n       {\n        \"color\":
    \"green\",\n        \"value\": 0\n       },\n       {\n        \"color\": \"red\",\n        \"value\":
    1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_peer_paths{job=~\\\"$job\\\",
    node=~\\\"$node\\\", result=~\\\"TunnelBlocked|MTUTooSmall|NoRoute\\\"})\",\n     \"legendFormat\":
    \"Broken paths\",\n     \"instant\": true\n    }\n   ],\n   \"description\": \"Probed
    paths with a blocked tunnel, an MTU that is too small, or no route.\",\n   \"options\":
    {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Failed allocations\",\n   \"id\": 33,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    20,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"ceil(sum(increase(ipam_assign_duration_seconds_count{job=~\\\"$job\\\", node=~\\\"$node\\\",
    result=~\\\"exhausted|config|unavailable\\\"}[10m])))\",\n     \"legendFormat\":
    \"Failed allocations\",\n     \"instant\": true\n    }\n   ],\n   \"description\":
    \"Requests for a pod IP address that failed in the last ten minutes.\",\n   \"options\":
    {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Failed conditions by node\",\n   \"id\": 34,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 12,\n    \"x\": 0,\n    \"y\": 5\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"topk(20, max by (node, condition)
    (ipam_node_condition_failed{job=~\\\"$job\\\", node=~\\\"$node\\\"}) > 0)\",\n     \"legendFormat\":
    \"{{node}} {{condition}}\"\n    }\n   ],\n   \"description\": \"Up to 20 failed
    conditions of NodeReports. The panel is empty while all nodes are healthy.\"\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Time until the pool is full\",\n   \"id\": 35,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 12,\n    \"x\": 12,\n    \"y\": 5\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"dtdurations\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"max by (ippool) (ipam_ippool_available{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"})
    / -(deriv((max by (ippool) (ipam_ippool_available{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"}))[6h:5m])
    < 0)\",\n     \"legendFormat\": \"{{ippool}}\"\n    }\n   ],\n   \"description\":
    \"An estimate from the last six hours. A pool whose use is not growing has no
    line.\"\n  },\n  {\n   \"type\": \"row\",\n   \"title\": \"Pools\",\n   \"id\":
    1,\n   \"collapsed\": false,\n   \"gridPos\": {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\":
    0,\n    \"y\": 13\n   },\n   \"panels\": []\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Pool usage\",\n   \"id\": 2,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\":
    0,\n    \"y\": 14\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"percentunit\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"1 - ipam_ippool_available{job=~\\\"$job\\\",
    ippool=~\\\"$ippool\\\"} / (ipam_ippool_size{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"}
    - ipam_ippool_reserved{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"})\",\n     \"legendFormat\":
    \"{{ippool}}\"\n    }\n   ],\n   \"description\": \"The share of usable IP addresses
    that are allocated or in their cooldown.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Free IP addresses\",\n   \"id\": 3,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\":
    8,\n    \"y\": 14\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"ipam_ippool_available{job=~\\\"$job\\\",
    ippool=~\\\"$ippool\\\"}\",\n     \"legendFormat\": \"{{ippool}}\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"IP addresses in cooldown\",\n   \"id\": 4,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 16,\n    \"y\": 14\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"ipam_ippool_cooling{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"}\",\n     \"legendFormat\":
    \"{{ippool}}\"\n    }\n   ],\n   \"description\": \"These addresses were released
    less than ipCooldownSeconds ago.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Allocated IP addresses, top 10 nodes\",\n   \"id\": 5,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 8,\n    \"x\": 0,\n    \"y\": 22\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"topk(10, sum by (node) (ipam_allocations_in_use{job=~\\\"$job\\\",
    node=~\\\"$node\\\", ippool=~\\\"$ippool\\\"}))\",\n     \"legendFormat\": \"{{node}}\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"IP addresses borrowed from other nodes\",\n   \"id\":
    6,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 8,\n    \"y\": 22\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (ippool) (ipam_allocations_borrowed{job=~\\\"$job\\\", node=~\\\"$node\\\",
    ippool=~\\\"$ippool\\\"})\",\n     \"legendFormat\": \"{{ippool}}\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Blocks\",\n   \"id\": 7,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 16,\n    \"y\": 22\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (ippool) (ipam_blocks{job=~\\\"$job\\\", node=~\\\"$node\\\", ippool=~\\\"$ippool\\\"})\",\n     \"legendFormat\":
    \"{{ippool}}\"\n    }\n   ]\n  },\n  {\n   \"type\": \"row\",\n   \"title\": \"IP
    allocation\",\n   \"id\": 8,\n   \"collapsed\": false,\n   \"gridPos\": {\n    \"h\":
    1,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\": 30\n   },\n   \"panels\": []\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Allocations by result\",\n   \"id\": 9,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 0,\n    \"y\": 31\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"ops\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (result) (rate(ipam_assign_duration_seconds_count{job=~\\\"$job\\\",
    node=~\\\"$node\\\"}[$__rate_interval]))\",\n     \"legendFormat\": \"{{result}}\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Allocation latency\",\n   \"id\": 10,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 8,\n    \"y\": 31\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"s\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"histogram_quantile(0.5, sum by (le) (rate(ipam_assign_duration_seconds_bucket{job=~\\\"$job\\\",
    node=~\\\"$node\\\"}[$__rate_interval])))\",\n     \"legendFormat\": \"median\"\n    },\n    {\n     \"refId\":
    \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"histogram_quantile(0.99, sum by (le)
    (rate(ipam_assign_duration_seconds_bucket{job=~\\\"$job\\\", node=~\\\"$node\\\"}[$__rate_interval])))\",\n     \"legendFormat\":
    \"99th percentile\"\n    }\n   ]\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Queued and failed releases\",\n   \"id\": 11,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 8,\n    \"x\": 16,\n    \"y\": 31\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_del_queue_length{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"queued\"\n    },\n    {\n     \"refId\":
    \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_del_queue_dead_letters{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"failed\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"row\",\n   \"title\": \"Collector\",\n   \"id\": 12,\n   \"collapsed\": false,\n   \"gridPos\":
    {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\": 39\n   },\n   \"panels\":
    []\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\": \"Leaked IP addresses\",\n   \"id\":
    13,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 0,\n    \"y\": 40\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (ippool) (ipam_allocations_gc_candidates{job=~\\\"$job\\\", node=~\\\"$node\\\",
    ippool=~\\\"$ippool\\\"})\",\n     \"legendFormat\": \"{{ippool}}\"\n    }\n   ],\n   \"description\":
    \"The collector releases them after leakGracePeriod.\"\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Leaks released per hour, top 10 nodes\",\n   \"id\":
    14,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 8,\n    \"y\": 40\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"topk(10, sum by (node) (increase(ipam_allocations_gc_reclamations{job=~\\\"$job\\\",
    node=~\\\"$node\\\", ippool=~\\\"$ippool\\\"}[1h])))\",\n     \"legendFormat\":
    \"{{node}}\"\n    }\n   ]\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Collector failures\",\n   \"id\": 15,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\":
    16,\n    \"y\": 40\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum by (op) (increase(ipam_gc_failures_total{job=~\\\"$job\\\"}[$__rate_interval]))\",\n     \"legendFormat\":
    \"{{op}}\"\n    }\n   ]\n  },\n  {\n   \"type\": \"stat\",\n   \"title\": \"Leader\",\n   \"id\":
    16,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 0,\n    \"y\": 48\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"ipam_gc_leader{job=~\\\"$job\\\"} == 1\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ],\n   \"options\":
    {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"none\",\n    \"textMode\": \"name\"\n   }\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Duration of a leak check\",\n   \"id\": 17,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 8,\n    \"x\": 8,\n    \"y\": 48\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"s\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"rate(ipam_gc_pass_duration_seconds_sum{job=~\\\"$job\\\"}[10m])
    / rate(ipam_gc_pass_duration_seconds_count{job=~\\\"$job\\\"}[10m])\",\n     \"legendFormat\":
    \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"API server requests\",\n   \"id\": 18,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 8,\n    \"x\": 16,\n    \"y\": 48\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"reqps\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum by (verb, resource) (rate(ipam_api_requests_total{job=~\\\"$job\\\",
    node=~\\\"$node\\\"}[$__rate_interval]))\",\n     \"legendFormat\": \"{{verb}}
    {{resource}}\"\n    }\n   ],\n   \"description\": \"Requests of the collector
    and the agents.\"\n  },\n  {\n   \"type\": \"row\",\n   \"title\": \"Tunnels\",\n   \"id\":
    19,\n   \"collapsed\": false,\n   \"gridPos\": {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\":
    0,\n    \"y\": 56\n   },\n   \"panels\": []\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Probed paths by result\",\n   \"id\": 36,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\": 57\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum by (result) (ipam_peer_paths{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"{{result}}\"\n    }\n   ],\n   \"description\":
    \"Each agent probes up to eight other nodes. \\\"kubectl allod status\\\" names
    the nodes of a broken path.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Peers\",\n   \"id\": 20,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 6,\n    \"x\":
    0,\n    \"y\": 65\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"min(ipam_tunnel_peers{job=~\\\"$job\\\",
    node=~\\\"$node\\\", result=\\\"routed\\\"})\",\n     \"legendFormat\": \"routed\"\n    },\n    {\n     \"refId\":
    \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"max(ipam_tunnel_peers{job=~\\\"$job\\\",
    node=~\\\"$node\\\", result=\\\"unreachable\\\"})\",\n     \"legendFormat\": \"unreachable\"\n    }\n   ],\n   \"description\":
    \"The lowest number of routed peers and the highest number of unreachable peers
    on any node.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\": \"Nodes
    with network problems\",\n   \"id\": 21,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 6,\n    \"x\": 6,\n    \"y\": 65\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_tunnel_problems{job=~\\\"$job\\\",
    node=~\\\"$node\\\"} > bool 0)\",\n     \"legendFormat\": \"any problem\"\n    },\n    {\n     \"refId\":
    \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_tunnel_kernel_feature_missing{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"kernel feature missing\"\n    }\n   ],\n   \"description\":
    \"kubectl allod show tunnels names the nodes and the causes.\"\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Repairs\",\n   \"id\": 22,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 6,\n    \"x\": 12,\n    \"y\": 65\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"ops\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (op) (rate(ipam_tunnel_drift_repaired_total{job=~\\\"$job\\\", node=~\\\"$node\\\"}[$__rate_interval]))\",\n     \"legendFormat\":
    \"{{op}}\"\n    }\n   ],\n   \"description\": \"Links, routes and rules that another
    program changed and an agent restored.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Duration of a network update\",\n   \"id\": 23,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 6,\n    \"x\": 18,\n    \"y\": 65\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"s\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"histogram_quantile(0.99, sum by (le)
    (rate(ipam_tunnel_sync_duration_seconds_bucket{job=~\\\"$job\\\", node=~\\\"$node\\\"}[$__rate_interval])))\",\n     \"legendFormat\":
    \"99 %\"\n    }\n   ],\n   \"description\": \"Time to compare the kernel with
    the plan and to write the difference.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Routes to other nodes\",\n   \"id\": 24,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\": 73\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum by (result) (ipam_tunnel_routes{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"{{result}}\"\n    }\n   ],\n   \"description\":
    \"Of all nodes, by their way. Only wireguard is encrypted.\"\n  },\n  {\n   \"type\":
    \"row\",\n   \"title\": \"Services of type LoadBalancer\",\n   \"id\": 25,\n   \"collapsed\":
    false,\n   \"gridPos\": {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\":
    81\n   },\n   \"panels\": []\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Services by result\",\n   \"id\": 26,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 24,\n    \"x\":
    0,\n    \"y\": 82\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"max by (result) (ipam_services{job=~\\\"$job\\\"})\",\n     \"legendFormat\":
    \"{{result}}\"\n    }\n   ],\n   \"description\": \"A result other than Assigned
    says why a Service waits. kubectl allod check names these Services.\"\n  }\n ]\n}\n"'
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
  - 'ConfigMap/allod-dashboard .data.allod.json is "{\n \"title\": \"Allod\",\n \"uid\":
    \"allod\",\n \"tags\": [\n  \"allod\"\n ],\n \"schemaVersion\": 39,\n \"version\":
    1,\n \"editable\": true,\n \"refresh\": \"1m\",\n \"time\": {\n  \"from\": \"now-6h\",\n  \"to\":
    \"now\"\n },\n \"templating\": {\n  \"list\": [\n   {\n    \"name\": \"datasource\",\n    \"label\":
    \"Prometheus\",\n    \"type\": \"datasource\",\n    \"query\": \"prometheus\"\n   },\n   {\n    \"name\":
    \"job\",\n    \"label\": \"Job\",\n    \"type\": \"query\",\n    \"datasource\":
    {\n     \"type\": \"prometheus\",\n     \"uid\": \"${datasource}\"\n    },\n    \"query\":
    \"label_values(ipam_build_info, job)\",\n    \"refresh\": 2,\n    \"multi\": true,\n    \"includeAll\":
    true,\n    \"current\": {\n     \"text\": [\n      \"All\"\n     ],\n     \"value\":
    [\n      \"$__all\"\n     ]\n    }\n   },\n   {\n    \"name\": \"ippool\",\n    \"label\":
    \"Pool\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\":
    \"${datasource}\"\n    },\n    \"query\": \"label_values(ipam_ippool_size{job=~\\\"$job\\\"},
    ippool)\",\n    \"refresh\": 2,\n    \"multi\": true,\n    \"includeAll\": true,\n    \"allValue\":
    \".*\",\n    \"current\": {\n     \"text\": [\n      \"All\"\n     ],\n     \"value\":
    [\n      \"$__all\"\n     ]\n    }\n   },\n   {\n    \"name\": \"node\",\n    \"label\":
    \"Node\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\":
    \"${datasource}\"\n    },\n    \"query\": \"label_values(ipam_build_info{job=~\\\"$job\\\"},
    node)\",\n    \"refresh\": 2,\n    \"multi\": true,\n    \"includeAll\": true,\n    \"allValue\":
    \".*\",\n    \"current\": {\n     \"text\": [\n      \"All\"\n     ],\n     \"value\":
    [\n      \"$__all\"\n     ]\n    }\n   }\n  ]\n },\n \"annotations\": {\n  \"list\":
    []\n },\n \"panels\": [\n  {\n   \"type\": \"row\",\n   \"title\": \"Health\",\n   \"id\":
    27,\n   \"collapsed\": false,\n   \"gridPos\": {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\":
    0,\n    \"y\": 0\n   },\n   \"panels\": []\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Agents\",\n   \"id\": 28,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    0,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"red\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"green\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"count(ipam_del_queue_length{job=~\\\"$job\\\", node=~\\\"$node\\\"})\",\n     \"legendFormat\":
    \"Agents\",\n     \"instant\": true\n    }\n   ],\n   \"description\": \"Agents
    that Prometheus scrapes. Compare this with the number of nodes.\",\n   \"options\":
    {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Unhealthy nodes\",\n   \"id\": 29,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    4,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum(max by (instance) (ipam_node_condition_failed{job=~\\\"$job\\\", node=~\\\"$node\\\"}))\",\n     \"legendFormat\":
    \"Unhealthy nodes\",\n     \"instant\": true\n    }\n   ],\n   \"description\":
    \"Nodes whose report has a failed condition. \\\"kubectl allod status\\\" gives
    the cause.\",\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Active collectors\",\n   \"id\": 30,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    8,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"red\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"green\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum(ipam_gc_leader{job=~\\\"$job\\\"})\",\n     \"legendFormat\": \"Active collectors\",\n     \"instant\":
    true\n    }\n   ],\n   \"description\": \"Exactly one collector should be the
    leader.\",\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Full pools\",\n   \"id\": 31,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    12,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum((ipam_ippool_available{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"} == bool
    0) * ipam_ippool_allocatable{job=~\\\"$job\\\"})\",\n     \"legendFormat\": \"Full
    pools\",\n     \"instant\": true\n    }\n   ],\n   \"description\": \"Active pools
    without a free IP address.\",\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\":
    [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\":
    \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\": \"Broken paths\",\n   \"id\":
    32,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\": 16,\n    \"y\": 1\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0,\n     \"noValue\":
    \"unknown\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\":
    [\n       {\n        \"color\": \"text\",\n        \"value\": null\n       },\n       {\n        \"color\":
    \"green\",\n        \"value\": 0\n       },\n       {\n        \"color\": \"red\",\n        \"value\":
    1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_peer_paths{job=~\\\"$job\\\",
    node=~\\\"$node\\\", result=~\\\"TunnelBlocked|MTUTooSmall|NoRoute\\\"})\",\n     \"legendFormat\":
    \"Broken paths\",\n     \"instant\": true\n    }\n   ],\n   \"description\": \"Probed
    paths with a blocked tunnel, an MTU that is too small, or no route.\",\n   \"options\":
    {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Failed allocations\",\n   \"id\": 33,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    20,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"ceil(sum(increase(ipam_assign_duration_seconds_count{job=~\\\"$job\\\", node=~\\\"$node\\\",
    result=~\\\"exhausted|config|unavailable\\\"}[10m])))\",\n     \"legendFormat\":
    \"Failed allocations\",\n     \"instant\": true\n    }\n   ],\n   \"description\":
    \"Requests for a pod IP address that failed in the last ten minutes.\",\n   \"options\":
    {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Failed conditions by node\",\n   \"id\": 34,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 12,\n    \"x\": 0,\n    \"y\": 5\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"topk(20, max by (node, condition)
    (ipam_node_condition_failed{job=~\\\"$job\\\", node=~\\\"$node\\\"}) > 0)\",\n     \"legendFormat\":
    \"{{node}} {{condition}}\"\n    }\n   ],\n   \"description\": \"Up to 20 failed
    conditions of NodeReports. The panel is empty while all nodes are healthy.\"\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Time until the pool is full\",\n   \"id\": 35,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 12,\n    \"x\": 12,\n    \"y\": 5\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"dtdurations\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"max by (ippool) (ipam_ippool_available{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"})
    / -(deriv((max by (ippool) (ipam_ippool_available{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"}))[6h:5m])
    < 0)\",\n     \"legendFormat\": \"{{ippool}}\"\n    }\n   ],\n   \"description\":
    \"An estimate from the last six hours. A pool whose use is not growing has no
    line.\"\n  },\n  {\n   \"type\": \"row\",\n   \"title\": \"Pools\",\n   \"id\":
    1,\n   \"collapsed\": false,\n   \"gridPos\": {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\":
    0,\n    \"y\": 13\n   },\n   \"panels\": []\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Pool usage\",\n   \"id\": 2,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\":
    0,\n    \"y\": 14\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"percentunit\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"1 - ipam_ippool_available{job=~\\\"$job\\\",
    ippool=~\\\"$ippool\\\"} / (ipam_ippool_size{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"}
    - ipam_ippool_reserved{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"})\",\n     \"legendFormat\":
    \"{{ippool}}\"\n    }\n   ],\n   \"description\": \"The share of usable IP addresses
    that are allocated or in their cooldown.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Free IP addresses\",\n   \"id\": 3,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\":
    8,\n    \"y\": 14\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"ipam_ippool_available{job=~\\\"$job\\\",
    ippool=~\\\"$ippool\\\"}\",\n     \"legendFormat\": \"{{ippool}}\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"IP addresses in cooldown\",\n   \"id\": 4,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 16,\n    \"y\": 14\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"ipam_ippool_cooling{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"}\",\n     \"legendFormat\":
    \"{{ippool}}\"\n    }\n   ],\n   \"description\": \"These addresses were released
    less than ipCooldownSeconds ago.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Allocated IP addresses, top 10 nodes\",\n   \"id\": 5,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 8,\n    \"x\": 0,\n    \"y\": 22\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"topk(10, sum by (node) (ipam_allocations_in_use{job=~\\\"$job\\\",
    node=~\\\"$node\\\", ippool=~\\\"$ippool\\\"}))\",\n     \"legendFormat\": \"{{node}}\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"IP addresses borrowed from other nodes\",\n   \"id\":
    6,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 8,\n    \"y\": 22\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (ippool) (ipam_allocations_borrowed{job=~\\\"$job\\\", node=~\\\"$node\\\",
    ippool=~\\\"$ippool\\\"})\",\n     \"legendFormat\": \"{{ippool}}\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Blocks\",\n   \"id\": 7,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 16,\n    \"y\": 22\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (ippool) (ipam_blocks{job=~\\\"$job\\\", node=~\\\"$node\\\", ippool=~\\\"$ippool\\\"})\",\n     \"legendFormat\":
    \"{{ippool}}\"\n    }\n   ]\n  },\n  {\n   \"type\": \"row\",\n   \"title\": \"IP
    allocation\",\n   \"id\": 8,\n   \"collapsed\": false,\n   \"gridPos\": {\n    \"h\":
    1,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\": 30\n   },\n   \"panels\": []\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Allocations by result\",\n   \"id\": 9,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 0,\n    \"y\": 31\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"ops\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (result) (rate(ipam_assign_duration_seconds_count{job=~\\\"$job\\\",
    node=~\\\"$node\\\"}[$__rate_interval]))\",\n     \"legendFormat\": \"{{result}}\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Allocation latency\",\n   \"id\": 10,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 8,\n    \"y\": 31\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"s\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"histogram_quantile(0.5, sum by (le) (rate(ipam_assign_duration_seconds_bucket{job=~\\\"$job\\\",
    node=~\\\"$node\\\"}[$__rate_interval])))\",\n     \"legendFormat\": \"median\"\n    },\n    {\n     \"refId\":
    \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"histogram_quantile(0.99, sum by (le)
    (rate(ipam_assign_duration_seconds_bucket{job=~\\\"$job\\\", node=~\\\"$node\\\"}[$__rate_interval])))\",\n     \"legendFormat\":
    \"99th percentile\"\n    }\n   ]\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Queued and failed releases\",\n   \"id\": 11,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 8,\n    \"x\": 16,\n    \"y\": 31\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_del_queue_length{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"queued\"\n    },\n    {\n     \"refId\":
    \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_del_queue_dead_letters{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"failed\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"row\",\n   \"title\": \"Collector\",\n   \"id\": 12,\n   \"collapsed\": false,\n   \"gridPos\":
    {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\": 39\n   },\n   \"panels\":
    []\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\": \"Leaked IP addresses\",\n   \"id\":
    13,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 0,\n    \"y\": 40\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (ippool) (ipam_allocations_gc_candidates{job=~\\\"$job\\\", node=~\\\"$node\\\",
    ippool=~\\\"$ippool\\\"})\",\n     \"legendFormat\": \"{{ippool}}\"\n    }\n   ],\n   \"description\":
    \"The collector releases them after leakGracePeriod.\"\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Leaks released per hour, top 10 nodes\",\n   \"id\":
    14,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 8,\n    \"y\": 40\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"topk(10, sum by (node) (increase(ipam_allocations_gc_reclamations{job=~\\\"$job\\\",
    node=~\\\"$node\\\", ippool=~\\\"$ippool\\\"}[1h])))\",\n     \"legendFormat\":
    \"{{node}}\"\n    }\n   ]\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Collector failures\",\n   \"id\": 15,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\":
    16,\n    \"y\": 40\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum by (op) (increase(ipam_gc_failures_total{job=~\\\"$job\\\"}[$__rate_interval]))\",\n     \"legendFormat\":
    \"{{op}}\"\n    }\n   ]\n  },\n  {\n   \"type\": \"stat\",\n   \"title\": \"Leader\",\n   \"id\":
    16,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 0,\n    \"y\": 48\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"ipam_gc_leader{job=~\\\"$job\\\"} == 1\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ],\n   \"options\":
    {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"none\",\n    \"textMode\": \"name\"\n   }\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Duration of a leak check\",\n   \"id\": 17,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 8,\n    \"x\": 8,\n    \"y\": 48\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"s\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"rate(ipam_gc_pass_duration_seconds_sum{job=~\\\"$job\\\"}[10m])
    / rate(ipam_gc_pass_duration_seconds_count{job=~\\\"$job\\\"}[10m])\",\n     \"legendFormat\":
    \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"API server requests\",\n   \"id\": 18,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 8,\n    \"x\": 16,\n    \"y\": 48\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"reqps\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum by (verb, resource) (rate(ipam_api_requests_total{job=~\\\"$job\\\",
    node=~\\\"$node\\\"}[$__rate_interval]))\",\n     \"legendFormat\": \"{{verb}}
    {{resource}}\"\n    }\n   ],\n   \"description\": \"Requests of the collector
    and the agents.\"\n  },\n  {\n   \"type\": \"row\",\n   \"title\": \"Tunnels\",\n   \"id\":
    19,\n   \"collapsed\": false,\n   \"gridPos\": {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\":
    0,\n    \"y\": 56\n   },\n   \"panels\": []\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Probed paths by result\",\n   \"id\": 36,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\": 57\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum by (result) (ipam_peer_paths{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"{{result}}\"\n    }\n   ],\n   \"description\":
    \"Each agent probes up to eight other nodes. \\\"kubectl allod status\\\" names
    the nodes of a broken path.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Peers\",\n   \"id\": 20,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 6,\n    \"x\":
    0,\n    \"y\": 65\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"min(ipam_tunnel_peers{job=~\\\"$job\\\",
    node=~\\\"$node\\\", result=\\\"routed\\\"})\",\n     \"legendFormat\": \"routed\"\n    },\n    {\n     \"refId\":
    \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"max(ipam_tunnel_peers{job=~\\\"$job\\\",
    node=~\\\"$node\\\", result=\\\"unreachable\\\"})\",\n     \"legendFormat\": \"unreachable\"\n    }\n   ],\n   \"description\":
    \"The lowest number of routed peers and the highest number of unreachable peers
    on any node.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\": \"Nodes
    with network problems\",\n   \"id\": 21,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 6,\n    \"x\": 6,\n    \"y\": 65\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_tunnel_problems{job=~\\\"$job\\\",
    node=~\\\"$node\\\"} > bool 0)\",\n     \"legendFormat\": \"any problem\"\n    },\n    {\n     \"refId\":
    \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_tunnel_kernel_feature_missing{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"kernel feature missing\"\n    }\n   ],\n   \"description\":
    \"kubectl allod show tunnels names the nodes and the causes.\"\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Repairs\",\n   \"id\": 22,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 6,\n    \"x\": 12,\n    \"y\": 65\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"ops\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (op) (rate(ipam_tunnel_drift_repaired_total{job=~\\\"$job\\\", node=~\\\"$node\\\"}[$__rate_interval]))\",\n     \"legendFormat\":
    \"{{op}}\"\n    }\n   ],\n   \"description\": \"Links, routes and rules that another
    program changed and an agent restored.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Duration of a network update\",\n   \"id\": 23,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 6,\n    \"x\": 18,\n    \"y\": 65\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"s\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"histogram_quantile(0.99, sum by (le)
    (rate(ipam_tunnel_sync_duration_seconds_bucket{job=~\\\"$job\\\", node=~\\\"$node\\\"}[$__rate_interval])))\",\n     \"legendFormat\":
    \"99 %\"\n    }\n   ],\n   \"description\": \"Time to compare the kernel with
    the plan and to write the difference.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Routes to other nodes\",\n   \"id\": 24,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\": 73\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum by (result) (ipam_tunnel_routes{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"{{result}}\"\n    }\n   ],\n   \"description\":
    \"Of all nodes, by their way. Only wireguard is encrypted.\"\n  },\n  {\n   \"type\":
    \"row\",\n   \"title\": \"Services of type LoadBalancer\",\n   \"id\": 25,\n   \"collapsed\":
    false,\n   \"gridPos\": {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\":
    81\n   },\n   \"panels\": []\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Services by result\",\n   \"id\": 26,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 24,\n    \"x\":
    0,\n    \"y\": 82\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"max by (result) (ipam_services{job=~\\\"$job\\\"})\",\n     \"legendFormat\":
    \"{{result}}\"\n    }\n   ],\n   \"description\": \"A result other than Assigned
    says why a Service waits. kubectl allod check names these Services.\"\n  }\n ]\n}\n"'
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
  - 'ConfigMap/allod-dashboard .data.allod.json is "{\n \"title\": \"Allod\",\n \"uid\":
    \"allod\",\n \"tags\": [\n  \"allod\"\n ],\n \"schemaVersion\": 39,\n \"version\":
    1,\n \"editable\": true,\n \"refresh\": \"1m\",\n \"time\": {\n  \"from\": \"now-6h\",\n  \"to\":
    \"now\"\n },\n \"templating\": {\n  \"list\": [\n   {\n    \"name\": \"datasource\",\n    \"label\":
    \"Prometheus\",\n    \"type\": \"datasource\",\n    \"query\": \"prometheus\"\n   },\n   {\n    \"name\":
    \"job\",\n    \"label\": \"Job\",\n    \"type\": \"query\",\n    \"datasource\":
    {\n     \"type\": \"prometheus\",\n     \"uid\": \"${datasource}\"\n    },\n    \"query\":
    \"label_values(ipam_build_info, job)\",\n    \"refresh\": 2,\n    \"multi\": true,\n    \"includeAll\":
    true,\n    \"current\": {\n     \"text\": [\n      \"All\"\n     ],\n     \"value\":
    [\n      \"$__all\"\n     ]\n    }\n   },\n   {\n    \"name\": \"ippool\",\n    \"label\":
    \"Pool\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\":
    \"${datasource}\"\n    },\n    \"query\": \"label_values(ipam_ippool_size{job=~\\\"$job\\\"},
    ippool)\",\n    \"refresh\": 2,\n    \"multi\": true,\n    \"includeAll\": true,\n    \"allValue\":
    \".*\",\n    \"current\": {\n     \"text\": [\n      \"All\"\n     ],\n     \"value\":
    [\n      \"$__all\"\n     ]\n    }\n   },\n   {\n    \"name\": \"node\",\n    \"label\":
    \"Node\",\n    \"type\": \"query\",\n    \"datasource\": {\n     \"type\": \"prometheus\",\n     \"uid\":
    \"${datasource}\"\n    },\n    \"query\": \"label_values(ipam_build_info{job=~\\\"$job\\\"},
    node)\",\n    \"refresh\": 2,\n    \"multi\": true,\n    \"includeAll\": true,\n    \"allValue\":
    \".*\",\n    \"current\": {\n     \"text\": [\n      \"All\"\n     ],\n     \"value\":
    [\n      \"$__all\"\n     ]\n    }\n   }\n  ]\n },\n \"annotations\": {\n  \"list\":
    []\n },\n \"panels\": [\n  {\n   \"type\": \"row\",\n   \"title\": \"Health\",\n   \"id\":
    27,\n   \"collapsed\": false,\n   \"gridPos\": {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\":
    0,\n    \"y\": 0\n   },\n   \"panels\": []\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Agents\",\n   \"id\": 28,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    0,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"red\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"green\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"count(ipam_del_queue_length{job=~\\\"$job\\\", node=~\\\"$node\\\"})\",\n     \"legendFormat\":
    \"Agents\",\n     \"instant\": true\n    }\n   ],\n   \"description\": \"Agents
    that Prometheus scrapes. Compare this with the number of nodes.\",\n   \"options\":
    {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Unhealthy nodes\",\n   \"id\": 29,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    4,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum(max by (instance) (ipam_node_condition_failed{job=~\\\"$job\\\", node=~\\\"$node\\\"}))\",\n     \"legendFormat\":
    \"Unhealthy nodes\",\n     \"instant\": true\n    }\n   ],\n   \"description\":
    \"Nodes whose report has a failed condition. \\\"kubectl allod status\\\" gives
    the cause.\",\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Active collectors\",\n   \"id\": 30,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    8,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"red\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"green\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum(ipam_gc_leader{job=~\\\"$job\\\"})\",\n     \"legendFormat\": \"Active collectors\",\n     \"instant\":
    true\n    }\n   ],\n   \"description\": \"Exactly one collector should be the
    leader.\",\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Full pools\",\n   \"id\": 31,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    12,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum((ipam_ippool_available{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"} == bool
    0) * ipam_ippool_allocatable{job=~\\\"$job\\\"})\",\n     \"legendFormat\": \"Full
    pools\",\n     \"instant\": true\n    }\n   ],\n   \"description\": \"Active pools
    without a free IP address.\",\n   \"options\": {\n    \"reduceOptions\": {\n     \"calcs\":
    [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\": \"value\",\n    \"graphMode\":
    \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\": \"Broken paths\",\n   \"id\":
    32,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\": 16,\n    \"y\": 1\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0,\n     \"noValue\":
    \"unknown\",\n     \"thresholds\": {\n      \"mode\": \"absolute\",\n      \"steps\":
    [\n       {\n        \"color\": \"text\",\n        \"value\": null\n       },\n       {\n        \"color\":
    \"green\",\n        \"value\": 0\n       },\n       {\n        \"color\": \"red\",\n        \"value\":
    1\n       }\n      ]\n     }\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_peer_paths{job=~\\\"$job\\\",
    node=~\\\"$node\\\", result=~\\\"TunnelBlocked|MTUTooSmall|NoRoute\\\"})\",\n     \"legendFormat\":
    \"Broken paths\",\n     \"instant\": true\n    }\n   ],\n   \"description\": \"Probed
    paths with a blocked tunnel, an MTU that is too small, or no route.\",\n   \"options\":
    {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"stat\",\n   \"title\":
    \"Failed allocations\",\n   \"id\": 33,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 4,\n    \"w\": 4,\n    \"x\":
    20,\n    \"y\": 1\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0,\n     \"noValue\": \"unknown\",\n     \"thresholds\":
    {\n      \"mode\": \"absolute\",\n      \"steps\": [\n       {\n        \"color\":
    \"text\",\n        \"value\": null\n       },\n       {\n        \"color\": \"green\",\n        \"value\":
    0\n       },\n       {\n        \"color\": \"red\",\n        \"value\": 1\n       }\n      ]\n     }\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"ceil(sum(increase(ipam_assign_duration_seconds_count{job=~\\\"$job\\\", node=~\\\"$node\\\",
    result=~\\\"exhausted|config|unavailable\\\"}[10m])))\",\n     \"legendFormat\":
    \"Failed allocations\",\n     \"instant\": true\n    }\n   ],\n   \"description\":
    \"Requests for a pod IP address that failed in the last ten minutes.\",\n   \"options\":
    {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"value\",\n    \"graphMode\": \"none\"\n   }\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Failed conditions by node\",\n   \"id\": 34,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 12,\n    \"x\": 0,\n    \"y\": 5\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"topk(20, max by (node, condition)
    (ipam_node_condition_failed{job=~\\\"$job\\\", node=~\\\"$node\\\"}) > 0)\",\n     \"legendFormat\":
    \"{{node}} {{condition}}\"\n    }\n   ],\n   \"description\": \"Up to 20 failed
    conditions of NodeReports. The panel is empty while all nodes are healthy.\"\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Time until the pool is full\",\n   \"id\": 35,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 12,\n    \"x\": 12,\n    \"y\": 5\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"dtdurations\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"max by (ippool) (ipam_ippool_available{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"})
    / -(deriv((max by (ippool) (ipam_ippool_available{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"}))[6h:5m])
    < 0)\",\n     \"legendFormat\": \"{{ippool}}\"\n    }\n   ],\n   \"description\":
    \"An estimate from the last six hours. A pool whose use is not growing has no
    line.\"\n  },\n  {\n   \"type\": \"row\",\n   \"title\": \"Pools\",\n   \"id\":
    1,\n   \"collapsed\": false,\n   \"gridPos\": {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\":
    0,\n    \"y\": 13\n   },\n   \"panels\": []\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Pool usage\",\n   \"id\": 2,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\":
    0,\n    \"y\": 14\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"percentunit\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"1 - ipam_ippool_available{job=~\\\"$job\\\",
    ippool=~\\\"$ippool\\\"} / (ipam_ippool_size{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"}
    - ipam_ippool_reserved{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"})\",\n     \"legendFormat\":
    \"{{ippool}}\"\n    }\n   ],\n   \"description\": \"The share of usable IP addresses
    that are allocated or in their cooldown.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Free IP addresses\",\n   \"id\": 3,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\":
    8,\n    \"y\": 14\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"ipam_ippool_available{job=~\\\"$job\\\",
    ippool=~\\\"$ippool\\\"}\",\n     \"legendFormat\": \"{{ippool}}\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"IP addresses in cooldown\",\n   \"id\": 4,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 16,\n    \"y\": 14\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"ipam_ippool_cooling{job=~\\\"$job\\\", ippool=~\\\"$ippool\\\"}\",\n     \"legendFormat\":
    \"{{ippool}}\"\n    }\n   ],\n   \"description\": \"These addresses were released
    less than ipCooldownSeconds ago.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Allocated IP addresses, top 10 nodes\",\n   \"id\": 5,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 8,\n    \"x\": 0,\n    \"y\": 22\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"topk(10, sum by (node) (ipam_allocations_in_use{job=~\\\"$job\\\",
    node=~\\\"$node\\\", ippool=~\\\"$ippool\\\"}))\",\n     \"legendFormat\": \"{{node}}\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"IP addresses borrowed from other nodes\",\n   \"id\":
    6,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 8,\n    \"y\": 22\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (ippool) (ipam_allocations_borrowed{job=~\\\"$job\\\", node=~\\\"$node\\\",
    ippool=~\\\"$ippool\\\"})\",\n     \"legendFormat\": \"{{ippool}}\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Blocks\",\n   \"id\": 7,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 16,\n    \"y\": 22\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (ippool) (ipam_blocks{job=~\\\"$job\\\", node=~\\\"$node\\\", ippool=~\\\"$ippool\\\"})\",\n     \"legendFormat\":
    \"{{ippool}}\"\n    }\n   ]\n  },\n  {\n   \"type\": \"row\",\n   \"title\": \"IP
    allocation\",\n   \"id\": 8,\n   \"collapsed\": false,\n   \"gridPos\": {\n    \"h\":
    1,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\": 30\n   },\n   \"panels\": []\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Allocations by result\",\n   \"id\": 9,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 0,\n    \"y\": 31\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"ops\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (result) (rate(ipam_assign_duration_seconds_count{job=~\\\"$job\\\",
    node=~\\\"$node\\\"}[$__rate_interval]))\",\n     \"legendFormat\": \"{{result}}\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Allocation latency\",\n   \"id\": 10,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 8,\n    \"y\": 31\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"s\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"histogram_quantile(0.5, sum by (le) (rate(ipam_assign_duration_seconds_bucket{job=~\\\"$job\\\",
    node=~\\\"$node\\\"}[$__rate_interval])))\",\n     \"legendFormat\": \"median\"\n    },\n    {\n     \"refId\":
    \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"histogram_quantile(0.99, sum by (le)
    (rate(ipam_assign_duration_seconds_bucket{job=~\\\"$job\\\", node=~\\\"$node\\\"}[$__rate_interval])))\",\n     \"legendFormat\":
    \"99th percentile\"\n    }\n   ]\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Queued and failed releases\",\n   \"id\": 11,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 8,\n    \"x\": 16,\n    \"y\": 31\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_del_queue_length{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"queued\"\n    },\n    {\n     \"refId\":
    \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_del_queue_dead_letters{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"failed\"\n    }\n   ]\n  },\n  {\n   \"type\":
    \"row\",\n   \"title\": \"Collector\",\n   \"id\": 12,\n   \"collapsed\": false,\n   \"gridPos\":
    {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\": 39\n   },\n   \"panels\":
    []\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\": \"Leaked IP addresses\",\n   \"id\":
    13,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 0,\n    \"y\": 40\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (ippool) (ipam_allocations_gc_candidates{job=~\\\"$job\\\", node=~\\\"$node\\\",
    ippool=~\\\"$ippool\\\"})\",\n     \"legendFormat\": \"{{ippool}}\"\n    }\n   ],\n   \"description\":
    \"The collector releases them after leakGracePeriod.\"\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Leaks released per hour, top 10 nodes\",\n   \"id\":
    14,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 8,\n    \"y\": 40\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"topk(10, sum by (node) (increase(ipam_allocations_gc_reclamations{job=~\\\"$job\\\",
    node=~\\\"$node\\\", ippool=~\\\"$ippool\\\"}[1h])))\",\n     \"legendFormat\":
    \"{{node}}\"\n    }\n   ]\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Collector failures\",\n   \"id\": 15,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\":
    16,\n    \"y\": 40\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum by (op) (increase(ipam_gc_failures_total{job=~\\\"$job\\\"}[$__rate_interval]))\",\n     \"legendFormat\":
    \"{{op}}\"\n    }\n   ]\n  },\n  {\n   \"type\": \"stat\",\n   \"title\": \"Leader\",\n   \"id\":
    16,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 8,\n    \"x\": 0,\n    \"y\": 48\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"ipam_gc_leader{job=~\\\"$job\\\"} == 1\",\n     \"legendFormat\": \"{{instance}}\"\n    }\n   ],\n   \"options\":
    {\n    \"reduceOptions\": {\n     \"calcs\": [\n      \"lastNotNull\"\n     ]\n    },\n    \"colorMode\":
    \"none\",\n    \"textMode\": \"name\"\n   }\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Duration of a leak check\",\n   \"id\": 17,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 8,\n    \"x\": 8,\n    \"y\": 48\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"s\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"rate(ipam_gc_pass_duration_seconds_sum{job=~\\\"$job\\\"}[10m])
    / rate(ipam_gc_pass_duration_seconds_count{job=~\\\"$job\\\"}[10m])\",\n     \"legendFormat\":
    \"{{instance}}\"\n    }\n   ]\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"API server requests\",\n   \"id\": 18,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 8,\n    \"x\": 16,\n    \"y\": 48\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"reqps\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum by (verb, resource) (rate(ipam_api_requests_total{job=~\\\"$job\\\",
    node=~\\\"$node\\\"}[$__rate_interval]))\",\n     \"legendFormat\": \"{{verb}}
    {{resource}}\"\n    }\n   ],\n   \"description\": \"Requests of the collector
    and the agents.\"\n  },\n  {\n   \"type\": \"row\",\n   \"title\": \"Tunnels\",\n   \"id\":
    19,\n   \"collapsed\": false,\n   \"gridPos\": {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\":
    0,\n    \"y\": 56\n   },\n   \"panels\": []\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Probed paths by result\",\n   \"id\": 36,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\": 57\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum by (result) (ipam_peer_paths{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"{{result}}\"\n    }\n   ],\n   \"description\":
    \"Each agent probes up to eight other nodes. \\\"kubectl allod status\\\" names
    the nodes of a broken path.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Peers\",\n   \"id\": 20,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 6,\n    \"x\":
    0,\n    \"y\": 65\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"min(ipam_tunnel_peers{job=~\\\"$job\\\",
    node=~\\\"$node\\\", result=\\\"routed\\\"})\",\n     \"legendFormat\": \"routed\"\n    },\n    {\n     \"refId\":
    \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"max(ipam_tunnel_peers{job=~\\\"$job\\\",
    node=~\\\"$node\\\", result=\\\"unreachable\\\"})\",\n     \"legendFormat\": \"unreachable\"\n    }\n   ],\n   \"description\":
    \"The lowest number of routed peers and the highest number of unreachable peers
    on any node.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\": \"Nodes
    with network problems\",\n   \"id\": 21,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 6,\n    \"x\": 6,\n    \"y\": 65\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_tunnel_problems{job=~\\\"$job\\\",
    node=~\\\"$node\\\"} > bool 0)\",\n     \"legendFormat\": \"any problem\"\n    },\n    {\n     \"refId\":
    \"B\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum(ipam_tunnel_kernel_feature_missing{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"kernel feature missing\"\n    }\n   ],\n   \"description\":
    \"kubectl allod show tunnels names the nodes and the causes.\"\n  },\n  {\n   \"type\":
    \"timeseries\",\n   \"title\": \"Repairs\",\n   \"id\": 22,\n   \"datasource\":
    {\n    \"type\": \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\":
    {\n    \"h\": 8,\n    \"w\": 6,\n    \"x\": 12,\n    \"y\": 65\n   },\n   \"fieldConfig\":
    {\n    \"defaults\": {\n     \"unit\": \"ops\",\n     \"min\": 0\n    },\n    \"overrides\":
    []\n   },\n   \"targets\": [\n    {\n     \"refId\": \"A\",\n     \"datasource\":
    {\n      \"type\": \"prometheus\",\n      \"uid\": \"${datasource}\"\n     },\n     \"expr\":
    \"sum by (op) (rate(ipam_tunnel_drift_repaired_total{job=~\\\"$job\\\", node=~\\\"$node\\\"}[$__rate_interval]))\",\n     \"legendFormat\":
    \"{{op}}\"\n    }\n   ],\n   \"description\": \"Links, routes and rules that another
    program changed and an agent restored.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Duration of a network update\",\n   \"id\": 23,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 6,\n    \"x\": 18,\n    \"y\": 65\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"s\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"histogram_quantile(0.99, sum by (le)
    (rate(ipam_tunnel_sync_duration_seconds_bucket{job=~\\\"$job\\\", node=~\\\"$node\\\"}[$__rate_interval])))\",\n     \"legendFormat\":
    \"99 %\"\n    }\n   ],\n   \"description\": \"Time to compare the kernel with
    the plan and to write the difference.\"\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Routes to other nodes\",\n   \"id\": 24,\n   \"datasource\": {\n    \"type\":
    \"prometheus\",\n    \"uid\": \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\":
    8,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\": 73\n   },\n   \"fieldConfig\": {\n    \"defaults\":
    {\n     \"unit\": \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"sum by (result) (ipam_tunnel_routes{job=~\\\"$job\\\",
    node=~\\\"$node\\\"})\",\n     \"legendFormat\": \"{{result}}\"\n    }\n   ],\n   \"description\":
    \"Of all nodes, by their way. Only wireguard is encrypted.\"\n  },\n  {\n   \"type\":
    \"row\",\n   \"title\": \"Services of type LoadBalancer\",\n   \"id\": 25,\n   \"collapsed\":
    false,\n   \"gridPos\": {\n    \"h\": 1,\n    \"w\": 24,\n    \"x\": 0,\n    \"y\":
    81\n   },\n   \"panels\": []\n  },\n  {\n   \"type\": \"timeseries\",\n   \"title\":
    \"Services by result\",\n   \"id\": 26,\n   \"datasource\": {\n    \"type\": \"prometheus\",\n    \"uid\":
    \"${datasource}\"\n   },\n   \"gridPos\": {\n    \"h\": 8,\n    \"w\": 24,\n    \"x\":
    0,\n    \"y\": 82\n   },\n   \"fieldConfig\": {\n    \"defaults\": {\n     \"unit\":
    \"short\",\n     \"min\": 0\n    },\n    \"overrides\": []\n   },\n   \"targets\":
    [\n    {\n     \"refId\": \"A\",\n     \"datasource\": {\n      \"type\": \"prometheus\",\n      \"uid\":
    \"${datasource}\"\n     },\n     \"expr\": \"max by (result) (ipam_services{job=~\\\"$job\\\"})\",\n     \"legendFormat\":
    \"{{result}}\"\n    }\n   ],\n   \"description\": \"A result other than Assigned
    says why a Service waits. kubectl allod check names these Services.\"\n  }\n ]\n}\n"'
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
