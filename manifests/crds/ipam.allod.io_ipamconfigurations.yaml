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
  name: ipamconfigurations.ipam.allod.io
spec:
  group: ipam.allod.io
  names:
    categories:
    - allod
    kind: IPAMConfiguration
    listKind: IPAMConfigurationList
    plural: ipamconfigurations
    shortNames:
    - ipamconfig
    singular: ipamconfiguration
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.strictAffinity
      name: Strict
      type: boolean
    - jsonPath: .spec.maxBlocksPerHost
      name: Blocks/Host
      type: integer
    - jsonPath: .spec.ipCooldownSeconds
      name: Cooldown
      type: integer
    - jsonPath: .spec.leakGracePeriod
      name: Grace
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: IPAMConfiguration has the settings of the cluster. Its name is
          "default". Set by an operator.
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
            description: IPAMConfigurationSpec has the settings. A missing field has
              its default.
            properties:
              autoAllocateBlocks:
                description: AutoAllocateBlocks lets nodes claim blocks. The default
                  is true.
                type: boolean
              ipCooldownSeconds:
                description: |-
                  IPCooldownSeconds is the time before a released address can be assigned again, 0 to 1200
                  seconds.
                type: integer
                x-kubernetes-validations:
                - message: is outside 0 to 1200 seconds
                  rule: self >= 0 && self <= 1200
              kubeVirtVMAddressPersistence:
                description: |-
                  KubeVirtVMAddressPersistence says whether virtual machines keep their addresses over a
                  restart and a live migration: Enabled, the default, or Disabled.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is neither Enabled nor Disabled'''
                  rule: self in ['', 'Enabled', 'Disabled']
              leakGracePeriod:
                description: |-
                  LeakGracePeriod is the time between the end of an owner and the collection of its
                  address. The default is 15m. 0s turns the collection off for pods. For virtual machines
                  the time is at least 5m.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - message: is no duration such as 15m, or longer than 2562047h
                  messageExpression: 'self.matches(''^-[0-9.]'') ? self + '' is negative;
                    0s turns the collection of leaked addresses off'' : ''"'' + self
                    + ''" is no duration such as 15m'''
                  rule: self.matches('^([-+]?0|[-+]?(([0-9]+([.][0-9]*)?|[.][0-9]+)(ns|us|µs|μs|ms|s|m|h))+)?$')
                    && (self == '' || duration(self) >= duration('0s'))
              maxBlocksPerHost:
                description: |-
                  MaxBlocksPerHost is the largest number of blocks of a node in the pools that serve a
                  request. Blocks in other pools do not count. 0, the default, means 20.
                type: integer
                x-kubernetes-validations:
                - message: is negative; 0 means 20
                  rule: self >= 0
              natExcept:
                description: |-
                  NATExcept lists destination CIDRs without NAT. They see the pod's own address, although its
                  pool has natOutgoing, so they need a route back to the pods.
                items:
                  maxLength: 49
                  type: string
                  x-kubernetes-validations:
                  - messageExpression: 'self.contains(''ffff:'') ? self + '' is an
                      IPv4-mapped IPv6 CIDR, or no CIDR; write it as IPv4, like 10.0.0.0/16''
                      : ''"'' + self + ''" is no CIDR such as 10.0.0.0/16'''
                    rule: isCIDR(self)
                  - messageExpression: self + ' has host bits set; write them as 0'
                    rule: '!isCIDR(self) || cidr(self).masked() in [cidr(self)]'
                maxItems: 256
                type: array
                x-kubernetes-list-type: atomic
              networkPolicyEnforcer:
                description: |-
                  NetworkPolicyEnforcer is the name of another program that enforces NetworkPolicies, such as
                  kube-router. Any text turns off Allod's warning that policies are not enforced. Allod does
                  not check that the program runs.
                maxLength: 64
                type: string
              nodeNetwork:
                description: |-
                  NodeNetwork says whether the node agents build the tunnels and the NAT that pools ask for.
                  Enabled builds them, and Disabled removes them. Without a value no node begins, and nothing
                  is removed.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is neither Enabled nor Disabled'''
                  rule: self in ['', 'Enabled', 'Disabled']
              strictAffinity:
                description: StrictAffinity forbids nodes to borrow addresses from
                  blocks of other nodes.
                type: boolean
              vxlanPort:
                description: VXLANPort is the UDP port of VXLAN packets. 0, the default,
                  means 4789.
                type: integer
                x-kubernetes-validations:
                - message: is outside 1 to 65535; 0 means 4789
                  rule: self >= 0 && self <= 65535
              vxlanVNI:
                description: VXLANVNI is the network identifier in VXLAN packets.
                  0, the default, means 4097.
                type: integer
                x-kubernetes-validations:
                - message: is outside 1 to 16777215; 0 means 4097
                  rule: self >= 0 && self <= 16777215
              wireguard:
                description: |-
                  WireGuard says whether nodes encrypt the packets of pools with a vxlanMode or an ipipMode.
                  Disabled is the default. With Preferred a node without WireGuard gets clear text, and with
                  Required such a node is cut off. A change to Required through Preferred loses no packets.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is not Disabled, Preferred
                    or Required'''
                  rule: self in ['', 'Disabled', 'Preferred', 'Required']
              wireguardPort:
                description: |-
                  WireGuardPort is the UDP port of WireGuard packets. 0, the default, means 51820. While
                  WireGuard is on, the port must differ from vxlanPort.
                type: integer
                x-kubernetes-validations:
                - message: is outside 1 to 65535; 0 means 51820
                  rule: self >= 0 && self <= 65535
            type: object
            x-kubernetes-validations:
            - fieldPath: .autoAllocateBlocks
              message: 'false needs spec.strictAffinity true: every address would
                be borrowed'
              rule: '!has(self.autoAllocateBlocks) || self.autoAllocateBlocks || (has(self.strictAffinity)
                && self.strictAffinity)'
            - fieldPath: .wireguardPort
              message: is the port of VXLAN too; change spec.wireguardPort or spec.vxlanPort
              rule: '!has(self.wireguard) || !(self.wireguard in [''Preferred'', ''Required''])
                || (has(self.wireguardPort) && self.wireguardPort != 0 ? self.wireguardPort
                : 51820) != (has(self.vxlanPort) && self.vxlanPort != 0 ? self.vxlanPort
                : 4789)'
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: the one IPAMConfiguration is named "default"
          rule: self.metadata.name == 'default'
    served: true
    storage: true
    subresources: {}
