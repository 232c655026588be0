# Makes the node agent serve the profile webhook of DRANET (docs/secondary-networks.md#dranet). It is optional. Add it to your overlay:
#
#   resources: [../manifests]
#   components: [../manifests/dranet]
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
- target: { kind: DaemonSet, name: allod-agent }
  patch: |-
    - op: add
      path: /spec/template/spec/containers/0/env/-
      value: { name: ALLOD_DRANET_SOCKET, value: /var/run/dranet/webhook.sock }
    - op: add
      path: /spec/template/spec/containers/0/volumeMounts/-
      value: { name: dranet, mountPath: /var/run/dranet }
    - op: add
      path: /spec/template/spec/volumes/-
      value: { name: dranet, hostPath: { path: /var/run/dranet, type: DirectoryOrCreate } }
