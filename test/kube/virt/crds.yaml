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
    schema:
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
    schema:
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
    schema:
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
