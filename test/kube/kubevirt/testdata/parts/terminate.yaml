steps:
- what: the VMI is terminating
  write:
  - vmi: {metadata: {deletionTimestamp: '2026-03-02T10:01:41Z'}}
- what: the launcher is terminating
  write:
  - pod1: {metadata: {deletionTimestamp: '2026-03-02T10:02:41Z', deletionGracePeriodSeconds: 60}}
