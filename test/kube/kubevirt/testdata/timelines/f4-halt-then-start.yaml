guards: cases S3, K43
steps:
- part: start
- what: a user stops the VM
  write:
  - vm: {metadata: {generation: 2}, spec: {runStrategy: Halted}}
- part: terminate
- part: shut-down
- what: the VM is stopped
  write:
  - vm: {status: {created: false, ready: false, printableStatus: Stopped}}
- what: a user starts the VM
  write:
  - vm: {metadata: {generation: 3}, spec: {runStrategy: Always}, status: {printableStatus: Starting}}
- part: start-on-node-c
