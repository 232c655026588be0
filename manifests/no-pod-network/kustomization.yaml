# Installs Allod only for secondary networks and Services, like the chart without values (docs/install.md#install-beside-another-cni-plugin).
# Add it to your overlay, before any other component:
#
#   resources: [../manifests]
#   components: [../manifests/no-pod-network]
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
- target: { name: allod-network-policy }    # all objects of the enforcer
  patch: |-
    $patch: delete
    kind: Any
    metadata: { name: any }
- target: { kind: DaemonSet, name: allod-agent }
  patch: |-
    - { op: remove, path: /spec/template/spec/containers/0/securityContext/capabilities/add }
    - { op: test, path: /spec/template/spec/containers/0/env/5/name, value: ALLOD_SYSCTL_DIR }
    - { op: remove, path: /spec/template/spec/containers/0/env/5 }
    - { op: test, path: /spec/template/spec/containers/0/volumeMounts/5/name, value: cni-conf }
    - { op: add, path: /spec/template/spec/containers/0/volumeMounts/5/readOnly, value: true }
    - { op: test, path: /spec/template/spec/containers/0/volumeMounts/8/name, value: sysctls }
    - { op: remove, path: /spec/template/spec/containers/0/volumeMounts/8 }
    - { op: test, path: /spec/template/spec/volumes/8/name, value: sysctls }
    - { op: remove, path: /spec/template/spec/volumes/8 }
    - { op: add, path: /spec/template/spec/initContainers/0/env/-, value: { name: ALLOD_CONFLIST, value: none } }
    - { op: add, path: /spec/template/spec/containers/0/env/-, value: { name: ALLOD_CONFLIST, value: none } }
    - { op: add, path: /spec/template/spec/containers/0/env/-, value: { name: ALLOD_WITHOUT_POD_NETWORK, value: "true" } }
- target: { kind: Deployment, name: allod-gc }
  patch: |-
    - { op: add, path: /spec/template/spec/containers/0/env/-, value: { name: ALLOD_WITHOUT_POD_NETWORK, value: "true" } }
- target: { kind: ClusterRole, name: allod-agent }
  patch: |-
    - { op: test, path: /rules/11/resources/0, value: servicecidrs }
    - { op: remove, path: /rules/11 }
    - { op: test, path: /rules/10/resources/0, value: tunnelendpoints }
    - { op: remove, path: /rules/10 }
- target: { kind: ClusterRole, name: allod-gc }
  patch: |-
    - { op: test, path: /rules/19/resources/0, value: nodes/status }
    - { op: remove, path: /rules/19 }
    - { op: test, path: /rules/17/resources/0, value: networkpolicies }
    - { op: remove, path: /rules/17 }
    - { op: test, path: /rules/4/resources/0, value: tunnelendpoints }
    - { op: remove, path: /rules/4 }
