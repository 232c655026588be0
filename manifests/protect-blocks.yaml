# Refuses to delete a block with allocated addresses, because the block is their only record. It also refuses to delete
# Allod's CRDs, because the objects that go with a CRD do not pass through admission. See docs/security.md.
#
# The policy stays as long as the CRDs: uninstall-cluster finds it by its label, and removes its finalizer.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: allod-protect-blocks
  labels: { ipam.allod.io/protects: crds }
  finalizers: [ipam.allod.io/protects-crds]
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
    - apiGroups: [ipam.allod.io]
      apiVersions: ["*"]
      operations: [DELETE]
      resources: [ipamblocks, addressspaceblocks]
    - apiGroups: [apiextensions.k8s.io]
      apiVersions: ["*"]
      operations: [DELETE]
      resources: [customresourcedefinitions]
  variables:
  - name: isCRD
    expression: request.resource.resource == 'customresourcedefinitions'
  # A line that cannot be read counts as allocated (ipam/block/line.go).
  - name: isEmpty
    expression: dyn(oldObject).?spec.?slots.orValue([]).all(line, line.matches('^[0-9]+ cooling ') || line.contains(' type=windowsReserved') || line.contains(' type=foreign '))
  - name: isAllowed
    expression: dyn(oldObject).metadata.?annotations[?'ipam.allod.io/allow-deletion'].orValue('') == 'true'
  # The rollback to whereabouts deletes each block at the version that it has copied.
  # kubectl sends no such precondition. A pool that it shares with converted Services can have their name.
  - name: isRollback
    expression: >-
      dyn(oldObject).metadata.?labels[?'ipam.allod.io/pool'].orValue('').matches('^(whereabouts|lb)-') &&
      dyn(request.options).?preconditions.?resourceVersion.hasValue()
  validations:
  - expression: variables.isCRD || variables.isEmpty || variables.isAllowed || variables.isRollback
    message: >-
      the block has allocated IP addresses, and is their only record; see "kubectl allod show addresses".
      To delete it anyway, annotate it with ipam.allod.io/allow-deletion=true
    reason: Forbidden
  - expression: "!variables.isCRD || dyn(oldObject).spec.group != 'ipam.allod.io' || variables.isAllowed"
    message: >-
      the CRD has records that keep IP addresses from being lost or given twice. To keep Allod, apply its manifests again.
      To remove it, apply them again and run "kubectl allod uninstall-cluster".
      To delete the CRD anyway, annotate it with ipam.allod.io/allow-deletion=true
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: allod-protect-blocks
  labels: { ipam.allod.io/protects: crds }
  finalizers: [ipam.allod.io/protects-crds]
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  policyName: allod-protect-blocks
  validationActions: [Deny]
