# The collector meets a deleted VM whose guest still runs.
steps:
- part: start
- what: a user deletes the VM
  write:
  - vm: {metadata: {deletionTimestamp: '2026-03-02T10:01:40Z'}, status: {printableStatus: Terminating}}
- part: terminate
