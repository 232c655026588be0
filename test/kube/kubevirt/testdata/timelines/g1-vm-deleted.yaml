steps:
- part: start
- what: a user deletes the VM
  write:
  - vm: {metadata: {deletionTimestamp: '2026-03-02T10:01:40Z'}, status: {printableStatus: Terminating}}
- part: terminate
- what: the guest is off
  write:
  - vmi: {status: {phase: Succeeded}}
- what: the launcher ends
  del: pod1
  early: 2
  write:
  - pod1: {status: {phase: Succeeded, containerStatuses: [{name: compute, ready: false, state: {terminated: {exitCode: 0}}}]}}
  expect: {allocation: ending, active: '', traffic: ''}
- what: launcher and VMI are removed
  remove: [pod1, vmi]
- what: the VM is removed
  remove: [vm]
