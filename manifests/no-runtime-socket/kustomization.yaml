# Keeps the agent away from the container runtime's socket (docs/security.md). Add it to your overlay, after no-pod-network:
#
#   resources: [../manifests]
#   components: [../manifests/no-runtime-socket]
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
- target: { kind: DaemonSet, name: allod-agent }
  patch: |-
    - { op: test, path: /spec/template/spec/containers/0/volumeMounts/7/name, value: crio }
    - { op: remove, path: /spec/template/spec/containers/0/volumeMounts/7 }
    - { op: test, path: /spec/template/spec/containers/0/volumeMounts/6/name, value: k3s }
    - { op: remove, path: /spec/template/spec/containers/0/volumeMounts/6 }
    - { op: test, path: /spec/template/spec/containers/0/volumeMounts/3/name, value: containerd }
    - { op: remove, path: /spec/template/spec/containers/0/volumeMounts/3 }
    - { op: test, path: /spec/template/spec/volumes/7/name, value: crio }
    - { op: remove, path: /spec/template/spec/volumes/7 }
    - { op: test, path: /spec/template/spec/volumes/6/name, value: k3s }
    - { op: remove, path: /spec/template/spec/volumes/6 }
    - { op: test, path: /spec/template/spec/volumes/4/name, value: containerd }
    - { op: remove, path: /spec/template/spec/volumes/4 }
    - { op: add, path: /spec/template/spec/containers/0/env/-, value: { name: ALLOD_CRI_SOCKET, value: "off" } }
- patch: |-    # by name, because no-pod-network changes the indexes of these entries
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: { name: allod-agent }
    spec:
      template:
        spec:
          containers: [{ name: agent, volumeMounts: [{ mountPath: /var/run/netns, $patch: delete }] }]
          volumes: [{ name: netns, $patch: delete }]
  target: { kind: DaemonSet, name: allod-agent }
