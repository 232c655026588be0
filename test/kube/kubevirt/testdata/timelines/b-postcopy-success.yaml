steps:
- part: start
- part: target
- part: hand-off
- part: copy
- what: post-copy begins
  write:
  - vmi: {status: {migrationState: {mode: PostCopy}}}
- what: the VMI gets the ready timestamp
  write:
  - vmi: {status: {migrationState: {targetNodeDomainReadyTimestamp: '2026-03-02T10:03:41Z'}}}
  expect: {active: pod2, alternate: pod1, traffic: node-b}
- what: the target gets the annotation
  suffices: true
  write:
  - pod2: {metadata: {annotations: {kubevirt.io/migration-target-ready-timestamp: '2026-03-02 10:03:41 +0000 UTC'}}}
- what: the VMI names the target node
  write:
  - vmi:
      metadata: {labels: {kubevirt.io/nodeName: node-b}}
      status: {nodeName: node-b, migrationState: {endTimestamp: '2026-03-02T10:04:11Z'}}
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
  early: 6
  write:
  - pod1: {status: {phase: Succeeded, containerStatuses: [{name: compute, ready: false, state: {terminated: {exitCode: 0}}}]}}
  expect: {alternate: ''}
