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
              allowedUses:
                description: |-
                  AllowedUses are the uses of the addresses: Workload, Tunnel, LoadBalancer. The default is
                  Workload and Tunnel, or Workload alone with a namespaceSelector.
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
                  AssignmentMode is Automatic, the default, or Manual. A Manual pool serves only requests
                  that name the pool.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''unknown mode "'' + self + ''"; use Automatic
                    or Manual'''
                  rule: self in ['', 'Automatic', 'Manual']
              blockSize:
                description: |-
                  BlockSize is the prefix length of a block: 24 to 32 for IPv4 (default 26), 120 to 128 for
                  IPv6 (default 122). If the prefix of the pool is longer than the default, the pool is one
                  block.
                type: integer
              cidr:
                description: CIDR is the range of addresses. It cannot change.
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
                - messageExpression: '''cannot change from '' + oldSelf + '' to ''
                    + self + ''; create another pool'''
                  rule: self == oldSelf || (isCIDR(self) && isCIDR(oldSelf) && cidr(self)
                    in [cidr(oldSelf)])
              disabled:
                description: Disabled stops new assignments from the pool. Assigned
                  addresses stay.
                type: boolean
              gateway:
                description: |-
                  Gateway is the gateway for addresses of the pool: an address of the pool, "first" or
                  "second" for that address of each block, or empty for none. The gateway's address is reserved.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is neither an address nor
                    "first" nor "second"'''
                  rule: self in ['', 'first', 'second'] || isIP(self)
              ipipMode:
                description: IPIPMode is Never, the default, Always or CrossSubnet.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - messageExpression: '''unknown mode "'' + self + ''"; use Never,
                    Always or CrossSubnet'''
                  rule: self in ['', 'Never', 'Always', 'CrossSubnet']
              namespaceSelector:
                description: |-
                  NamespaceSelector selects the namespaces that may use the pool, as a label selector.
                  Empty selects all namespaces.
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
                description: |-
                  NATOutgoing replaces the source address of packets to destinations outside all pools by
                  the node's address.
                type: boolean
              nodeSelector:
                description: |-
                  NodeSelector selects the nodes that may use the pool, as a label selector. Empty selects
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
              vxlanMode:
                description: VXLANMode is Never, the default, Always or CrossSubnet.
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
                + '; choose an address of the pool, "first" or "second"'
              rule: '!has(self.gateway) || !isIP(self.gateway) || !isCIDR(self.cidr)
                || cidr(self.cidr).containsIP(self.gateway)'
            - fieldPath: .allowedUses
              message: LoadBalancer cannot be combined with other uses; create a pool
                of its own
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
          status:
            description: |-
              IPPoolStatus has the result of admission and the use of the pool. The numbers are decimal
              text, because a pool may have more than 2^64 addresses.
            properties:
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
              nat:
                description: 'NAT is spec.natOutgoing for kubectl get: yes or no.'
                type: string
              observedUID:
                description: |-
                  ObservedUID is the UID of the pool for which this status was written. A pool that is
                  restored with the status of another object gives out no addresses until it is activated again.
                type: string
              reserved:
                type: string
              state:
                description: |-
                  State sums up the conditions for kubectl get: OK, Full, OverlapsCluster, or the reason why
                  the pool is not allocatable. Programs should read the conditions.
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
    selectableFields:
    - jsonPath: .spec.cidr
    served: true
    storage: true
    subresources:
      status: {}
