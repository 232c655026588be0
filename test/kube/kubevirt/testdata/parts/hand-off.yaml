steps:
- what: the migration is scheduled
  write:
  - migration: {status: {phase: Scheduled}}
- what: the VMI shows the migration
  write:
  - vmi:
      metadata: {labels: {kubevirt.io/migrationTargetNodeName: node-b}}
      status:
        migrationState:
          migrationUid: $migration
          sourceNode: node-a
          sourcePod: virt-launcher-db1-x7k2p
          targetNode: node-b
          targetPod: virt-launcher-db1-q9m4t
  - migration: {status: {phase: PreparingTarget}}
