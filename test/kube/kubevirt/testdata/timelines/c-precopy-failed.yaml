steps:
- part: start
- part: target
- part: hand-off
- part: copy
- what: the VMI shows the failure
  write:
  - vmi:
      status:
        migrationState:
          failed: true
          completed: true
          endTimestamp: '2026-03-02T10:01:30Z'
          failureReason: 'operation failed: migration out job: unexpectedly failed'
- part: failure-ends
