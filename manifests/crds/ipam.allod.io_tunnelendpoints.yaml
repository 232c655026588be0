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
  name: tunnelendpoints.ipam.allod.io
spec:
  group: ipam.allod.io
  names:
    categories:
    - allod
    kind: TunnelEndpoint
    listKind: TunnelEndpointList
    plural: tunnelendpoints
    shortNames:
    - te
    singular: tunnelendpoint
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.underlayAddress
      name: Underlay
      type: string
    - jsonPath: .spec.vxlanTunnelAddress
      name: VXLAN
      type: string
    - jsonPath: .spec.ipipTunnelAddress
      name: IPIP
      type: string
    - jsonPath: .spec.wireguardTunnelAddress
      name: WireGuard
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .spec.tunnels
      name: Tunnels
      priority: 1
      type: string
    - jsonPath: .spec.underlayV6Address
      name: UnderlayV6
      priority: 1
      type: string
    - jsonPath: .spec.vxlanV6TunnelAddress
      name: VXLANV6
      priority: 1
      type: string
    - jsonPath: .spec.vtepMAC
      name: MAC
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          TunnelEndpoint tells other nodes how to reach the pods of the node with the same name.
          Published by the node's agent.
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
              TunnelEndpointSpec has the addresses of the node's tunnels. The fields of a tunnel that is
              off are empty. An address is named like the type of the allocation that holds it.
            properties:
              hostRoutes:
                description: |-
                  HostRoutes are the addresses in use on this node from blocks of other nodes. If several
                  nodes name an address, the highest sequence counts.
                items:
                  description: HostRoute is the route to one address through this
                    node.
                  properties:
                    addr:
                      description: Addr is the address.
                      maxLength: 64
                      type: string
                      x-kubernetes-validations:
                      - messageExpression: '''"'' + self + ''" is no address'''
                        rule: isIP(self)
                    sequence:
                      description: Sequence is the sequence of the allocation, in
                        decimal.
                      maxLength: 20
                      type: string
                      x-kubernetes-validations:
                      - messageExpression: '''"'' + self + ''" is not an unsigned
                          64-bit integer'''
                        rule: self.matches('^([0-9]{1,20})$') && (self.size() < 20
                          || self <= '18446744073709551615')
                  required:
                  - addr
                  - sequence
                  type: object
                maxItems: 4096
                type: array
                x-kubernetes-list-map-keys:
                - addr
                x-kubernetes-list-type: map
              ipipTunnelAddress:
                description: IPIPTunnelAddress is the address of the ipip link.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is no IPv4 address'''
                  rule: self == '' || (isIP(self) && ip(self).family() == 4)
              mtu:
                description: MTU is the smallest MTU of the node's tunnel links.
                type: integer
                x-kubernetes-validations:
                - message: is outside 0 to 65535
                  rule: self >= 0 && self <= 65535
              nodeUID:
                description: |-
                  NodeUID is the UID of the Node object for which the addresses were assigned. If a node of
                  that name has another UID, the endpoint is outdated.
                maxLength: 128
                type: string
                x-kubernetes-validations:
                - message: missing
                  rule: self != ''
              standbyTunnels:
                description: |-
                  StandbyTunnels are the tunnels through which the node only receives. The node removes such
                  a tunnel when no endpoint lists it in tunnels.
                items:
                  maxLength: 32
                  type: string
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              tunnels:
                description: |-
                  Tunnels are the tunnels that the node wants or sends through: vxlan, vxlan-v6, ipip,
                  wireguard, wireguard-v6. A name with -v6 carries IPv6 pods. Later versions may add names.
                items:
                  maxLength: 32
                  type: string
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              underlayAddress:
                description: UnderlayAddress is the node's IPv4 address for tunnels
                  and direct routes.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is no IPv4 address'''
                  rule: self == '' || (isIP(self) && ip(self).family() == 4)
              underlayNetwork:
                description: |-
                  UnderlayNetwork is the network that the node reaches from underlayAddress without a router.
                  With CrossSubnet, two nodes use no tunnel if each node's network has the other's address.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is no IPv4 CIDR'''
                  rule: self == '' || (isCIDR(self) && cidr(self).ip().family() ==
                    4)
              underlayV6Address:
                description: |-
                  UnderlayV6Address is the node's IPv6 address for direct routes. A node without
                  underlayAddress uses it for tunnels too.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is no IPv6 address'''
                  rule: self == '' || (isIP(self) && ip(self).family() == 6)
              underlayV6Network:
                description: UnderlayV6Network is the same for underlayV6Address.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is no IPv6 CIDR'''
                  rule: self == '' || (isCIDR(self) && cidr(self).ip().family() ==
                    6)
              vtepMAC:
                description: VTEPMAC is the MAC address of the VXLAN link over underlayAddress.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is no MAC address such as
                    0a:00:27:00:00:01'''
                  rule: self.matches('^(([0-9a-f]{2}:){5}[0-9a-f]{2})?$')
              vtepV6MAC:
                description: VTEPV6MAC replaces vtepMAC on a node without underlayAddress.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is no MAC address such as
                    0a:00:27:00:00:01'''
                  rule: self.matches('^(([0-9a-f]{2}:){5}[0-9a-f]{2})?$')
              vxlanTunnelAddress:
                description: VXLANTunnelAddress is the IPv4 address of the VXLAN link.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is no IPv4 address'''
                  rule: self == '' || (isIP(self) && ip(self).family() == 4)
              vxlanV6TunnelAddress:
                description: VXLANV6TunnelAddress is the IPv6 address of the VXLAN
                  link.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is no IPv6 address'''
                  rule: self == '' || (isIP(self) && ip(self).family() == 6)
              wireguard:
                description: |-
                  WireGuard is the setting that the node follows: Preferred, Required or empty. The node keeps
                  it if the IPAMConfiguration loses the field.
                type: string
              wireguardPublicKey:
                description: WireGuardPublicKey is the key of the WireGuard link over
                  underlayAddress.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is no WireGuard public key:
                    32 bytes in base64'''
                  rule: self.matches('^([A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=)?$')
              wireguardTunnelAddress:
                description: WireGuardTunnelAddress is the IPv4 address of the WireGuard
                  link.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is no IPv4 address'''
                  rule: self == '' || (isIP(self) && ip(self).family() == 4)
              wireguardV6PublicKey:
                description: WireGuardV6PublicKey replaces wireguardPublicKey on a
                  node without underlayAddress.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is no WireGuard public key:
                    32 bytes in base64'''
                  rule: self.matches('^([A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=)?$')
              wireguardV6TunnelAddress:
                description: WireGuardV6TunnelAddress is the IPv6 address of the WireGuard
                  link.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is no IPv6 address'''
                  rule: self == '' || (isIP(self) && ip(self).family() == 6)
            required:
            - nodeUID
            type: object
          status:
            description: |-
              TunnelEndpointStatus is the agent's report on the network of its node. The status is no
              subresource, so that one write changes spec and status.
            properties:
              conditions:
                description: |-
                  Conditions: Ready is true if the agent knows no fault. Each other condition is a problem,
                  and exists only as long as the problem.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
            type: object
        required:
        - spec
        type: object
    selectableFields:
    - jsonPath: .spec.nodeUID
    served: true
    storage: true
    subresources: {}
