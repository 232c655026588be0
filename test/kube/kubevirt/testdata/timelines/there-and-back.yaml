# The first target keeps its annotation, which must not win the address back.
direct: true
steps:
- part: start
- part: target
- part: hand-off
- part: copy
- part: switch
- part: finish
- what: a second migration gets a target
  write:
  - migration2:
      apiVersion: kubevirt.io/v1
      kind: VirtualMachineInstanceMigration
      metadata: {name: db1-mig-2, labels: {kubevirt.io/vmi-name: db1}, finalizers: [kubevirt.io/migrationJobFinalize]}
      spec: {vmiName: db1}
      status: {phase: Scheduling, migrationState: {sourcePod: virt-launcher-db1-q9m4t}}
  - pod3:
      apiVersion: v1
      kind: Pod
      metadata:
        name: virt-launcher-db1-z3w8d
        generateName: virt-launcher-db1-
        labels:
          kubevirt.io: virt-launcher
          kubevirt.io/created-by: $vmi
          kubevirt.io/domain: db1
          vm.kubevirt.io/name: db1
          vmi.kubevirt.io/id: db1
          kubevirt.io/migrationJobUID: $migration2
          kubevirt.io/nodeName: node-b
        annotations:
          kubevirt.io/domain: db1
          kubevirt.io/migrationTransportUnix: 'true'
          kubevirt.io/allow-pod-bridge-network-live-migration: 'true'
          kubevirt.io/migrationJobName: db1-mig-2
        ownerReferences: [{apiVersion: kubevirt.io/v1, kind: VirtualMachineInstance, name: db1, uid: $vmi, controller: true, blockOwnerDeletion: true}]
      spec: {restartPolicy: Never, containers: [{name: compute, image: none}]}
      status: {phase: Pending}
- what: the second target starts
  add: pod3
  write:
  - pod3:
      spec: {nodeName: node-a}
      status:
        phase: Running
        podIP: $ip1
        podIPs: [{ip: $ip1}]
        containerStatuses: [{name: compute, ready: true, state: {running: {startedAt: '2026-03-02T10:00:04Z'}}}]
  - vmi: {status: {activePods: {$pod3: node-a}}}
  expect: {alternate: pod3}
- what: the VMI shows the second migration
  write:
  - migration2: {status: {phase: Running}}
  - vmi:
      metadata: {labels: {kubevirt.io/migrationTargetNodeName: node-a}}
      status:
        migrationState:
          migrationUid: $migration2
          sourceNode: node-b
          sourcePod: virt-launcher-db1-q9m4t
          targetNode: node-a
          targetPod: virt-launcher-db1-z3w8d
          targetNodeAddress: null
          targetDirectMigrationNodePorts: null
          startTimestamp: '2026-03-02T10:05:10Z'
          mode: PreCopy
          targetNodeDomainDetected: true
          targetNodeDomainReadyTimestamp: null
          endTimestamp: null
          completed: null
- what: the VMI gets the second ready timestamp
  write:
  - vmi: {status: {migrationState: {targetNodeDomainReadyTimestamp: '2026-03-02T10:05:18Z'}}}
  expect: {active: pod3, alternate: pod2, traffic: node-a}
- what: the second migration completes
  write:
  - pod3:
      metadata:
        annotations: {kubevirt.io/migration-target-ready-timestamp: '2026-03-02 10:05:18 +0000 UTC'}
        labels: {kubevirt.io/nodeName: node-a}
  - vmi:
      metadata: {labels: {kubevirt.io/nodeName: node-a, kubevirt.io/migrationTargetNodeName: null}}
      status: {nodeName: node-a, migrationState: {endTimestamp: '2026-03-02T10:05:19Z', completed: true}}
  - migration2: {metadata: {finalizers: null}, status: {phase: Succeeded}}
- what: the second source ends
  del: pod2
  early: 2
  write:
  - pod2: {status: {phase: Succeeded, containerStatuses: [{name: compute, ready: false, state: {terminated: {exitCode: 0}}}]}}
  expect: {alternate: ''}
