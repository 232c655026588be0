# The migration object disappears while the target runs. That is no success.
guards: case D19
steps:
- part: start
- part: target
- part: hand-off
- part: copy
- what: a user deletes the migration
  write:
  - migration:
      metadata: {deletionTimestamp: '2026-03-02T10:01:20Z'}
      status: {conditions: [{type: migrationAbortRequested, status: 'True'}]}
  - vmi: {status: {migrationState: {abortRequested: true}}}
- what: the migration is removed
  remove: [migration]
- what: the VMI shows the failure
  write:
  - vmi:
      status:
        migrationState:
          failed: true
          completed: true
          endTimestamp: '2026-03-02T10:01:30Z'
          failureReason: aborted
          abortStatus: Succeeded
- what: the VMI loses the target label
  write:
  - vmi: {metadata: {labels: {kubevirt.io/migrationTargetNodeName: null}}}
- what: the target ends
  del: pod2
  early: 3
  write:
  - pod2: {status: {phase: Failed, containerStatuses: [{name: compute, ready: false, state: {terminated: {exitCode: 1}}}]}}
  expect: {alternate: ''}
