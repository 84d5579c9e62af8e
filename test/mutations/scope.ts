/** The code on which durability and paging depend. */
export const mutatedFiles = [
  // logs, acks, fencing and the spool
  'cluster/embedded/log*.ts',
  'src/storage/main/{ack-tracker,log-feeder,record-sender,trim-log}.ts',
  'src/storage/shared/publishers.ts',
  'src/storage/worker/shard.ts',
  'src/replication/{writing,spooling}/*.ts',
  'src/replication/replicas/{hand-over,log-changes,lost-deletions,replica-fetcher,sealed-blocks,shard-replicas}.ts',
  // placement
  'cluster/placement/*.ts',
  'protocols/bus/table-invariants.ts',
  // snapshots, deletions and retention
  'src/ports/disk.ts',
  'src/storage/shared/{ledger,shard-files}.ts',
  'src/storage/worker/{block-deletions,shard-loader,snapshot-schedule,snapshots}.ts',
  'src/tsdb/head/delete.ts',
  'src/tsdb/compact/plan.ts',
  'src/retention/*.ts',
  // the state of rules
  'src/rules/{alerting-rule,group-records,left-series,records,uptime}.ts',
  'src/ruler/rule-store.ts',
  // the pipeline
  'src/alerting/notifying/{decide,ending,group-snapshot,integration-notifier,pipeline,reason}.ts',
  'src/alerting/{notification-log,state-file}.ts',
]

/** Tests that run the code in their own process. Of these, only the files of `npm test` count. */
export const testFiles = ['test/{unit,sim}/**/*.test.ts']

/** The share of all mutants that tests must catch. */
export const scoreMin = 0.9
/** Tests must catch every mutant of these kinds, so a sample includes them all. */
export const guardKinds = ['sync', 'fence', 'await']
