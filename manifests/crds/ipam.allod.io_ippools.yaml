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
  name: ippools.ipam.allod.io
spec:
  group: ipam.allod.io
  names:
    categories:
    - allod
    kind: IPPool
    listKind: IPPoolList
    plural: ippools
    shortNames:
    - ipp
    singular: ippool
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.cidr
      name: CIDR
      type: string
    - jsonPath: .status.state
      name: Status
      type: string
    - jsonPath: .status.used
      name: Used
      type: string
    - jsonPath: .status.tunnel
      name: Tunnel
      type: string
    - jsonPath: .status.nat
      name: NAT
      type: string
    - jsonPath: .status.conditions[?(@.type=="Allocatable")].status
      name: Allocatable
      type: string
    - jsonPath: .status.conditions[?(@.type=="Allocatable")].reason
      name: Reason
      priority: 1
      type: string
    - jsonPath: .status.capacity
      name: Capacity
      priority: 1
      type: string
    - jsonPath: .status.allocated
      name: Allocated
      priority: 1
      type: string
    - jsonPath: .status.cooling
      name: Cooling
      priority: 1
      type: string
    - jsonPath: .status.reserved
      name: Reserved
      priority: 1
      type: string
    - jsonPath: .status.available
      name: Available
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Exhausted")].status
      name: Exhausted
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Overlapping")].status
      name: Overlapping
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="OverlapsCluster")].status
      name: OverlapsCluster
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="EditPending")].reason
      name: Edit-Pending
      priority: 1
      type: string
    - jsonPath: .spec.addressSpace
      name: Address-Space
      priority: 1
      type: string
    - jsonPath: .spec.allowedUses
      name: Uses
      priority: 1
      type: string
    - jsonPath: .spec.assignmentMode
      name: Mode
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: IPPool is a range of addresses for pods, tunnels or Services.
          Set by an operator.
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
            description: IPPoolSpec has the settings of a pool.
            properties:
              addressSpace:
                description: |-
                  AddressSpace names the isolated network that the pool belongs to. Pools in different address spaces may
                  overlap. You cannot change this field.
                maxLength: 63
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is no name; use at most 63
                    lower-case letters, digits and inner hyphens'''
                  rule: self.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$')
                - message: the default address space has no name; leave the field
                    out, or choose another name than "default"
                  rule: self != 'default'
              allowedUses:
                description: |-
                  AllowedUses says who gets the IPs: Workload means pods and VMs, Tunnel means the tunnels of nodes, and
                  LoadBalancer means Services. LoadBalancer cannot be combined with other uses. The default is Workload and
                  Tunnel, or only Workload with a namespaceSelector.
                items:
                  allOf:
                  - maxLength: 32
                  - maxLength: 64
                  description: Use is one use of the addresses of a pool, see [pool.Use].
                  type: string
                maxItems: 5
                type: array
                x-kubernetes-list-type: atomic
                x-kubernetes-validations:
                - messageExpression: '''unknown use "'' + self.filter(u, !(u in [''Workload'',
                    ''Tunnel'', ''LoadBalancer'']))[0] + ''"; use Workload, Tunnel
                    or LoadBalancer'''
                  rule: self.all(u, u in ['Workload', 'Tunnel', 'LoadBalancer'])
                - messageExpression: self.filter(u, self.filter(v, v == u).size()
                    > 1)[0] + ' is listed twice; remove one'
                  rule: self.all(u, self.filter(v, v == u).size() == 1)
              assignmentMode:
                description: |-
                  AssignmentMode says which requests use the pool. A Manual pool serves only requests that name the pool or one
                  of its IPs. The default is Automatic.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''unknown mode "'' + self + ''"; use Automatic
                    or Manual'''
                  rule: self in ['', 'Automatic', 'Manual']
              blockSize:
                description: |-
                  BlockSize is the prefix length of the blocks that nodes claim: 24 to 32 for IPv4, 120 to 128 for IPv6. A pool
                  that is smaller than the default block is one block. To change the size, retire the pool. The default is 26
                  for IPv4 and 122 for IPv6.
                type: integer
              cidr:
                description: CIDR is the subnet of the pool. You can widen or narrow
                  it later, but not move it.
                maxLength: 49
                type: string
                x-kubernetes-validations:
                - messageExpression: 'self.contains(''ffff:'') ? self + '' is an IPv4-mapped
                    IPv6 CIDR, or no CIDR; write it as IPv4, like 10.0.0.0/16'' :
                    ''"'' + self + ''" is no CIDR such as 10.0.0.0/16'''
                  rule: isCIDR(self)
                - messageExpression: self + ' has host bits set; write them as 0'
                  rule: '!isCIDR(self) || cidr(self).masked() in [cidr(self)]'
                - messageExpression: self + ' overlaps 0.0.0.0/8 (unspecified), which
                    hosts cannot use; choose another range'
                  rule: '!isCIDR(self) || !(cidr(self).containsIP(''0.0.0.0'') ||
                    cidr(''0.0.0.0/8'').containsIP(cidr(self).ip()))'
                - messageExpression: self + ' overlaps 127.0.0.0/8 (loopback), which
                    hosts cannot use; choose another range'
                  rule: '!isCIDR(self) || !(cidr(self).containsIP(''127.0.0.0'') ||
                    cidr(''127.0.0.0/8'').containsIP(cidr(self).ip()))'
                - messageExpression: self + ' overlaps 169.254.0.0/16 (link-local),
                    which hosts cannot use; choose another range'
                  rule: '!isCIDR(self) || !(cidr(self).containsIP(''169.254.0.0'')
                    || cidr(''169.254.0.0/16'').containsIP(cidr(self).ip()))'
                - messageExpression: self + ' overlaps 224.0.0.0/4 (multicast), which
                    hosts cannot use; choose another range'
                  rule: '!isCIDR(self) || !(cidr(self).containsIP(''224.0.0.0'') ||
                    cidr(''224.0.0.0/4'').containsIP(cidr(self).ip()))'
                - messageExpression: self + ' overlaps 255.255.255.255/32 (broadcast),
                    which hosts cannot use; choose another range'
                  rule: '!isCIDR(self) || !(cidr(self).containsIP(''255.255.255.255'')
                    || cidr(''255.255.255.255/32'').containsIP(cidr(self).ip()))'
                - messageExpression: self + ' overlaps ::/128 (unspecified), which
                    hosts cannot use; choose another range'
                  rule: '!isCIDR(self) || !(cidr(self).containsIP(''::'') || cidr(''::/128'').containsIP(cidr(self).ip()))'
                - messageExpression: self + ' overlaps ::1/128 (loopback), which hosts
                    cannot use; choose another range'
                  rule: '!isCIDR(self) || !(cidr(self).containsIP(''::1'') || cidr(''::1/128'').containsIP(cidr(self).ip()))'
                - messageExpression: self + ' overlaps fe80::/10 (link-local), which
                    hosts cannot use; choose another range'
                  rule: '!isCIDR(self) || !(cidr(self).containsIP(''fe80::'') || cidr(''fe80::/10'').containsIP(cidr(self).ip()))'
                - messageExpression: self + ' overlaps ff00::/8 (multicast), which
                    hosts cannot use; choose another range'
                  rule: '!isCIDR(self) || !(cidr(self).containsIP(''ff00::'') || cidr(''ff00::/8'').containsIP(cidr(self).ip()))'
              disabled:
                description: Disabled stops new allocations from the pool. Existing
                  IPs stay allocated.
                type: boolean
              gateway:
                description: |-
                  Gateway is an IP address in the pool, or "first" or "second" for the first or second IP of each block. Allod
                  excludes that IP. A pool for Allod's default pod network needs a gateway.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is neither an address nor
                    "first" nor "second"'''
                  rule: self in ['', 'first', 'second'] || isIP(self)
              ipipMode:
                description: |-
                  IPIPMode says when traffic between nodes goes through an IPIP tunnel. Either ipipMode or vxlanMode must be
                  Never. The default is Never.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''unknown mode "'' + self + ''"; use Never,
                    Always or CrossSubnet'''
                  rule: self in ['', 'Never', 'Always', 'CrossSubnet']
              namespaceSelector:
                description: NamespaceSelector is a label selector for the namespaces
                  that may use the pool. The default is all namespaces.
                maxLength: 4096
                type: string
                x-kubernetes-validations:
                - messageExpression: '''not a label selector; '' + (self.contains(''all()'')
                    ? ''leave it empty to select all'' : self.contains(''has('') ?
                    ''write the key alone for "has the label", !key for "has not"''
                    : self.contains(''&&'') ? ''separate requirements with commas''
                    : self.contains(''||'') ? ''use "key in (a, b)"'' : self.contains("''")
                    || self.contains(''"'') ? ''write values without quotes'' : ''use
                    the Kubernetes syntax: key=value, key in (a, b), key, !key'')'
                  rule: (self + ',').matches(r'^(([ \t\r\n]*(![ \t\r\n]*([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?|([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?([
                    \t\r\n]*(=|==|!=)[ \t\r\n]*([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?|[
                    \t\r\n]*[<>][ \t\r\n]*[0-9]{1,18}|[ \t\r\n]+(in|notin)[ \t\r\n]*[(][
                    \t\r\n]*([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?[ \t\r\n]*(,[
                    \t\r\n]*([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?[ \t\r\n]*)*[)])?)[
                    \t\r\n]*,)+|[ \t\r\n]*,)$')
                - message: not a label selector; the part of a key before / has at
                    most 253 characters
                  rule: '!self.matches(r''[a-z0-9.-]{254}/'')'
              natOutgoing:
                description: NATOutgoing gives packets the node's IP as their source
                  if their destination is outside the pod network.
                type: boolean
              nodeSelector:
                description: |-
                  NodeSelector is a label selector for the nodes that may use the pool, such as "zone in (a, b)". The default is
                  all nodes.
                maxLength: 4096
                type: string
                x-kubernetes-validations:
                - messageExpression: '''not a label selector; '' + (self.contains(''all()'')
                    ? ''leave it empty to select all'' : self.contains(''has('') ?
                    ''write the key alone for "has the label", !key for "has not"''
                    : self.contains(''&&'') ? ''separate requirements with commas''
                    : self.contains(''||'') ? ''use "key in (a, b)"'' : self.contains("''")
                    || self.contains(''"'') ? ''write values without quotes'' : ''use
                    the Kubernetes syntax: key=value, key in (a, b), key, !key'')'
                  rule: (self + ',').matches(r'^(([ \t\r\n]*(![ \t\r\n]*([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?|([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?([
                    \t\r\n]*(=|==|!=)[ \t\r\n]*([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?|[
                    \t\r\n]*[<>][ \t\r\n]*[0-9]{1,18}|[ \t\r\n]+(in|notin)[ \t\r\n]*[(][
                    \t\r\n]*([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?[ \t\r\n]*(,[
                    \t\r\n]*([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?[ \t\r\n]*)*[)])?)[
                    \t\r\n]*,)+|[ \t\r\n]*,)$')
                - message: not a label selector; the part of a key before / has at
                    most 253 characters
                  rule: '!self.matches(r''[a-z0-9.-]{254}/'')'
              nodeSubnets:
                description: |-
                  NodeSubnets gives each node exactly one block of this pool, which the node keeps while it exists. No node
                  borrows an IP from another node's block.
                type: boolean
              podNetwork:
                description: |-
                  PodNetwork says that the pool is made for the pod network, and not for a LAN. A pool with a tunnel or NAT
                  does not need it.
                type: boolean
              ranges:
                description: |-
                  Ranges are the parts of the CIDR from which Allod allocates IPs. They must not overlap, and their lists of
                  addresses can have 128 entries in total. The default is the whole CIDR.
                items:
                  description: IPRange is a part of a pool with its own rules for
                    who gets its addresses.
                  properties:
                    addresses:
                      description: |-
                        Addresses are CIDRs, single IPs, and ranges such as 192.0.2.21-192.0.2.139, which include both ends. They must
                        lie inside the CIDR of the pool.
                      items:
                        maxLength: 96
                        type: string
                        x-kubernetes-validations:
                        - messageExpression: '''"'' + self + ''" is no CIDR, address
                            or range; write it like 192.0.2.0/28, 192.0.2.7 or 192.0.2.21-192.0.2.139'''
                          rule: 'self.contains(''/'') ? isCIDR(self.trim()) : self.split(''-'',
                            2).all(end, isIP(end.trim()))'
                        - messageExpression: self + ' has host bits set; write them
                            as 0'
                          rule: '!isCIDR(self.trim()) || cidr(self.trim()).masked()
                            in [cidr(self.trim())]'
                      maxItems: 128
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                    allowedUses:
                      description: AllowedUses replaces the pool's allowedUses for
                        this range.
                      items:
                        description: Use is one use of the addresses of a pool, see
                          [pool.Use].
                        maxLength: 32
                        type: string
                      maxItems: 5
                      type: array
                      x-kubernetes-list-type: atomic
                      x-kubernetes-validations:
                      - messageExpression: '''unknown use "'' + self.filter(u, !(u
                          in [''Workload'', ''Tunnel'', ''LoadBalancer'']))[0] + ''";
                          use Workload, Tunnel or LoadBalancer'''
                        rule: self.all(u, u in ['Workload', 'Tunnel', 'LoadBalancer'])
                      - messageExpression: self.filter(u, self.filter(v, v == u).size()
                          > 1)[0] + ' is listed twice; remove one'
                        rule: self.all(u, self.filter(v, v == u).size() == 1)
                      - message: LoadBalancer cannot be combined with other uses;
                          give it a pool or a range of its own
                        rule: '!(''LoadBalancer'' in self) || self.all(u, u == ''LoadBalancer'')'
                    assignmentMode:
                      description: |-
                        AssignmentMode says which requests use the range. A Manual range serves only requests that name the range or one
                        of its IPs. The default is Manual if the range has a name, and otherwise Automatic.
                      maxLength: 64
                      type: string
                      x-kubernetes-validations:
                      - messageExpression: '''unknown mode "'' + self + ''"; use Automatic
                          or Manual'''
                        rule: self in ['', 'Automatic', 'Manual']
                    name:
                      description: Name lets pods, networks and Services ask for the
                        range as "pool/name".
                      maxLength: 63
                      type: string
                      x-kubernetes-validations:
                      - messageExpression: '''"'' + self + ''" is no name; use at
                          most 63 lower-case letters, digits and inner hyphens'''
                        rule: self.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$')
                    namespaceSelector:
                      description: |-
                        NamespaceSelector is a label selector for the namespaces that may use the range. The pool's selectors apply
                        too.
                      maxLength: 512
                      type: string
                      x-kubernetes-validations:
                      - messageExpression: '''not a label selector; '' + (self.contains(''all()'')
                          ? ''leave it empty to select all'' : self.contains(''has('')
                          ? ''write the key alone for "has the label", !key for "has
                          not"'' : self.contains(''&&'') ? ''separate requirements
                          with commas'' : self.contains(''||'') ? ''use "key in (a,
                          b)"'' : self.contains("''") || self.contains(''"'') ? ''write
                          values without quotes'' : ''use the Kubernetes syntax: key=value,
                          key in (a, b), key, !key'')'
                        rule: (self + ',').matches(r'^(([ \t\r\n]*(![ \t\r\n]*([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?|([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?([
                          \t\r\n]*(=|==|!=)[ \t\r\n]*([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?|[
                          \t\r\n]*[<>][ \t\r\n]*[0-9]{1,18}|[ \t\r\n]+(in|notin)[
                          \t\r\n]*[(][ \t\r\n]*([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?[
                          \t\r\n]*(,[ \t\r\n]*([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?[
                          \t\r\n]*)*[)])?)[ \t\r\n]*,)+|[ \t\r\n]*,)$')
                      - message: not a label selector; the part of a key before /
                          has at most 253 characters
                        rule: '!self.matches(r''[a-z0-9.-]{254}/'')'
                    podSelector:
                      description: PodSelector is a label selector for the pods that
                        may use the range.
                      maxLength: 512
                      type: string
                      x-kubernetes-validations:
                      - messageExpression: '''not a label selector; '' + (self.contains(''all()'')
                          ? ''leave it empty to select all'' : self.contains(''has('')
                          ? ''write the key alone for "has the label", !key for "has
                          not"'' : self.contains(''&&'') ? ''separate requirements
                          with commas'' : self.contains(''||'') ? ''use "key in (a,
                          b)"'' : self.contains("''") || self.contains(''"'') ? ''write
                          values without quotes'' : ''use the Kubernetes syntax: key=value,
                          key in (a, b), key, !key'')'
                        rule: (self + ',').matches(r'^(([ \t\r\n]*(![ \t\r\n]*([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?|([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?([
                          \t\r\n]*(=|==|!=)[ \t\r\n]*([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?|[
                          \t\r\n]*[<>][ \t\r\n]*[0-9]{1,18}|[ \t\r\n]+(in|notin)[
                          \t\r\n]*[(][ \t\r\n]*([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?[
                          \t\r\n]*(,[ \t\r\n]*([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?[
                          \t\r\n]*)*[)])?)[ \t\r\n]*,)+|[ \t\r\n]*,)$')
                      - message: not a label selector; the part of a key before /
                          has at most 253 characters
                        rule: '!self.matches(r''[a-z0-9.-]{254}/'')'
                    serviceSelector:
                      description: ServiceSelector is a label selector for the Services
                        that may use the range.
                      maxLength: 512
                      type: string
                      x-kubernetes-validations:
                      - messageExpression: '''not a label selector; '' + (self.contains(''all()'')
                          ? ''leave it empty to select all'' : self.contains(''has('')
                          ? ''write the key alone for "has the label", !key for "has
                          not"'' : self.contains(''&&'') ? ''separate requirements
                          with commas'' : self.contains(''||'') ? ''use "key in (a,
                          b)"'' : self.contains("''") || self.contains(''"'') ? ''write
                          values without quotes'' : ''use the Kubernetes syntax: key=value,
                          key in (a, b), key, !key'')'
                        rule: (self + ',').matches(r'^(([ \t\r\n]*(![ \t\r\n]*([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?|([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?([
                          \t\r\n]*(=|==|!=)[ \t\r\n]*([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?|[
                          \t\r\n]*[<>][ \t\r\n]*[0-9]{1,18}|[ \t\r\n]+(in|notin)[
                          \t\r\n]*[(][ \t\r\n]*([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?[
                          \t\r\n]*(,[ \t\r\n]*([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?[
                          \t\r\n]*)*[)])?)[ \t\r\n]*,)+|[ \t\r\n]*,)$')
                      - message: not a label selector; the part of a key before /
                          has at most 253 characters
                        rule: '!self.matches(r''[a-z0-9.-]{254}/'')'
                  required:
                  - addresses
                  type: object
                  x-kubernetes-validations:
                  - fieldPath: .assignmentMode
                    message: no request can name a range without a name; give it one
                    rule: self.?assignmentMode.orValue("") != 'Manual' || self.?name.orValue("")
                      != ""
                maxItems: 128
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
                x-kubernetes-validations:
                - messageExpression: '''has %d entries of addresses; at most 128 are
                    allowed''.format([self.map(r, size(r.addresses)).sum()])'
                  rule: self.map(r, size(r.addresses)).sum() <= 128
                - messageExpression: '''%s is used twice; list all its addresses in
                    one range''.format([self.filter(r, has(r.name) && r.name != ''''
                    && !self.exists_one(other, has(other.name) && other.name == r.name))[0].name])'
                  rule: '!self.exists(r, has(r.name) && r.name != '''' && !self.exists_one(other,
                    has(other.name) && other.name == r.name))'
                - message: addresses overlap or run backwards; an address can be in
                    one range only
                  messageExpression: '[self.map(r, r.addresses.join('',''))].map(lists,
                    lists.join('','')).map(text, text.split('','', 128).filter(a,
                    a.contains(''/'') ? isCIDR(a.trim()) : a.split(''-'', 2).all(end,
                    isIP(end.trim()))).map(a, [a.trim(), a.split(''/'')[0].split(''-'',
                    2)[0].trim()] + a.split(''/'')[0].split(''-'', 2).map(end, [string(ip(end.trim()))].map(s,
                    s.replace(''::'', '':0:0:0:0:0:0:0:0:''.substring(0, 17 - 2 *
                    size(s.findAll(''[0-9a-f]+''))))).map(s, s.findAll(''[0-9a-f]+'').map(n,
                    ''0000''.substring(size(n)) + n)).map(numbers, numbers.join())[0]))).map(entries,
                    (entries + []).map(x, [x[0]] + (x[0].contains(''/'') ? (entries
                    + []).map(y, cidr(x[0]).containsIP(y[1]), y[0]) : (entries + []).map(y,
                    x[2] <= y[2] && y[2] <= x[size(x) - 1], y[0]))).filter(found,
                    size(found) != 2)).map(faults, (faults.filter(found, size(found)
                    == 1) + faults)[0]).map(found, size(found) == 1 ? ''%s runs backwards;
                    write the lower address first''.format([found[0]]) : ''%s overlaps
                    %s; an address can be in one range only''.format([found[0], found[1]
                    == found[0] ? found[2] : found[1]]))[0]'
                  rule: '[self.map(r, r.addresses.join('',''))].map(lists, lists.join('','')).map(text,
                    text.split('','', 128).filter(a, a.contains(''/'') ? isCIDR(a.trim())
                    : a.split(''-'', 2).all(end, isIP(end.trim()))).map(a, [a.trim(),
                    a.split(''/'')[0].split(''-'', 2)[0].trim()] + a.split(''/'')[0].split(''-'',
                    2).map(end, [string(ip(end.trim()))].map(s, s.replace(''::'',
                    '':0:0:0:0:0:0:0:0:''.substring(0, 17 - 2 * size(s.findAll(''[0-9a-f]+''))))).map(s,
                    s.findAll(''[0-9a-f]+'').map(n, ''0000''.substring(size(n)) +
                    n)).map(numbers, numbers.join())[0]))).all(entries, (entries +
                    []).all(x, x[0].contains(''/'') ? (entries + []).exists_one(y,
                    cidr(x[0]).containsIP(y[1])) : (entries + []).exists_one(y, x[2]
                    <= y[2] && y[2] <= x[size(x) - 1])))'
              rangesOnly:
                description: |-
                  RangesOnly has no effect, because a pool with ranges always refuses new static IPs outside them. Only a pool
                  with ranges may have it.
                type: boolean
              vxlanMode:
                description: |-
                  VXLANMode says when traffic between nodes goes through a VXLAN tunnel. CrossSubnet uses the tunnel only
                  between nodes in different subnets. The default is Never.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''unknown mode "'' + self + ''"; use Never,
                    Always or CrossSubnet'''
                  rule: self in ['', 'Never', 'Always', 'CrossSubnet']
            required:
            - cidr
            type: object
            x-kubernetes-validations:
            - fieldPath: .blockSize
              messageExpression: '''does not fit '' + self.cidr + ''; choose '' +
                (cidr(self.cidr).ip().family() == 4 ? (cidr(self.cidr).prefixLength()
                > 24 ? ''its own length'' : ''24'') + '' to 32'' : (cidr(self.cidr).prefixLength()
                > 120 ? ''its own length'' : ''120'') + '' to 128'') + '', or leave
                it out'''
              rule: '!has(self.blockSize) || self.blockSize == 0 || !isCIDR(self.cidr)
                || (self.blockSize >= (cidr(self.cidr).ip().family() == 4 ? (cidr(self.cidr).prefixLength()
                > 24 ? cidr(self.cidr).prefixLength() : 24) : (cidr(self.cidr).prefixLength()
                > 120 ? cidr(self.cidr).prefixLength() : 120)) && self.blockSize <=
                (cidr(self.cidr).ip().family() == 4 ? 32 : 128))'
            - fieldPath: .gateway
              messageExpression: '(self.gateway == ''first'' ? ''"first" takes the
                only address of'' : ''"second" needs more than one address in'') +
                '' each block of /'' + (cidr(self.cidr).ip().family() == 4 ? ''32;
                set spec.blockSize to 31'' : ''128; set spec.blockSize to 127'') +
                '' or less, or name one address'''
              rule: '!has(self.gateway) || !(self.gateway in [''first'', ''second''])
                || !isCIDR(self.cidr) || (has(self.blockSize) && self.blockSize !=
                0 ? self.blockSize : (cidr(self.cidr).ip().family() == 4 ? (cidr(self.cidr).prefixLength()
                > 26 ? cidr(self.cidr).prefixLength() : 26) : (cidr(self.cidr).prefixLength()
                > 122 ? cidr(self.cidr).prefixLength() : 122))) != (cidr(self.cidr).ip().family()
                == 4 ? 32 : 128)'
            - fieldPath: .gateway
              messageExpression: self.gateway + ' is not in spec.cidr ' + self.cidr
                + "; correct one of them, or for a router outside the subnet remove
                spec.gateway, and name it as \"gw\" in the network's routes"
              rule: '!has(self.gateway) || !isIP(self.gateway) || !isCIDR(self.cidr)
                || cidr(self.cidr).containsIP(self.gateway)'
            - fieldPath: .allowedUses
              message: LoadBalancer cannot be combined with other uses; give it a
                pool or a range of its own
              rule: '!has(self.allowedUses) || !self.allowedUses.exists(u, u == ''LoadBalancer'')
                || self.allowedUses.all(u, u == ''LoadBalancer'')'
            - fieldPath: .allowedUses
              message: LoadBalancer addresses belong to no node; remove spec.nodeSelector
              rule: '!has(self.allowedUses) || !self.allowedUses.exists(u, u == ''LoadBalancer'')
                || !has(self.nodeSelector) || self.nodeSelector.size() == 0'
            - fieldPath: .allowedUses
              message: LoadBalancer addresses are not encapsulated; set spec.ipipMode
                and spec.vxlanMode to Never
              rule: '!has(self.allowedUses) || !self.allowedUses.exists(u, u == ''LoadBalancer'')
                || !((has(self.ipipMode) && self.ipipMode in [''Always'', ''CrossSubnet''])
                || (has(self.vxlanMode) && self.vxlanMode in [''Always'', ''CrossSubnet'']))'
            - fieldPath: .allowedUses
              message: Tunnel addresses belong to no namespace; remove Tunnel or spec.namespaceSelector
              rule: '!has(self.allowedUses) || !self.allowedUses.exists(u, u == ''Tunnel'')
                || !has(self.namespaceSelector) || self.namespaceSelector.size() ==
                0'
            - fieldPath: .ipipMode
              message: IPIP carries IPv4 only; set Never, and spec.vxlanMode if the
                pool needs a tunnel
              rule: '!(has(self.ipipMode) && self.ipipMode in [''Always'', ''CrossSubnet''])
                || !isCIDR(self.cidr) || cidr(self.cidr).ip().family() == 4'
            - fieldPath: .ipipMode
              message: cannot be on together with spec.vxlanMode; set one of them
                to Never
              rule: '!((has(self.ipipMode) && self.ipipMode in [''Always'', ''CrossSubnet''])
                && (has(self.vxlanMode) && self.vxlanMode in [''Always'', ''CrossSubnet'']))'
            - fieldPath: .ranges
              message: an address is not in spec.cidr
              messageExpression: '''%s is not in spec.cidr %s; choose addresses of
                the pool, or widen spec.cidr''.format([self.ranges.map(r, r.addresses.filter(a,
                isCIDR(a.trim()) ? !cidr(self.cidr).containsIP(cidr(a.trim()).ip())
                || cidr(a.trim()).prefixLength() < cidr(self.cidr).prefixLength()
                : [a.find(''^[^-]*'').trim(), a.find(''[^-]*$'').trim()].exists(end,
                isIP(end) && !cidr(self.cidr).containsIP(ip(end))))).filter(found,
                size(found) > 0)[0][0], self.cidr])'
              rule: '!has(self.ranges) || !isCIDR(self.cidr) || !self.ranges.exists(r,
                r.addresses.exists(a, isCIDR(a.trim()) ? !cidr(self.cidr).containsIP(cidr(a.trim()).ip())
                || cidr(a.trim()).prefixLength() < cidr(self.cidr).prefixLength()
                : [a.find(''^[^-]*'').trim(), a.find(''[^-]*$'').trim()].exists(end,
                isIP(end) && !cidr(self.cidr).containsIP(ip(end)))))'
            - fieldPath: .ranges
              message: LoadBalancer addresses belong to no node; remove spec.nodeSelector
              rule: '!has(self.ranges) || !self.ranges.exists(r, has(r.allowedUses)
                && ''LoadBalancer'' in r.allowedUses) || self.?nodeSelector.orValue("")
                == ""'
            - fieldPath: .ranges
              message: LoadBalancer addresses are not encapsulated; set spec.ipipMode
                and spec.vxlanMode to Never
              rule: '!has(self.ranges) || !self.ranges.exists(r, has(r.allowedUses)
                && ''LoadBalancer'' in r.allowedUses) || !(self.?ipipMode.orValue("")
                in [''Always'', ''CrossSubnet''] || self.?vxlanMode.orValue("") in
                [''Always'', ''CrossSubnet''])'
            - fieldPath: .ranges
              message: Tunnel addresses belong to no namespace; remove Tunnel or spec.namespaceSelector
              rule: '!has(self.ranges) || !self.ranges.exists(r, has(r.allowedUses)
                && ''Tunnel'' in r.allowedUses) || self.?namespaceSelector.orValue("")
                == ""'
            - fieldPath: .ranges
              message: 'podSelector: the range is not for pods; remove the selector,
                or set the range''s allowedUses to Workload'
              rule: '!has(self.ranges) || self.ranges.all(r, r.?podSelector.orValue("")
                == "" || (has(r.allowedUses) && size(r.allowedUses) > 0 ? ''Workload''
                in r.allowedUses : !has(self.allowedUses) || size(self.allowedUses)
                == 0 || ''Workload'' in self.allowedUses))'
            - fieldPath: .ranges
              message: 'serviceSelector: the range is not for Services; remove the
                selector, or set the range''s allowedUses to LoadBalancer'
              rule: '!has(self.ranges) || self.ranges.all(r, r.?serviceSelector.orValue("")
                == "" || (has(r.allowedUses) && size(r.allowedUses) > 0 ? ''LoadBalancer''
                in r.allowedUses : has(self.allowedUses) && ''LoadBalancer'' in self.allowedUses))'
            - fieldPath: .assignmentMode
              message: a pool in an address space serves only the networks of that
                space; set Manual
              rule: self.?addressSpace.orValue("") == "" || self.?assignmentMode.orValue("")
                == 'Manual'
            - fieldPath: .allowedUses
              message: a pool in an address space is for pods only; set Workload
              rule: self.?addressSpace.orValue("") == "" || ['Tunnel', 'LoadBalancer'].all(u,
                !(has(self.allowedUses) && u in self.allowedUses) && !(has(self.ranges)
                && self.ranges.exists(r, has(r.allowedUses) && u in r.allowedUses)))
            - fieldPath: .addressSpace
              message: nodes do not route an address space; remove spec.vxlanMode,
                spec.ipipMode and spec.natOutgoing
              rule: self.?addressSpace.orValue("") == "" || !((self.?ipipMode.orValue("")
                in ['Always', 'CrossSubnet'] || self.?vxlanMode.orValue("") in ['Always',
                'CrossSubnet']) || self.?natOutgoing.orValue(false))
            - fieldPath: .gateway
              messageExpression: '''cannot change together with spec.cidr, because
                running pods keep their gateway; set it to '' + oldSelf.gateway'
              rule: '!has(oldSelf.gateway) || !isIP(oldSelf.gateway) || !isCIDR(self.cidr)
                || !isCIDR(oldSelf.cidr) || cidr(self.cidr) in [cidr(oldSelf.cidr)]
                || !(cidr(self.cidr).containsIP(cidr(oldSelf.cidr).ip()) || cidr(oldSelf.cidr).containsIP(cidr(self.cidr).ip()))
                || (has(self.gateway) && isIP(self.gateway) && ip(self.gateway) in
                [ip(oldSelf.gateway)])'
            - fieldPath: .addressSpace
              message: cannot change; create another pool
              rule: '(has(self.addressSpace) ? self.addressSpace : "") == (has(oldSelf.addressSpace)
                ? oldSelf.addressSpace : "")'
            - fieldPath: .rangesOnly
              message: the pool has no ranges; list them in spec.ranges, or remove
                rangesOnly
              rule: '!self.?rangesOnly.orValue(false) || has(self.ranges)'
          status:
            description: |-
              IPPoolStatus has the result of activation and the use of the pool. The numbers are decimal
              text, because a pool may have more than 2^64 addresses.
            properties:
              activeCIDR:
                description: |-
                  ActiveCIDR is the CIDR from which the pool gives out addresses. It differs from spec.cidr
                  while a change waits; the condition EditPending then says why.
                maxLength: 49
                type: string
              activeGeneration:
                description: |-
                  ActiveGeneration is the generation for which the condition Allocatable was last decided
                  by a version that knows ranges and address spaces.
                format: int64
                type: integer
              activeSpec:
                description: |-
                  ActiveSpec is the last active spec, as JSON. It stays in effect while a change of spec.cidr
                  or spec.ranges waits.
                type: string
              allocated:
                type: string
              available:
                type: string
              capacity:
                type: string
              conditions:
                description: |-
                  Conditions: Allocatable is true if the pool gives out addresses; otherwise its reason
                  says why not. Exhausted: no address is left. Overlapping: another pool has some of the
                  same addresses. OverlapsCluster: nodes or Services have some addresses that the pool can
                  give out.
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
              cooling:
                type: string
              formerCIDRs:
                description: FormerCIDRs are the CIDRs that the pool had before it
                  was widened or narrowed.
                items:
                  type: string
                type: array
                x-kubernetes-list-type: atomic
              formerCIDRsWithoutPods:
                description: FormerCIDRsWithoutPods are those of formerCIDRs with
                  which the pool did not serve pods.
                items:
                  type: string
                type: array
                x-kubernetes-list-type: atomic
              nat:
                description: 'NAT is spec.natOutgoing for kubectl get: yes or no.'
                type: string
              observedUID:
                description: |-
                  ObservedUID is the UID of the pool for which this status was written. A pool that is
                  restored with the status of another object gives out no addresses until it is activated again.
                type: string
              requiredFeatures:
                description: RequiredFeatures are the features that a version of Allod
                  must have to use the pool.
                items:
                  type: string
                type: array
                x-kubernetes-list-type: atomic
              reserved:
                type: string
              state:
                description: |-
                  State sums up the conditions for kubectl get: OK, Full, EditPending, OverlapsCluster, or the
                  reason why the pool is not allocatable. Programs should read the conditions.
                type: string
              tunnel:
                description: Tunnel sums up spec.vxlanMode and spec.ipipMode for kubectl
                  get.
                type: string
              used:
                description: |-
                  Used has the allocated and cooling addresses and those that are not reserved, for kubectl
                  get: 7/254. Large numbers are rounded.
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - fieldPath: .spec.cidr
          messageExpression: '''cannot change from '' + oldSelf.spec.cidr + '' to
            '' + self.spec.cidr + ''; choose a CIDR that contains the old one or lies
            in it, or create another pool. For a LAN, see docs/pools.md#move-a-lan-to-another-subnet'''
          rule: self.spec.cidr == oldSelf.spec.cidr || self.spec.cidr == oldSelf.?status.?activeCIDR.orValue("")
            || (isCIDR(self.spec.cidr) && isCIDR(oldSelf.spec.cidr) && (cidr(self.spec.cidr).containsIP(cidr(oldSelf.spec.cidr).ip())
            || cidr(oldSelf.spec.cidr).containsIP(cidr(self.spec.cidr).ip())))
        - fieldPath: .spec.cidr
          message: cannot change before this version of Allod has activated the pool;
            upgrade the collector, or delete and recreate a pool that never was active
          rule: '!isCIDR(self.spec.cidr) || !isCIDR(oldSelf.spec.cidr) || cidr(self.spec.cidr)
            in [cidr(oldSelf.spec.cidr)] || oldSelf.?status.?activeSpec.orValue("")
            != ""'
        - fieldPath: .spec.blockSize
          messageExpression: '[(oldSelf.spec.?blockSize.orValue(0) != 0 ? oldSelf.spec.blockSize
            : [cidr(oldSelf.spec.cidr).prefixLength(), oldSelf.spec.cidr.contains('':'')
            ? 122 : 26].max())].map(old, ''cannot change from %d to %d together with
            spec.cidr; set it to %d''.format([old, (self.spec.?blockSize.orValue(0)
            != 0 ? self.spec.blockSize : [cidr(self.spec.cidr).prefixLength(), self.spec.cidr.contains('':'')
            ? 122 : 26].max()), old]))[0]'
          rule: '!isCIDR(self.spec.cidr) || !isCIDR(oldSelf.spec.cidr) || cidr(self.spec.cidr)
            in [cidr(oldSelf.spec.cidr)] || (has(oldSelf.status) && has(oldSelf.status.activeCIDR)
            && isCIDR(oldSelf.status.activeCIDR) && !(cidr(oldSelf.status.activeCIDR)
            in [cidr(oldSelf.spec.cidr)])) || !(cidr(self.spec.cidr).containsIP(cidr(oldSelf.spec.cidr).ip())
            || cidr(oldSelf.spec.cidr).containsIP(cidr(self.spec.cidr).ip())) || [(oldSelf.spec.?blockSize.orValue(0)
            != 0 ? oldSelf.spec.blockSize : [cidr(oldSelf.spec.cidr).prefixLength(),
            oldSelf.spec.cidr.contains('':'') ? 122 : 26].max())].all(old, (self.spec.?blockSize.orValue(0)
            != 0 ? self.spec.blockSize : [cidr(self.spec.cidr).prefixLength(), self.spec.cidr.contains('':'')
            ? 122 : 26].max()) == old || cidr(self.spec.cidr).prefixLength() > old)'
    selectableFields:
    - jsonPath: .spec.cidr
    served: true
    storage: true
    subresources:
      status: {}
