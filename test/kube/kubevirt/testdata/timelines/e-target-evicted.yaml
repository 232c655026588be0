steps:
- part: start
- part: target
- part: hand-off
- what: the kubelet evicts the target
  del: pod2
  early: 2
  write:
  - pod2:
      status:
        phase: Failed
        containerStatuses: [{name: compute, ready: false, state: {terminated: {exitCode: 137}}}]
        reason: Evicted
        message: 'The node was low on resource: memory.'
  expect: {alternate: ''}
- what: the VMI shows the failure
  write:
  - vmi:
      status:
        migrationState:
          failed: true
          completed: true
          startTimestamp: '2026-03-02T10:01:10Z'
          endTimestamp: '2026-03-02T10:01:10Z'
          failureReason: Target pod is down
  - migration: {metadata: {finalizers: null}, status: {phase: Failed}}
