steps:
- what: a user asks for a migration
  write:
  - migration:
      apiVersion: kubevirt.io/v1
      kind: VirtualMachineInstanceMigration
      metadata: {name: db1-mig-1, labels: {kubevirt.io/vmi-name: db1}, finalizers: [kubevirt.io/migrationJobFinalize]}
      spec: {vmiName: db1}
      status: {}
- what: the migration names its source
  write:
  - migration: {status: {phase: Pending, migrationState: {sourcePod: virt-launcher-db1-x7k2p}}}
- what: the target appears
  write:
  - pod2:
      apiVersion: v1
      kind: Pod
      metadata:
        name: virt-launcher-db1-q9m4t
        generateName: virt-launcher-db1-
        labels:
          kubevirt.io: virt-launcher
          kubevirt.io/created-by: $vmi
          kubevirt.io/domain: db1
          vm.kubevirt.io/name: db1
          vmi.kubevirt.io/id: db1
          kubevirt.io/migrationJobUID: $migration
          kubevirt.io/nodeName: node-a
        annotations:
          kubevirt.io/domain: db1
          kubevirt.io/migrationTransportUnix: 'true'
          kubevirt.io/allow-pod-bridge-network-live-migration: 'true'
          kubevirt.io/migrationJobName: db1-mig-1
        ownerReferences: [{apiVersion: kubevirt.io/v1, kind: VirtualMachineInstance, name: db1, uid: $vmi, controller: true, blockOwnerDeletion: true}]
      spec: {restartPolicy: Never, containers: [{name: compute, image: none}]}
      status: {phase: Pending}
  - migration: {status: {phase: Scheduling}}
- what: the target starts
  add: pod2
  write:
  - pod2:
      spec: {nodeName: node-b}
      status:
        phase: Running
        podIP: $ip1
        podIPs: [{ip: $ip1}]
        containerStatuses: [{name: compute, ready: true, state: {running: {startedAt: '2026-03-02T10:00:04Z'}}}]
  - vmi: {status: {activePods: {$pod2: node-b}}}
  expect: {alternate: pod2}
