steps:
- what: the guest is off
  write:
  - vmi: {status: {phase: Succeeded}}
- what: the launcher ends
  del: pod1
  early: 2
  write:
  - pod1: {status: {phase: Succeeded, containerStatuses: [{name: compute, ready: false, state: {terminated: {exitCode: 0}}}]}}
  expect: {active: '', traffic: ''}
- what: launcher and VMI are removed
  remove: [pod1, vmi]
