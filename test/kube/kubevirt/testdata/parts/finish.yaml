steps:
- what: the VMI names the target node
  write:
  - vmi:
      metadata: {labels: {kubevirt.io/nodeName: node-b}}
      status: {nodeName: node-b, migrationState: {endTimestamp: '2026-03-02T10:01:19Z'}}
- what: the migration completes
  write:
  - vmi: {status: {migrationState: {completed: true}}}
  - migration: {metadata: {finalizers: null}, status: {phase: Succeeded}}
- what: the VMI loses the target label
  write:
  - vmi: {metadata: {labels: {kubevirt.io/migrationTargetNodeName: null}}}
  - pod2: {metadata: {labels: {kubevirt.io/nodeName: node-b}}}
- what: the source ends
  del: pod1
  early: 5
  write:
  - pod1: {status: {phase: Succeeded, containerStatuses: [{name: compute, ready: false, state: {terminated: {exitCode: 0}}}]}}
  expect: {alternate: ''}
