# The address returns to the source, although the target keeps its annotation.
direct: true
steps:
- part: start
- part: target
- part: hand-off
- part: copy
- part: switch
- what: the VMI shows the failure
  write:
  - vmi:
      status:
        migrationState:
          failed: true
          completed: true
          endTimestamp: '2026-03-02T10:01:30Z'
          failureReason: 'operation failed: migration out job: unexpectedly failed'
  expect: {active: pod1, alternate: pod2, traffic: node-a}
- part: failure-ends
