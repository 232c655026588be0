steps:
- what: the VMI gets the ready timestamp
  write:
  - vmi: {status: {migrationState: {targetNodeDomainReadyTimestamp: '2026-03-02T10:01:18Z'}}}
  expect: {active: pod2, alternate: pod1, traffic: node-b}
- what: the target gets the annotation
  suffices: true
  write:
  - pod2: {metadata: {annotations: {kubevirt.io/migration-target-ready-timestamp: '2026-03-02 10:01:18 +0000 UTC'}}}
