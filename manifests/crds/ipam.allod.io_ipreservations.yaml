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
  name: ipreservations.ipam.allod.io
spec:
  group: ipam.allod.io
  names:
    categories:
    - allod
    kind: IPReservation
    listKind: IPReservationList
    plural: ipreservations
    shortNames:
    - ipr
    singular: ipreservation
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.reservedCIDRs
      name: CIDRs
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: IPReservation lists addresses that are not assigned automatically.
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
            description: IPReservationSpec has the reserved CIDRs, which may overlap,
              and the hosts.
            properties:
              addressSpace:
                description: |-
                  AddressSpace names the address space of the pools that the reservation applies to. You cannot change this
                  field.
                maxLength: 63
                type: string
                x-kubernetes-validations:
                - messageExpression: '''"'' + self + ''" is no name; use at most 63
                    lower-case letters, digits and inner hyphens'''
                  rule: self.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$')
                - message: the default address space has no name; leave the field
                    out, or choose another name than "default"
                  rule: self != 'default'
              hosts:
                description: Hosts reserve IPs for the interfaces of VMs and pods
                  by their MAC addresses. They need Kubernetes.
                items:
                  description: MACReservation reserves IP addresses for the interface
                    with one MAC address. No other interface or Service gets them.
                  properties:
                    addresses:
                      description: Addresses are IPs without a prefix length. The
                        interface gets those that lie in the pools of its network.
                      items:
                        maxLength: 45
                        type: string
                        x-kubernetes-validations:
                        - messageExpression: '''"'' + self + ''" is no IP address;
                            write it like 192.168.10.21, without a prefix length'''
                          rule: isIP(self)
                      maxItems: 4
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                    mac:
                      description: |-
                        MAC is the macAddress of a VM's interface, or the mac in a pod's Multus annotation. Write it in upper or lower
                        case, with colons, hyphens, Cisco's dots or no separator. In YAML, put it in quotes.
                      maxLength: 17
                      type: string
                      x-kubernetes-validations:
                      - messageExpression: '''"'' + self + ''" is no MAC address;
                          write it like 00:50:56:aa:bb:01'''
                        rule: self.matches('(?i)^([0-9a-f]{2}(:[0-9a-f]{2}){5}|[0-9a-f]{2}(-[0-9a-f]{2}){5}|[0-9a-f]{4}([.][0-9a-f]{4}){2}|[0-9a-f]{12})$')
                    name:
                      description: Name is a note for people, of at most 253 characters.
                      maxLength: 253
                      type: string
                  required:
                  - addresses
                  - mac
                  type: object
                maxItems: 4096
                type: array
                x-kubernetes-list-type: atomic
              namespaceSelector:
                description: |-
                  NamespaceSelector is a label selector for the namespaces that may use the hosts. In any other namespace, a VM or
                  pod with one of their MAC addresses does not start. It does not limit reservedCIDRs. The default is all namespaces.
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
              reservedCIDRs:
                description: ReservedCIDRs are IPv4 and IPv6 CIDRs that Allod does
                  not allocate automatically.
                items:
                  maxLength: 49
                  type: string
                  x-kubernetes-validations:
                  - messageExpression: 'self.contains(''ffff:'') ? self + '' is an
                      IPv4-mapped IPv6 CIDR, or no CIDR; write it as IPv4, like 10.0.0.0/16''
                      : ''"'' + self + ''" is no CIDR such as 10.0.0.0/16 or 10.0.0.7/32;
                      only "kubectl allod apply" also reads addresses and ranges'''
                    rule: isCIDR(self)
                  - messageExpression: self + ' has host bits set; write them as 0'
                    rule: '!isCIDR(self) || cidr(self).masked() in [cidr(self)]'
                maxItems: 4096
                type: array
                x-kubernetes-list-type: atomic
            type: object
            x-kubernetes-validations:
            - message: 'spec.reservedCIDRs: empty; name at least one CIDR, or a MAC
                reservation in spec.hosts'
              rule: (has(self.reservedCIDRs) && size(self.reservedCIDRs) > 0) || (has(self.hosts)
                && size(self.hosts) > 0)
            - fieldPath: .namespaceSelector
              message: limits only spec.hosts, which is empty; remove it, and use
                a range to keep IPs for some namespaces
              rule: '!has(self.namespaceSelector) || size(self.namespaceSelector)
                == 0 || (has(self.hosts) && size(self.hosts) > 0)'
            - fieldPath: .addressSpace
              message: cannot change; create another reservation
              rule: '(has(self.addressSpace) ? self.addressSpace : "") == (has(oldSelf.addressSpace)
                ? oldSelf.addressSpace : "")'
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources: {}
