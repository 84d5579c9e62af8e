// The Pushgateway inside `promhive serve`. It has its own address, file and metrics. In a hive, its groups are
// replicated.
import { PromhiveError } from '../../core/base/errors.ts'
import type { Logger } from '../../core/base/logger.ts'
import { clientBytes } from '../../core/base/memory/client-memory.ts'
import { parsePushgatewayFlags, type PushgatewayFlags } from '../../config/pushgateway-flags.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import { nodeDisk } from '../../core/ports/node/disk.ts'
import { DrainRecord } from '../../ingest/pushgateway/drains.ts'
import type { AccessFile } from '../../web/login/access-file.ts'
import type { HiveNode } from '../hive/open.ts'
import { budgetOf } from '../prometheus/settings.ts'
import { ownNamesOf } from '../loopback-only.ts'
import { PushgatewayServer } from './server.ts'

/** Only a standalone Pushgateway obeys a request to quit. */
const ignoreQuit = (): void => {}

/** @param member this node's part in a hive; null outside a hive. */
export function embeddedPushgateway(
  flags: ServeFlags,
  dataDirectory: string,
  { access, member }: Readonly<{ access: AccessFile | null; member: HiveNode | null }>,
  logger: Logger,
): PushgatewayServer {
  const gatewayFlags = translateFlags(flags, dataDirectory)
  const { limitBytes } = budgetOf(flags)
  const memory = { limitBytes, pushesBytes: clientBytes(limitBytes, 'embeddedPushes') }
  const options = { hostAccess: access, memory, ownNames: ownNamesOf(flags, 'pushgateway.') }
  if (member === null) return new PushgatewayServer(gatewayFlags, logger, ignoreQuit, options)

  const { membership } = member.hive
  const request = member.storage.requestPeer

  // This records which nodes were drained from the hive, after which their groups may be outdated. The record has
  // revisions of the table, which are valid in only one hive. So its file is in promhive/, which is emptied when the
  // node joins another hive
  const record = new DrainRecord({
    membership,
    disk: nodeDisk(),
    path: `${dataDirectory}/promhive/pushgateway.json`,
    logger,
  })
  const server = new PushgatewayServer(gatewayFlags, logger, ignoreQuit, {
    ...options,
    hive: { peers: { membership, request }, record },
  })
  member.storage.serve({ pushgateway: (received) => server.replication!.respond(received) })
  return server
}

/** Translates the server's --pushgateway.‹name› flags into the flags of a standalone Pushgateway. */
function translateFlags(flags: ServeFlags, dataDirectory: string): PushgatewayFlags {
  const persistenceFile = flags['pushgateway.persistence.file'] || `${dataDirectory}/pushgateway/metrics`
  const commandLine = [
    ...flags['pushgateway.web.listen-address'].map((address) => `--web.listen-address=${address}`),
    `--web.config.file=${flags['pushgateway.web.config.file']}`,
    `--web.cors.origin=${flags['pushgateway.web.cors.origin']}`,
    `--persistence.file=${persistenceFile}`,
    ...(flags['pushgateway.web.enable-admin-api'] ? ['--web.enable-admin-api'] : []),
    ...(flags['pushgateway.push.enable-utf8-names'] ? ['--push.enable-utf8-names'] : []),
  ]

  // This text is the output of --version, which the command line does not have
  const versionText = ''
  const parsed = parsePushgatewayFlags(commandLine, versionText)
  if (parsed.kind !== 'flags')
    throw new PromhiveError('CONFIG_INVALID', parsed.kind === 'problem' ? parsed.message : parsed.text)
  return parsed.flags
}
