steps:
- part: start
- part: target
- what: a user deletes the migration
  write:
  - migration: {metadata: {deletionTimestamp: '2026-03-02T10:01:05Z'}}
- what: the target is terminating
  write:
  - pod2: {metadata: {deletionTimestamp: '2026-03-02T10:02:05Z', deletionGracePeriodSeconds: 60}}
  - migration: {status: {phase: Failed, conditions: [{type: migrationAbortRequested, status: 'True'}]}}
- what: the target ends
  del: pod2
  early: 1
  write:
  - pod2: {status: {phase: Failed, containerStatuses: [{name: compute, ready: false, state: {terminated: {exitCode: 1}}}]}}
  expect: {alternate: ''}
- what: target and migration are removed
  remove: [pod2, migration]
