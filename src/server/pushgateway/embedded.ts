// The Pushgateway inside `promhive serve`. It has its own address, file and metrics. In a hive, its groups are replicated.
import { PromhiveError } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import { parsePushgatewayFlags } from '../../config/pushgateway-flags.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import type { AccessFile } from '../access/access-file.ts'
import type { HiveNode } from '../hive/open.ts'
import { PushgatewayServer } from './server.ts'

export function embeddedPushgateway(
  flags: ServeFlags,
  dataDirectory: string,
  { access, member }: Readonly<{ access: AccessFile | null; member: HiveNode | null }>,
  logger: Logger,
): PushgatewayServer {
  const file = flags['pushgateway.persistence.file'] || `${dataDirectory}/pushgateway/metrics`
  const own = [
    ...flags['pushgateway.web.listen-address'].map((address) => `--web.listen-address=${address}`),
    `--web.config.file=${flags['pushgateway.web.config.file']}`,
    `--web.cors.origin=${flags['pushgateway.web.cors.origin']}`,
    `--persistence.file=${file}`,
    ...(flags['pushgateway.web.enable-admin-api'] ? ['--web.enable-admin-api'] : []),
    ...(flags['pushgateway.push.enable-utf8-names'] ? ['--push.enable-utf8-names'] : []),
  ]
  const parsed = parsePushgatewayFlags(own, '')
  if (parsed.kind !== 'flags') throw new PromhiveError('CONFIG_INVALID', parsed.kind === 'problem' ? parsed.message : parsed.text)
  if (member === null) return new PushgatewayServer(parsed.flags, logger, () => {}, access)
  const { membership } = member.hive
  const server = new PushgatewayServer(parsed.flags, logger, () => {}, access, {
    number: membership.number,
    wasDrained: membership.wasDrained,
    others: () => membership.table.nodes.filter(({ number, state }) => number !== membership.number && state !== 'left'),
    request: member.storage.requestPeer,
  })
  member.storage.pushgateway = (request) => server.replication!.respond(request)
  return server
}
