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
  name: blockaffinities.ipam.allod.io
spec:
  group: ipam.allod.io
  names:
    categories:
    - allod
    kind: BlockAffinity
    listKind: BlockAffinityList
    plural: blockaffinities
    shortNames:
    - ba
    singular: blockaffinity
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.state
      name: State
      type: string
    - jsonPath: .spec.type
      name: Type
      type: string
    - jsonPath: .spec.name
      name: Owner
      type: string
    - jsonPath: .spec.cidr
      name: CIDR
      type: string
    - jsonPath: .spec.pool
      name: Pool
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: BlockAffinity gives a block to an owner. Written by the library.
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
            description: BlockAffinitySpec names owner and block. The name of the
              object is never parsed.
            properties:
              blockSequence:
                description: BlockSequence is the sequence of the block when it was
                  claimed, in decimal.
                maxLength: 20
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is not an unsigned 64-bit
                    integer'''
                  rule: self.matches('^([0-9]{1,20})?$') && (self.size() < 20 || self
                    <= '18446744073709551615')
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
              name:
                description: Name is the node, or the virtual owner. It cannot change.
                maxLength: 4096
                type: string
                x-kubernetes-validations:
                - message: missing
                  rule: self != ''
                - message: the owner cannot change; create another object
                  rule: self == oldSelf
              pendingSince:
                description: |-
                  PendingSince is the start of the request that made the affinity pending. Any text that is
                  no time reads as unknown.
                maxLength: 64
                type: string
              pool:
                description: Pool is the pool of the block.
                maxLength: 253
                type: string
              state:
                description: |-
                  State is pending, confirmed or pendingDeletion. Only confirmed gives the block to the
                  owner. Empty reads as pending.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is none of pending, confirmed
                    and pendingDeletion'''
                  rule: self in ['', 'pending', 'confirmed', 'pendingDeletion']
              type:
                description: Type is host or virtual; empty reads as host. It cannot
                  change.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is neither host nor virtual'''
                  rule: self in ['', 'host', 'virtual']
            required:
            - cidr
            - name
            type: object
            x-kubernetes-validations:
            - fieldPath: .type
              message: the type cannot change; create another object
              rule: '(has(self.type) && self.type.size() > 0 ? self.type : ''host'')
                == (has(oldSelf.type) && oldSelf.type.size() > 0 ? oldSelf.type :
                ''host'')'
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - messageExpression: '''metadata.name: an affinity is named after its owner
            and its CIDR: '' + ((!has(self.spec.type) || self.spec.type != ''virtual'')
            && self.spec.name.matches(''^[a-z0-9]([a-z0-9-]*[a-z0-9])?([.][a-z0-9]([a-z0-9-]*[a-z0-9])?)*$'')
            && (self.spec.name + ''.'' + (self.spec.cidr.startsWith('':'') ? ''0''
            : "") + self.spec.cidr.replace(''.'', ''-'').replace('':'', ''-'').replace(''/'',
            ''-'')).size() <= 253 ? self.spec.name + ''.'' + (self.spec.cidr.startsWith('':'')
            ? ''0'' : "") + self.spec.cidr.replace(''.'', ''-'').replace('':'', ''-'').replace(''/'',
            ''-'') : ''what is readable of them, a hyphen, and a hash of 52 characters'')'
          rule: 'self.spec.name.size() == 0 || !(isCIDR(self.spec.cidr) && cidr(self.spec.cidr).masked()
            in [cidr(self.spec.cidr)] && ip.isCanonical(self.spec.cidr.substring(0,
            self.spec.cidr.indexOf(''/'')))) || ((!has(self.spec.type) || self.spec.type
            != ''virtual'') && self.spec.name.matches(''^[a-z0-9]([a-z0-9-]*[a-z0-9])?([.][a-z0-9]([a-z0-9-]*[a-z0-9])?)*$'')
            && (self.spec.name + ''.'' + (self.spec.cidr.startsWith('':'') ? ''0''
            : "") + self.spec.cidr.replace(''.'', ''-'').replace('':'', ''-'').replace(''/'',
            ''-'')).size() <= 253 ? self.metadata.name == self.spec.name + ''.'' +
            (self.spec.cidr.startsWith('':'') ? ''0'' : "") + self.spec.cidr.replace(''.'',
            ''-'').replace('':'', ''-'').replace(''/'', ''-'') : self.metadata.name.matches(''^([a-z0-9][a-z0-9-]{0,199}-)?[a-z2-7]{52}$''))'
    selectableFields:
    - jsonPath: .spec.cidr
    - jsonPath: .spec.name
    - jsonPath: .spec.type
    - jsonPath: .spec.state
    served: true
    storage: true
    subresources: {}
