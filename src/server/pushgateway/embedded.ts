// The Pushgateway inside `promhive serve`. It has its own address, file and metrics. In a hive, its groups are
// replicated.
import { viewDeadlineMs } from '../../../actors/membership/timers.ts'
import { decodeTable } from '../../../protocols/bus/cluster-table.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { clientBytes } from '../../core/base/memory/client-memory.ts'
import { parsePushgatewayFlags } from '../../config/pushgateway-flags.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import { nodeDisk } from '../../core/ports/node/disk.ts'
import { DrainRecord } from '../../ingest/pushgateway/drains.ts'
import type { AccessFile } from '../../web/login/access-file.ts'
import type { HiveNode } from '../hive/open.ts'
import { budgetOf } from '../prometheus/settings.ts'
import { PushgatewayServer } from './server.ts'
import { viewRequest } from '../../replication/peers/questions.ts'

export function embeddedPushgateway(
  flags: ServeFlags,
  dataDirectory: string,
  { access, member }: Readonly<{ access: AccessFile | null; member: HiveNode | null }>,
  logger: Logger,
): PushgatewayServer {
  const file = flags['pushgateway.persistence.file'] || `${dataDirectory}/pushgateway/metrics`
  // Translates the server's --pushgateway.‹name› flags into the command line of a standalone Pushgateway
  const own = [
    ...flags['pushgateway.web.listen-address'].map((address) => `--web.listen-address=${address}`),
    `--web.config.file=${flags['pushgateway.web.config.file']}`,
    `--web.cors.origin=${flags['pushgateway.web.cors.origin']}`,
    `--persistence.file=${file}`,
    ...(flags['pushgateway.web.enable-admin-api'] ? ['--web.enable-admin-api'] : []),
    ...(flags['pushgateway.push.enable-utf8-names'] ? ['--push.enable-utf8-names'] : []),
  ]
  const parsed = parsePushgatewayFlags(own, '')
  if (parsed.kind !== 'flags')
    throw new PromhiveError('CONFIG_INVALID', parsed.kind === 'problem' ? parsed.message : parsed.text)
  const { limitBytes } = budgetOf(flags)
  const memory = { limitBytes, pushesBytes: clientBytes(limitBytes, 'embeddedPushes') }
  // The empty callback is that for a request to quit, which only a standalone Pushgateway obeys
  if (member === null) return new PushgatewayServer(parsed.flags, logger, () => {}, { hostAccess: access, memory })
  const { membership } = member.hive
  const request = member.storage.requestPeer
  // Fetches the hive's table directly from another node, if that node has a newer revision
  const learnTable = async (node: number): Promise<void> => {
    const { revision } = membership.table
    // The empty list asks for the state of no shard's log, so the response has only the table
    const { table } = await request(node, viewRequest([], revision), viewDeadlineMs)
    if (table !== null) membership.learn(decodeTable(table))
  }
  // This records which nodes were drained from the hive, after which their groups may be outdated. The record has
  // revisions of the table, which are valid in only one hive. So its file is in promhive/, which is emptied when the
  // node joins another hive
  const record = new DrainRecord({
    membership,
    disk: nodeDisk(),
    path: `${dataDirectory}/promhive/pushgateway.json`,
    logger,
  })
  const server = new PushgatewayServer(parsed.flags, logger, () => {}, {
    hostAccess: access,
    hive: { peers: { membership, request, learnTable }, record },
    memory,
  })
  member.storage.serve({ pushgateway: (received) => server.replication!.respond(received) })
  return server
}
