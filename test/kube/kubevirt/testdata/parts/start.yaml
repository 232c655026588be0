steps:
- what: a user creates the VM
  write:
  - vm:
      apiVersion: kubevirt.io/v1
      kind: VirtualMachine
      metadata: {name: db1, generation: 1, finalizers: [kubevirt.io/virtualMachineControllerFinalize]}
      spec:
        runStrategy: Always
        template:
          metadata:
            labels: {kubevirt.io/domain: db1}
            annotations: {kubevirt.io/allow-pod-bridge-network-live-migration: 'true'}
          spec:
            evictionStrategy: LiveMigrate
            domain: {devices: {interfaces: [{name: default, bridge: {}}]}}
            networks: [{name: default, pod: {}}]
      status: {created: false, ready: false, printableStatus: Starting}
  expect: {ip: ip1, allocation: none}
- what: a new VMI appears
  write:
  - vmi:
      apiVersion: kubevirt.io/v1
      kind: VirtualMachineInstance
      metadata:
        name: db1
        labels: {kubevirt.io/domain: db1}
        annotations: {kubevirt.io/allow-pod-bridge-network-live-migration: 'true', kubevirt.io/vm-generation: '1'}
        finalizers: [kubevirt.io/virtualMachineControllerFinalize, kubevirt.io/foregroundDeleteVirtualMachine]
        ownerReferences: [{apiVersion: kubevirt.io/v1, kind: VirtualMachine, name: db1, uid: $vm, controller: true, blockOwnerDeletion: true}]
      spec:
        evictionStrategy: LiveMigrate
        domain: {devices: {interfaces: [{name: default, bridge: {}}]}}
        networks: [{name: default, pod: {}}]
      status: {phase: Pending}
- what: the VMI gets a launcher
  write:
  - pod1:
      apiVersion: v1
      kind: Pod
      metadata:
        name: virt-launcher-db1-x7k2p
        generateName: virt-launcher-db1-
        labels:
          kubevirt.io: virt-launcher
          kubevirt.io/created-by: $vmi
          kubevirt.io/domain: db1
          vm.kubevirt.io/name: db1
          vmi.kubevirt.io/id: db1
        annotations:
          kubevirt.io/domain: db1
          kubevirt.io/migrationTransportUnix: 'true'
          kubevirt.io/allow-pod-bridge-network-live-migration: 'true'
        ownerReferences: [{apiVersion: kubevirt.io/v1, kind: VirtualMachineInstance, name: db1, uid: $vmi, controller: true, blockOwnerDeletion: true}]
      spec: {restartPolicy: Never, containers: [{name: compute, image: none}]}
      status: {phase: Pending}
  - vmi: {status: {phase: Scheduling, activePods: {$pod1: ''}}}
- what: the launcher starts
  add: pod1
  write:
  - pod1:
      spec: {nodeName: node-a}
      status:
        phase: Running
        podIP: $ip1
        podIPs: [{ip: $ip1}]
        containerStatuses: [{name: compute, ready: true, state: {running: {startedAt: '2026-03-02T10:00:04Z'}}}]
  - vmi: {status: {activePods: {$pod1: node-a}}}
  expect: {allocation: held, active: pod1, traffic: node-a}
- what: the VMI names its node
  write:
  - vmi:
      metadata: {labels: {kubevirt.io/nodeName: node-a}}
      status: {phase: Scheduled, nodeName: node-a, migrationTransport: Unix}
  - pod1: {metadata: {labels: {kubevirt.io/nodeName: node-a}}}
- what: the guest runs
  write:
  - vmi:
      status:
        phase: Running
        conditions: [{type: Ready, status: 'True'}, {type: LiveMigratable, status: 'True'}]
        interfaces: [{name: default, mac: '02:7a:11:00:00:01', ipAddress: $ip1, ipAddresses: [$ip1], infoSource: domain}]
  - vm: {status: {created: true, ready: true, printableStatus: Running}}
