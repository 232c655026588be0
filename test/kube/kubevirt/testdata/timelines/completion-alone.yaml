# The only sign of the switch comes in the write that takes the target label from the VMI.
steps:
- part: start
- part: target
- part: hand-off
- part: copy
- what: the migration completes
  write:
  - vmi:
      metadata: {labels: {kubevirt.io/nodeName: node-b, kubevirt.io/migrationTargetNodeName: null}}
      status: {nodeName: node-b, migrationState: {endTimestamp: '2026-03-02T10:01:19Z', completed: true}}
  - migration: {metadata: {finalizers: null}, status: {phase: Succeeded}}
  - pod2: {metadata: {labels: {kubevirt.io/nodeName: node-b}}}
  expect: {active: pod2, alternate: pod1, traffic: node-b}
- what: the source ends
  del: pod1
  early: 1
  write:
  - pod1: {status: {phase: Succeeded, containerStatuses: [{name: compute, ready: false, state: {terminated: {exitCode: 0}}}]}}
  expect: {alternate: ''}
