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
  name: addressspaceblocks.ipam.allod.io
spec:
  group: ipam.allod.io
  names:
    categories:
    - allod
    kind: AddressSpaceBlock
    listKind: AddressSpaceBlockList
    plural: addressspaceblocks
    singular: addressspaceblock
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .metadata.labels.ipam\.allod\.io/address-space
      name: AddressSpace
      type: string
    - jsonPath: .spec.cidr
      name: CIDR
      type: string
    - jsonPath: .spec.affinity
      name: Affinity
      type: string
    - jsonPath: .metadata.labels.ipam\.allod\.io/pool
      name: Pool
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          AddressSpaceBlock is an IPAMBlock in an address space other than the default one. Its name begins with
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
            description: |-
              IPAMBlockSpec is [block.Wire] with its field names in JSON. Unknown fields stay as they were
              read, so that an update by an older version keeps the fields of a newer version.
            properties:
              affinity:
                description: Affinity is the owner, host:<node> or virtual:<name>;
                  empty if there is none.
                maxLength: 4096
                type: string
              cidr:
                description: CIDR is the block. It cannot change.
                maxLength: 49
                type: string
                x-kubernetes-validations:
                - messageExpression: 'self.contains(''ffff:'') ? self + '' is an IPv4-mapped
                    IPv6 CIDR, or no CIDR; write it as IPv4, like 10.0.0.0/16'' :
                    ''"'' + self + ''" is no CIDR such as 10.0.0.0/16'''
                  rule: isCIDR(self)
                - messageExpression: self + ' has host bits set; write them as 0'
                  rule: '!isCIDR(self) || cidr(self).masked() in [cidr(self)]'
                - messageExpression: 'self + '' is not in canonical form: lower case,
                    zeros shortened, as in fd00::40/122'''
                  rule: '!isCIDR(self) || ip.isCanonical(self.substring(0, self.indexOf(''/'')))'
                - message: 'is larger than a block may be: /24 to /32, /120 to /128'
                  rule: '!isCIDR(self) || (cidr(self).ip().family() == 4 ? cidr(self).prefixLength()
                    >= 24 : cidr(self).prefixLength() >= 120)'
                - message: the CIDR cannot change; create another object
                  rule: self == oldSelf
              claimedAt:
                description: ClaimedAt is the time at which the owner got the block.
                maxLength: 64
                type: string
              format:
                description: |-
                  Format is the version of the format. Older versions read a block of a newer format, but
                  do not write it.
                minimum: 1
                type: integer
              queue:
                description: 'Queue has the free ordinals, longest free first: "7,0-3,5".'
                maxLength: 4096
                type: string
              sequence:
                description: Sequence is the last sequence number that was used. It
                  only grows (INV-15).
                format: int64
                minimum: 0
                type: integer
                x-kubernetes-validations:
                - message: a sequence only grows
                  rule: self >= oldSelf
              slots:
                description: |-
                  Slots has one line for each ordinal that is not free: ordinal, state, handle,
                  sequence, key=value fields.
                items:
                  type: string
                type: array
                x-kubernetes-list-type: atomic
            required:
            - cidr
            - format
            type: object
            x-kubernetes-preserve-unknown-fields: true
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: 'metadata.name: a block is named after its address space and its
            CIDR, as in blue.10-0-0-0-26'
          rule: 'self.metadata.name.matches(''^[a-z0-9-]{1,63}[.]'') && self.metadata.name.substring(self.metadata.name.indexOf(''.'')
            + 1) == (self.spec.cidr.startsWith('':'') ? ''0'' : "") + self.spec.cidr.replace(''.'',
            ''-'').replace('':'', ''-'').replace(''/'', ''-'')'
    served: true
    storage: true
    subresources: {}
