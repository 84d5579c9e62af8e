// The code on which durability and paging depend. A new file that syncs, or in one of these folders, is in scope
// without being named.
import { sourceFiles } from '../tidy/source.ts'

const syncs = /\.(sync\(\)|(syncNow|syncDirectory|syncNames|writeSynced)\()|\breplaceFileAsync\(/
/** Only a power cut shows whether a real disk has synced, and the simulated ones are tools of the tests. */
const disks = /^(test|src\/simulation|src\/core\/ports\/(node|simulated))\//

const syncingFiles = sourceFiles().flatMap(({ path, text }) => (syncs.test(text) && !disks.test(path) ? [path] : []))

/** From the rule to the call of a receiver, as in "One alert's journey" of ARCHITECTURE.md. */
const alertFolders = [
  'actors/{rule-group,notifier,alertmanager,route}',
  'src/alerting/{rules,notifier,alertmanager}',
  'src/alerting/alertmanager/{alerts,routing,muting,notifying}',
  'cluster/shared-state',
]

/** Code that decides what is acknowledged, kept or removed, and leaves the syncs to other files. */
const decidingFiles = [
  'cluster/embedded/log*.ts',
  'cluster/placement/*.ts',
  'protocols/bus/table-invariants.ts',
  'src/replication/{writing,spooling}/*.ts',
  'src/replication/replicas/{hand-over,log-changes,lost-deletions,local-replicas,replica-dropper,replica-reports,replica-work,shard-replicas}.ts',
  'src/storage/retention/*.ts',
  'src/server/rule-store.ts',
  'src/storage/shards/main/{ack-tracker,log-feeder,record-sender,trim-log}.ts',
  'src/storage/shards/shared/{ledger,publishers}.ts',
  'src/storage/shards/worker/{block-deletions,shard,shard-loader,snapshot-schedule,snapshots}.ts',
  'src/storage/tsdb/{head/delete,compact/plan}.ts',
]

export const mutatedFiles = [...syncingFiles, ...alertFolders.map((folder) => `${folder}/*.ts`), ...decidingFiles]

/** A run on changed files is not limited to that scope, because a new feature often has a new folder. */
export const productFiles = sourceFiles()
  .map(({ path }) => path)
  .filter((path) => /^(actors|cluster|protocols|src)\/.*\.ts$/.test(path) && !disks.test(path))

/** Short tests that run the code in their own process. */
export const testFiles = ['test/unit/**/*.test.ts', 'test/sim/*.quick.test.ts']

/** The share of all mutants that tests must catch. */
export const scoreMin = 0.9
/** Tests must catch every mutant of these kinds, so a sample includes them all. */
export const guardKinds = ['sync', 'fence', 'await']
