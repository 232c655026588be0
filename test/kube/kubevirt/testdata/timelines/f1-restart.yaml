direct: true
steps:
- part: start
- what: a user asks for a restart
  write:
  - vm: {status: {stateChangeRequests: [{action: Stop, uid: $vmi}, {action: Start}]}}
- part: terminate
- part: shut-down
- what: the VM is starting
  write:
  - vm: {status: {created: false, ready: false, printableStatus: Starting, stateChangeRequests: null}}
- part: start-on-node-c
