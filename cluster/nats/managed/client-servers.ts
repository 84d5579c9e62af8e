// Tells a node's NATS client which of the hive's own servers to connect to, and with which certificate.
// Both change with each generation: a new set of nodes that run these servers.
import type { Logger } from '../../../src/core/base/logger.ts'
import type { TlsOptions } from '../../../src/core/model/http-options.ts'
import { printAddress } from '../../../src/core/model/net/address.ts'
import type { Generations } from '../../generations/generations.ts'
import type { ManagedServers } from '../options.ts'
import { clientTls, natsCredentials } from './certificates.ts'

/** Through `countMessagesBy`, the client shows the supervisor of this node's server that the server is alive. */
export type ClientDependencies = Pick<ManagedServers, 'countMessagesBy'> & Readonly<{ secret: string; logger: Logger }>

export function clientServers(generations: Generations, deps: ClientDependencies): ManagedServers {
  const { secret, logger, countMessagesBy } = deps
  /** Each generation has its own certificate authority, so a certificate is issued once for each. */
  let issued: Readonly<{ id: string; tls: TlsOptions }> | null = null

  return {
    current() {
      const { id, number, servers } = generations.current
      if (issued?.id !== id) {
        const names = servers.map(({ name }) => name).join(', ')
        logger.info({ generation: number, servers: names }, 'Using the NATS servers of the hive')
        issued = { id, tls: clientTls(natsCredentials(secret, id)) }
      }
      return { ...issued, addresses: generations.serverAddresses.map(printAddress) }
    },
    // True while the servers are about to be replaced
    isRetiring: () => generations.isRetiring,
    onChange: (handler) => generations.onChange(handler),
    countMessagesBy,
  }
}
