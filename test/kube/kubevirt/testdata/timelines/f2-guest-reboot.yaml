steps:
- part: start
- what: the guest reboots inside its launcher
  write:
  - vmi: {}
