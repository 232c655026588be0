---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    controller-gen.kubebuilder.io/version: v0.23.0
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: addressspacehandles.ipam.allod.io
spec:
  group: ipam.allod.io
  names:
    categories:
    - allod
    kind: AddressSpaceHandle
    listKind: AddressSpaceHandleList
    plural: addressspacehandles
    singular: addressspacehandle
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .metadata.labels.ipam\.allod\.io/address-space
      name: AddressSpace
      type: string
    - jsonPath: .spec.handle
      name: Handle
      type: string
    - jsonPath: .spec.addresses
      name: Addresses
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          AddressSpaceHandle is an IPAMHandle in an address space other than the default one. Its name begins with
          the name of the space. Written by the library.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: IPAMHandleSpec has the exact addresses of a handle.
            properties:
              addresses:
                description: Addresses are the addresses of the handle.
                items:
                  maxLength: 64
                  type: string
                  x-kubernetes-validations:
                  - messageExpression: '''"'' + self + ''" is no address'''
                    rule: isIP(self)
                maxItems: 1024
                type: array
                x-kubernetes-list-type: atomic
              handle:
                description: Handle is the handle ID. It cannot change.
                maxLength: 4096
                type: string
                x-kubernetes-validations:
                - message: missing
                  rule: self != ''
                - message: the handle cannot change; create another object
                  rule: self == oldSelf
              releasing:
                description: Releasing is set before the addresses are freed.
                type: boolean
            required:
            - handle
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: 'metadata.name: a handle is named after its address space and its
            ID, with a dot between them'
          rule: self.metadata.name.matches('^[a-z0-9-]{1,63}[.]') && (self.metadata.name.substring(self.metadata.name.indexOf('.')
            + 1) == self.spec.handle || self.metadata.name.substring(self.metadata.name.indexOf('.')
            + 1).matches('^([a-z0-9][a-z0-9-]{0,199}-)?[a-z2-7]{52}$'))
    served: true
    storage: true
    subresources: {}
