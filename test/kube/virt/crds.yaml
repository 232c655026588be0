# KubeVirt's kinds with open schemas. As in KubeVirt, a VirtualMachineInstance has no status subresource.
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: virtualmachines.kubevirt.io
  labels:
    kubevirt.io: ""
spec:
  group: kubevirt.io
  scope: Namespaced
  names:
    plural: virtualmachines
    singular: virtualmachine
    kind: VirtualMachine
    listKind: VirtualMachineList
    shortNames: [vm, vms]
    categories: [all]
  versions:
  - name: v1
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
    - {name: Status, type: string, jsonPath: .status.printableStatus, description: Human Readable Status}
    - {name: Ready, type: string, jsonPath: ".status.conditions[?(@.type=='Ready')].status"}
    schema: &schema
      openAPIV3Schema:
        type: object
        required: [spec]
        properties:
          apiVersion: {type: string}
          kind: {type: string}
          metadata: {type: object}
          spec:
            type: object
            x-kubernetes-preserve-unknown-fields: true
            properties:
              running: {type: boolean}
              runStrategy: {type: string}
              template:
                type: object
                nullable: true
                x-kubernetes-preserve-unknown-fields: true
          status:
            type: object
            x-kubernetes-preserve-unknown-fields: true
            properties:
              created: {type: boolean}
              ready: {type: boolean}
              printableStatus: {type: string}
              runStrategy: {type: string}
  - name: v1alpha3
    served: true
    storage: false
    deprecated: true
    deprecationWarning: kubevirt.io/v1alpha3 is now deprecated and will be removed in a future release.
    subresources:
      status: {}
    schema: *schema
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: virtualmachineinstances.kubevirt.io
  labels:
    kubevirt.io: ""
spec:
  group: kubevirt.io
  scope: Namespaced
  names:
    plural: virtualmachineinstances
    singular: virtualmachineinstance
    kind: VirtualMachineInstance
    listKind: VirtualMachineInstanceList
    shortNames: [vmi, vmis]
    categories: [all]
  versions:
  - name: v1
    served: true
    storage: true
    additionalPrinterColumns:
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
    - {name: Phase, type: string, jsonPath: .status.phase}
    - {name: IP, type: string, jsonPath: ".status.interfaces[0].ipAddress"}
    - {name: NodeName, type: string, jsonPath: .status.nodeName}
    - {name: Ready, type: string, jsonPath: ".status.conditions[?(@.type=='Ready')].status"}
    - {name: Live-Migratable, type: string, priority: 1, jsonPath: ".status.conditions[?(@.type=='LiveMigratable')].status"}
    - {name: Paused, type: string, priority: 1, jsonPath: ".status.conditions[?(@.type=='Paused')].status"}
    schema: &schema
      openAPIV3Schema:
        type: object
        required: [spec]
        properties:
          apiVersion: {type: string}
          kind: {type: string}
          metadata: {type: object}
          spec:
            type: object
            x-kubernetes-preserve-unknown-fields: true
          status:
            type: object
            x-kubernetes-preserve-unknown-fields: true
            properties:
              phase: {type: string}
              nodeName: {type: string}
              evacuationNodeName: {type: string}
              migrationMethod: {type: string}
              migrationTransport: {type: string}
              activePods:
                type: object
                additionalProperties: {type: string}
              migrationState:
                type: object
                x-kubernetes-preserve-unknown-fields: true
                properties:
                  migrationUid: {type: string}
                  mode: {type: string}
                  sourceNode: {type: string}
                  sourcePod: {type: string}
                  targetNode: {type: string}
                  targetPod: {type: string}
                  targetNodeAddress: {type: string}
                  targetNodeDomainDetected: {type: boolean}
                  targetNodeDomainReadyTimestamp: {type: string, format: date-time}
                  startTimestamp: {type: string, format: date-time, nullable: true}
                  endTimestamp: {type: string, format: date-time, nullable: true}
                  completed: {type: boolean}
                  failed: {type: boolean}
                  failureReason: {type: string}
                  abortRequested: {type: boolean}
                  abortStatus: {type: string}
  - name: v1alpha3
    served: true
    storage: false
    deprecated: true
    deprecationWarning: kubevirt.io/v1alpha3 is now deprecated and will be removed in a future release.
    schema: *schema
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: virtualmachineinstancemigrations.kubevirt.io
  labels:
    kubevirt.io: ""
spec:
  group: kubevirt.io
  scope: Namespaced
  names:
    plural: virtualmachineinstancemigrations
    singular: virtualmachineinstancemigration
    kind: VirtualMachineInstanceMigration
    listKind: VirtualMachineInstanceMigrationList
    shortNames: [vmim, vmims]
    categories: [all]
  versions:
  - name: v1
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - {name: Phase, type: string, jsonPath: .status.phase, description: The current phase of VM instance migration}
    - {name: VMI, type: string, jsonPath: .spec.vmiName, description: The name of the VMI to perform the migration on}
    schema: &schema
      openAPIV3Schema:
        type: object
        required: [spec]
        properties:
          apiVersion: {type: string}
          kind: {type: string}
          metadata: {type: object}
          spec:
            type: object
            x-kubernetes-preserve-unknown-fields: true
            properties:
              vmiName: {type: string}
          status:
            type: object
            x-kubernetes-preserve-unknown-fields: true
            properties:
              phase: {type: string}
              migrationState:
                type: object
                x-kubernetes-preserve-unknown-fields: true
  - name: v1alpha3
    served: true
    storage: false
    deprecated: true
    deprecationWarning: kubevirt.io/v1alpha3 is now deprecated and will be removed in a future release.
    subresources:
      status: {}
    schema: *schema
