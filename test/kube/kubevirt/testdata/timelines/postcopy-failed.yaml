# After post-copy has begun, the source cannot resume the guest, although its pod still runs.
direct: true
steps:
- part: start
- part: target
- part: hand-off
- part: copy
- what: post-copy begins
  write:
  - vmi: {status: {migrationState: {mode: PostCopy}}}
- part: switch
- what: the source reports the failure
  write:
  - vmi:
      status:
        migrationState:
          failed: true
          endTimestamp: '2026-03-02T10:01:30Z'
          failureReason: 'Live migration failed: job ''migration out'' failed in post-copy phase'
  - migration: {metadata: {finalizers: null}, status: {phase: Failed}}
- what: the VMI fails
  write:
  - vmi: {status: {phase: Failed}}
- what: the source ends
  del: pod1
  write:
  - pod1: {status: {phase: Failed, containerStatuses: [{name: compute, ready: false, state: {terminated: {exitCode: 1}}}]}}
  expect: {alternate: ''}
