# Refuses an older CRD that lacks a field which a pool or a reservation uses, because the API server would drop that field.
# A policy runs once for each object of its one kind of parameter, so each kind has its own. See docs/upgrade.md#roll-back.
#
# The policies stay as long as the CRDs: uninstall-cluster finds them by their label, and removes their finalizer.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: allod-protect-fields
  labels: { ipam.allod.io/protects: crds }
  finalizers: [ipam.allod.io/protects-crds]
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  failurePolicy: Ignore
  paramKind: { apiVersion: ipam.allod.io/v1alpha1, kind: IPPool }
  matchConstraints:
    resourceRules:
    - apiGroups: [apiextensions.k8s.io]
      apiVersions: ["*"]
      operations: [UPDATE]
      resources: [customresourcedefinitions]
      resourceNames: [ippools.ipam.allod.io]
  variables:
  - name: known
    expression: dyn(object).spec.versions.filter(v, v.storage)[0].schema.openAPIV3Schema.properties.spec.properties
  # The chart sets these again at the next upgrade.
  - name: inherited
    expression: dyn(params).metadata.?annotations[?'ipam.allod.io/inherited'].orValue('').split(',')
  - name: dropped
    expression: >-
      dyn(params).spec.filter(field, !(field in variables.inherited) && (!(field in variables.known) ||
        variables.known[field].?items.?properties.hasValue() &&
        dyn(params).spec[field].exists(item, item.exists(inner, !(inner in variables.known[field].items.properties)))))
  validations:
  - expression: size(variables.dropped) == 0
    messageExpression: >-
      'the CRD is older than the installed one, and pool ' + string(dyn(params).metadata.name) + ' would lose settings in spec.' + string(variables.dropped[0]) +
      '. Keep the installed CRDs with the Helm value crds.enabled=false, or leave them out of the manifests. Follow docs/upgrade.md#roll-back, also to complete this rollback'
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: allod-protect-fields
  labels: { ipam.allod.io/protects: crds }
  finalizers: [ipam.allod.io/protects-crds]
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  policyName: allod-protect-fields
  validationActions: [Deny]
  paramRef: { selector: {}, parameterNotFoundAction: Allow }
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: allod-protect-reservations
  labels: { ipam.allod.io/protects: crds }
  finalizers: [ipam.allod.io/protects-crds]
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  failurePolicy: Ignore
  paramKind: { apiVersion: ipam.allod.io/v1alpha1, kind: IPReservation }
  matchConstraints:
    resourceRules:
    - apiGroups: [apiextensions.k8s.io]
      apiVersions: ["*"]
      operations: [UPDATE]
      resources: [customresourcedefinitions]
      resourceNames: [ipreservations.ipam.allod.io]
  variables:
  - name: known
    expression: dyn(object).spec.versions.filter(v, v.storage)[0].schema.openAPIV3Schema.properties.spec.properties
  - name: dropped
    expression: >-
      dyn(params).spec.filter(field, !(field in variables.known) ||
        variables.known[field].?items.?properties.hasValue() &&
        dyn(params).spec[field].exists(item, item.exists(inner, !(inner in variables.known[field].items.properties))))
  validations:
  - expression: size(variables.dropped) == 0
    messageExpression: >-
      'the CRD is older than the installed one, and reservation ' + string(dyn(params).metadata.name) + ' would lose settings in spec.' + string(variables.dropped[0]) +
      '. Keep the installed CRDs with the Helm value crds.enabled=false, or leave them out of the manifests. Follow docs/upgrade.md#roll-back, also to complete this rollback'
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: allod-protect-reservations
  labels: { ipam.allod.io/protects: crds }
  finalizers: [ipam.allod.io/protects-crds]
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  policyName: allod-protect-reservations
  validationActions: [Deny]
  paramRef: { selector: {}, parameterNotFoundAction: Allow }
