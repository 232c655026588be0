# The VMI never gets the ready timestamp.
steps:
- part: start
- part: target
- part: hand-off
- part: copy
- what: the target gets the annotation
  write:
  - pod2: {metadata: {annotations: {kubevirt.io/migration-target-ready-timestamp: '2026-03-02 10:01:18 +0000 UTC'}}}
  expect: {active: pod2, alternate: pod1, traffic: node-b}
- what: the source ends
  del: pod1
  early: 1
  write:
  - pod1: {status: {phase: Succeeded, containerStatuses: [{name: compute, ready: false, state: {terminated: {exitCode: 0}}}]}}
  expect: {alternate: ''}
