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
                description: |-
                  AutoAllocateBlocks lets nodes claim blocks by themselves. With false, your own program must claim them through
                  the Go library, and strictAffinity must be true. The default is true.
                type: boolean
              ipCooldownSeconds:
                description: |-
                  IPCooldownSeconds is how long a released IP waits before another owner can get it, from 0 to 1200. The default
                  is 0.
                type: integer
                x-kubernetes-validations:
                - message: is outside 0 to 1200 seconds
                  rule: self >= 0 && self <= 1200
              kubeVirtVMAddressPersistence:
                description: |-
                  KubeVirtVMAddressPersistence says whether VMs keep their IPs through restarts and live migrations. The default
                  is Enabled.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is neither Enabled nor Disabled'''
                  rule: self in ['', 'Enabled', 'Disabled']
              leakGracePeriod:
                description: |-
                  LeakGracePeriod is how long an owner must be gone before garbage collection releases its IP. For VMs, it is at
                  least 5m. With 0s, the leaked IP of an ordinary pod is released only if its node is deleted or out of service,
                  and VMs, sticky IPs and DRA devices get 5m. The default is 15m.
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
                  MaxBlocksPerHost is the number of blocks that a node may claim, counted over the pools that a pod may use. At
                  the limit, the node borrows IPs from other nodes' blocks. 0 selects the default. The default is 20.
                type: integer
                x-kubernetes-validations:
                - message: is negative; 0 means 20
                  rule: self >= 0
              natExcept:
                description: |-
                  NATExcept lists destination CIDRs that natOutgoing does not apply to. These destinations see the pod's own IP,
                  so they need a route back to the pods.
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
                  NetworkPolicyEnforcer names another program that enforces NetworkPolicies, such as kube-router. Any text keeps
                  Allod's own enforcer idle by default, and ends the warnings about unenforced policies. Allod does not check that the program runs.
                maxLength: 64
                type: string
              nodeNetwork:
                description: |-
                  NodeNetwork says whether the agents set up the tunnels and the NAT that pools ask for. Disabled removes them.
                  If the field is unset, existing tunnels keep working, but no new ones are created.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is neither Enabled nor Disabled'''
                  rule: self in ['', 'Enabled', 'Disabled']
              strictAffinity:
                description: StrictAffinity keeps nodes from borrowing IPs from the
                  blocks of other nodes.
                type: boolean
              vxlanPort:
                description: VXLANPort is the UDP port of VXLAN packets. 0 selects
                  the default. The default is 4789.
                type: integer
                x-kubernetes-validations:
                - message: is outside 1 to 65535; 0 means 4789
                  rule: self >= 0 && self <= 65535
              vxlanVNI:
                description: VXLANVNI is the network identifier in VXLAN packets.
                  0 selects the default. The default is 4097.
                type: integer
                x-kubernetes-validations:
                - message: is outside 1 to 16777215; 0 means 4097
                  rule: self >= 0 && self <= 16777215
              wireguard:
                description: |-
                  WireGuard encrypts the traffic of pools that have a tunnel. With Preferred, traffic to a node without
                  WireGuard is unencrypted. With Required, such a node is cut off. To lose no packets, set Preferred before
                  Required. The default is Disabled.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is not Disabled, Preferred
                    or Required'''
                  rule: self in ['', 'Disabled', 'Preferred', 'Required']
              wireguardPort:
                description: |-
                  WireGuardPort is the UDP port of WireGuard packets. While WireGuard is on, it must differ from vxlanPort. 0
                  selects the default. The default is 51820.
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
