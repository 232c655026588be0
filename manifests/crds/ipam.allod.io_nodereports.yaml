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
  name: nodereports.ipam.allod.io
spec:
  group: ipam.allod.io
  names:
    categories:
    - allod
    kind: NodeReport
    listKind: NodeReportList
    plural: nodereports
    shortNames:
    - nr
    singular: nodereport
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.version
      name: Version
      type: string
    - jsonPath: .status.conditions[?(@.type=="AgentHealthy")].reason
      name: Agent
      type: string
    - jsonPath: .status.conditions[?(@.type=="CNIConfigured")].reason
      name: CNI
      type: string
    - jsonPath: .status.conditions[?(@.type=="PeersReachable")].reason
      name: Peers
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          NodeReport is the health report of the agent on the node with the same name. The agent writes it only
          when it changes, so it is outdated while the agent is not running. "kubectl allod status" takes that
          into account.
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
          status:
            description: NodeReportStatus is the content of a NodeReport. It is not
              a subresource, because only the agent writes the object.
            properties:
              affectedPods:
                additionalProperties:
                  items:
                    type: string
                  type: array
                description: AffectedPods has the first pods that a failed check has
                  found, as NAMESPACE/NAME. The key is the reason of its condition.
                maxProperties: 16
                type: object
              bridges:
                description: Bridges describes the node's Linux bridges, also those
                  without pods. It is absent if the agent cannot tell.
                properties:
                  withUplink:
                    description: WithUplink has the names of the bridges with a port
                      that does not lead to a container.
                    items:
                      maxLength: 15
                      type: string
                    maxItems: 1024
                    type: array
                    x-kubernetes-list-type: atomic
                type: object
              cni:
                description: CNI is the network configuration that the container runtime
                  uses for pods.
                properties:
                  config:
                    description: |-
                      Config is the configuration as a JSON list of plugins ("conflist"). It has only the network's name and
                      version, each plugin's type, and the ipam section if that is Allod's. Other fields may hold secrets.
                    maxLength: 8192
                    type: string
                  file:
                    description: File is the path of the configuration. It is empty
                      if the agent has found none.
                    maxLength: 1024
                    type: string
                  missingPlugins:
                    description: MissingPlugins are the plugins that pods need and
                      the node lacks.
                    items:
                      maxLength: 128
                      type: string
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                  multus:
                    description: |-
                      Multus is Called if the container runtime calls Multus. Otherwise it is Bypassed, RenamedByCilium or Absent, by
                      what has become of Multus's configuration. It is empty if the agent cannot tell.
                    maxLength: 32
                    type: string
                type: object
              conditions:
                description: |-
                  Conditions are AgentHealthy, CNIConfigured, SettingsValid and PeersReachable. A node with Allod's
                  policy enforcer also has NetworkPolicyEnforced, and the checks of the machine add their own. The
                  message of a condition that is not True gives the cause and what to do.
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
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              features:
                description: Features are the optional features that this version
                  of the agent supports.
                items:
                  maxLength: 64
                  type: string
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              networks:
                description: Networks are the secondary networks on which pods of
                  the node have IP addresses from Allod.
                items:
                  description: NetworkReport describes a secondary network on a node.
                    A network is listed twice if its pods differ in one of these fields.
                  properties:
                    cutOff:
                      description: CutOff are the first pods whose link is not up,
                        as NAMESPACE/NAME.
                      items:
                        type: string
                      maxItems: 256
                      type: array
                      x-kubernetes-list-type: atomic
                    isolated:
                      description: Isolated says that the link is a bridge without
                        an address, whose only ports lead to containers.
                      type: boolean
                    link:
                      description: Link is the link of the node that the configuration
                        names as "master" or "bridge".
                      type: string
                    linkAddresses:
                      description: LinkAddresses are the node's own addresses on the
                        link, with their prefix lengths.
                      items:
                        maxLength: 49
                        type: string
                      maxItems: 8
                      type: array
                      x-kubernetes-list-type: atomic
                    linkState:
                      description: LinkState is LinkUp, LinkDown, LinkMissing or LinkRecreated.
                        It is empty if the link was not checked.
                      type: string
                    name:
                      description: Name is the name in the network's CNI configuration.
                      type: string
                    plugin:
                      description: Plugin is the type of its main plugin.
                      type: string
                    pools:
                      description: Pools are the pools from which the pods have their
                        IP addresses.
                      items:
                        type: string
                      type: array
                      x-kubernetes-list-type: atomic
                    routers:
                      description: Routers are the gateways of the network's routes.
                        No pod gets their IP addresses unless it asks for them.
                      items:
                        maxLength: 45
                        type: string
                      maxItems: 8
                      type: array
                      x-kubernetes-list-type: atomic
                    segment:
                      description: Segment says that the network is a layer-2 segment,
                        whose pods cannot use the first and the last address of a
                        pool.
                      type: boolean
                  required:
                  - name
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              paths:
                description: Paths are the results of probing other nodes.
                items:
                  description: PathProbe is the result of probing one path to another
                    node.
                  properties:
                    cause:
                      description: Cause says what the probe has observed, unless
                        the result is OK.
                      maxLength: 512
                      type: string
                    mtu:
                      description: MTU is the largest pod MTU that works on this path,
                        if the result is MTUTooSmall.
                      type: integer
                    peer:
                      description: Peer is the name of the other node.
                      maxLength: 253
                      type: string
                    pending:
                      description: Pending says that the result is Unknown only because
                        the path is new.
                      type: boolean
                    remedy:
                      description: Remedy says what to do. It does not name the two
                        nodes, so paths with one cause have the same remedy.
                      maxLength: 512
                      type: string
                    result:
                      description: Result is OK, Unknown, TunnelBlocked, MTUTooSmall,
                        NoRoute or Unreachable.
                      maxLength: 32
                      type: string
                    via:
                      description: Via is the tunnel of the path, named as in a TunnelEndpoint,
                        or "direct" or "direct-v6".
                      maxLength: 32
                      type: string
                  required:
                  - peer
                  - result
                  - via
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              podUID:
                description: PodUID is the UID of the agent's pod. If no running pod
                  has this UID, the report is outdated.
                maxLength: 128
                type: string
              stuckPods:
                description: StuckPods is set while pods are gone or finished, but
                  their sandbox is still ready. They keep their IP addresses.
                properties:
                  agentPod:
                    description: |-
                      AgentPod is the pod of the agent, as namespace/name. The list counts only while that pod runs. An agent
                      outside a pod leaves it empty, and its list always counts.
                    maxLength: 317
                    type: string
                  uids:
                    description: UIDs are those of the pods.
                    items:
                      maxLength: 128
                      type: string
                    maxItems: 1024
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - uids
                type: object
              version:
                description: Version is the version of the agent.
                maxLength: 128
                type: string
            type: object
        type: object
    served: true
    storage: true
    subresources: {}
