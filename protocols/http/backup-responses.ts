// The responses of /api/promhive/backups, and the names of a backup's files. A backup has the blocks of samples, and
// the server's state, which is everything else.

/** The folders of a backup that are not blocks. */
export const stateFolders: readonly string[] = [
  'alertmanager',
  'dashboards',
  'incidents',
  'origin',
  'pushgateway',
  'retention',
  'rule-state',
  'saved',
  'shared',
  'target-owners',
]
/** The external labels and deletions of the storage that was backed up (src/storage/shards/shared/origin-file.ts). */
export const originFile = 'origin/server.json'
/** The retention of the server that was backed up (src/storage/retention/restored-retention.ts). */
export const retentionFile = 'retention/stated.json'
/** What monitoring has stopped seeing, such as a sender or a job (protocols/bus/blind-spot-records.ts). */
export const blindSpotsFile = 'rule-state/blind-spots'
/** The last report of each cron job (protocols/bus/cron-records.ts). */
export const cronJobsFile = 'rule-state/cron-jobs'
/**
 * Files that consist of length-delimited entries. Their readers keep the newest version of each entry, so the files of
 * several nodes can be merged by concatenating them.
 */
export const entryFiles: readonly string[] = [
  'alertmanager/alerts',
  'alertmanager/nflog',
  'alertmanager/silences',
  'rule-state/records',
  blindSpotsFile,
  cronJobsFile,
]
/** The history of alerts (protocols/bus/incident-records.ts). The files of several nodes are concatenated too. */
export const incidentsFile = 'incidents/records'
/**
 * Has a JSON list for each kind of shared records that users would miss (cluster/shared-state/records.ts). The lists of
 * several nodes are joined, and their reader applies the kind's merge rule.
 */
export const sharedRecordsFolder = 'shared'
/** The Pushgateway's groups (src/ingest/pushgateway/persistence.ts). A backup has no journal of later changes. */
export const pushedGroupsFile = 'pushgateway/metrics'

/** Which node scrapes which local targets (actors/membership/work/target-owners.ts). Only a hive's backup has it. */
export const targetOwnersFile = 'target-owners/nodes.json'

/** `path` is relative to a data directory. */
export type BackupFile = Readonly<{ path: string; bytes: number }>

/**
 * The files of one node: those of blocks, and those in `stateFolders`, if any. `node` is '' for the node that was
 * asked.
 */
export type BackupPart = Readonly<{ node: string; files: readonly BackupFile[]; state?: readonly BackupFile[] }>

/**
 * `skipped` lists the nodes that could not write their part. Their shards are in the parts of other nodes. Release 0.2
 * omits this list.
 */
export type Backup = Readonly<{
  name: string
  parts: readonly BackupPart[]
  skipped?: readonly Readonly<{ node: string; why: string }>[]
  /**
   * Set if queries had warnings at the time of the backup. `isComplete` is true if no sample is known to be missing,
   * because the warnings only concern what a node that counts as dead may have written.
   */
  gaps?: Readonly<{ warnings: readonly string[]; isComplete: boolean }> | undefined
}>
