guards: case S4
direct: true
steps:
- part: start
- what: a user removes VM, VMI and launcher by force
  remove: [pod1, vmi, vm]
- what: the old launcher ends
  del: pod1
  expect: {active: "", traffic: ""}
- what: a user creates the VM
  write:
  - vm2:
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
- what: a new VMI appears
  write:
  - vmi2:
      apiVersion: kubevirt.io/v1
      kind: VirtualMachineInstance
      metadata:
        name: db1
        labels: {kubevirt.io/domain: db1}
        annotations: {kubevirt.io/allow-pod-bridge-network-live-migration: 'true', kubevirt.io/vm-generation: '1'}
        finalizers: [kubevirt.io/virtualMachineControllerFinalize, kubevirt.io/foregroundDeleteVirtualMachine]
        ownerReferences: [{apiVersion: kubevirt.io/v1, kind: VirtualMachine, name: db1, uid: $vm2, controller: true, blockOwnerDeletion: true}]
      spec:
        evictionStrategy: LiveMigrate
        domain: {devices: {interfaces: [{name: default, bridge: {}}]}}
        networks: [{name: default, pod: {}}]
      status: {phase: Pending}
- what: the VMI gets a launcher
  write:
  - pod3:
      apiVersion: v1
      kind: Pod
      metadata:
        name: virt-launcher-db1-z3w8d
        generateName: virt-launcher-db1-
        labels:
          kubevirt.io: virt-launcher
          kubevirt.io/created-by: $vmi2
          kubevirt.io/domain: db1
          vm.kubevirt.io/name: db1
          vmi.kubevirt.io/id: db1
        annotations:
          kubevirt.io/domain: db1
          kubevirt.io/migrationTransportUnix: 'true'
          kubevirt.io/allow-pod-bridge-network-live-migration: 'true'
        ownerReferences: [{apiVersion: kubevirt.io/v1, kind: VirtualMachineInstance, name: db1, uid: $vmi2, controller: true, blockOwnerDeletion: true}]
      spec: {restartPolicy: Never, containers: [{name: compute, image: none}]}
      status: {phase: Pending}
  - vmi2: {status: {phase: Scheduling, activePods: {$pod3: ''}}}
- what: the launcher starts
  add: pod3
  write:
  - pod3:
      spec: {nodeName: node-b}
      status:
        phase: Running
        podIP: $ip1
        podIPs: [{ip: $ip1}]
        containerStatuses: [{name: compute, ready: true, state: {running: {startedAt: '2026-03-02T10:00:04Z'}}}]
  - vmi2: {status: {activePods: {$pod3: node-b}}}
  expect: {active: pod3, traffic: node-b}
- what: the VMI names its node
  write:
  - vmi2:
      metadata: {labels: {kubevirt.io/nodeName: node-b}}
      status: {phase: Scheduled, nodeName: node-b, migrationTransport: Unix}
  - pod3: {metadata: {labels: {kubevirt.io/nodeName: node-b}}}
- what: the guest runs
  write:
  - vmi2:
      status:
        phase: Running
        conditions: [{type: Ready, status: 'True'}, {type: LiveMigratable, status: 'True'}]
        interfaces: [{name: default, mac: '02:7a:11:00:00:01', ipAddress: $ip1, ipAddresses: [$ip1], infoSource: domain}]
  - vm2: {status: {created: true, ready: true, printableStatus: Running}}
