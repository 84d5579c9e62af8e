// The names of a hive's subjects and streams. All contain the hive's name, so that several hives can share NATS
// servers:
//   promhive.<hive>.log.<shard>      records of a shard, stored in the stream promhive-<hive>-log-<shard>
//   promhive.<hive>.table            the table, stored in the stream promhive-<hive>-table
//   promhive.<hive>.news.table       a node has changed the table
//   promhive.<hive>.news.logs        a node has appended to logs after a pause
//   promhive.<hive>.sent.<shard>     progress of remote write in a shard, stored in the stream promhive-<hive>-sent
//   promhive.<hive>.full             JetStream has rejected a write of a node for lack of storage
//   promhive.<hive>.bus.<subject>    messages between nodes
//   promhive.<hive>.reply.…          responses of other nodes
//   promhive.<hive>.order.…          flow control and cancellation of these responses
//   promhive.<hive>.api.<name>       requests of other programs (service.ts)
//   promhive.<hive>.client.…         replies to them
//   promhive.<hive>.inbox.…          responses of NATS itself
// In the names of logs and of `sent`, the hive's id follows its name, so that two hives of one name never share
// records. Hives that release 0.1 founded have no id there. The table's name never has the id, because nodes learn the
// id from the table.
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { ShardId } from '../../src/core/model/ids.ts'

export interface HiveNames {
  /** The prefix of every subject. */
  readonly root: string
  logSubject(shard: ShardId | '*'): string
  logStream(shard: ShardId): string
  /** The shard in a stream's name, null for other streams. */
  shardOf(stream: string): number | null
  /** The subject on which a node announces that it has appended to logs after a pause. */
  readonly resumedSubject: string
  readonly tableSubject: string
  readonly tableStream: string
  /** The subject with the progress of remote write in a shard. `*` stands for all shards. */
  sentSubject(shard: number | '*'): string
  readonly sentStream: string
  /** The subject on which a node announces that JetStream is out of storage. */
  readonly fullSubject: string
  /** The prefix of the subjects of messages between nodes. `reply` and `inbox` are prefixes too. */
  readonly bus: string
  readonly reply: string
  readonly inbox: string
}

/**
 * @throws PromhiveError CONFIG_INVALID if the name cannot be used in NATS subjects and stream names.
 * @param scope the hive's id; '' if release 0.1 founded the hive.
 */
export function hiveNames(hive: string, scope = ''): HiveNames {
  if (!/^[A-Za-z0-9_-]{1,64}$/.test(hive))
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot name a hive ${JSON.stringify(hive)}: 1 to 64 letters, digits, "-" and "_" are allowed`,
    )

  const root = `promhive.${hive}`
  const subjectPrefix = scope === '' ? root : `${root}.${scope}`
  const streamPrefix = scope === '' ? `promhive-${hive}` : `promhive-${hive}-${scope}`
  const logPrefix = `${streamPrefix}-log-`

  return {
    root,
    logSubject: (shard) => `${subjectPrefix}.log.${shard}`,
    logStream: (shard) => `${logPrefix}${shard}`,
    shardOf(stream) {
      if (!stream.startsWith(logPrefix)) return null
      const shard = stream.slice(logPrefix.length)
      return /^\d+$/.test(shard) ? Number(shard) : null
    },
    resumedSubject: `${subjectPrefix}.news.logs`,
    tableSubject: `${root}.table`,
    tableStream: `promhive-${hive}-table`,
    sentSubject: (shard) => `${subjectPrefix}.sent.${shard}`,
    sentStream: `${streamPrefix}-sent`,
    fullSubject: `${root}.full`,
    bus: `${root}.bus`,
    reply: `${root}.reply`,
    inbox: `${root}.inbox`,
  }
}
