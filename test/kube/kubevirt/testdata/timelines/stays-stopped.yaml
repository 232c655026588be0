# The collector meets a VM without VMI and launcher.
guards: case K39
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
