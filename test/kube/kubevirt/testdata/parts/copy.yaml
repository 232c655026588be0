steps:
- what: the target listens
  write:
  - vmi: {status: {migrationState: {targetNodeAddress: 192.0.2.12, targetDirectMigrationNodePorts: {'41001': 0, '41002': 49152}}}}
  - migration: {status: {phase: TargetReady}}
- what: the copy begins
  write:
  - vmi: {status: {migrationState: {startTimestamp: '2026-03-02T10:01:10Z', mode: PreCopy}}}
  - migration: {status: {phase: Running}}
- what: the target has a paused guest
  write:
  - vmi: {status: {migrationState: {targetNodeDomainDetected: true}}}
