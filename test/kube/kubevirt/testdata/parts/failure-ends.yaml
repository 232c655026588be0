steps:
- what: the migration object shows the failure
  write:
  - migration: {metadata: {finalizers: null}, status: {phase: Failed}}
- what: the VMI loses the target label
  write:
  - vmi: {metadata: {labels: {kubevirt.io/migrationTargetNodeName: null}}}
- what: the target ends
  del: pod2
  early: 3
  write:
  - pod2: {status: {phase: Failed, containerStatuses: [{name: compute, ready: false, state: {terminated: {exitCode: 1}}}]}}
  expect: {alternate: ''}
