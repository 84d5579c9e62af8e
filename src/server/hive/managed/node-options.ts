// Derives a node's name and addresses from its flags, for a hive that runs its own NATS servers.
import { hostname } from 'node:os'
import { defaultPeerPort, parsePeerAddress, type NodeOptions } from '../../../../cluster/generations/addresses.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { ServeFlags } from '../../../config/serve-flags.ts'
import { isWildcard } from '../../../core/model/net/address.ts'

export type NodeFlags = Pick<ServeFlags, 'cluster.name' | 'cluster.listen-address' | 'cluster.address'>

export function nodeOptionsOf(flags: NodeFlags): NodeOptions {
  const listen = parsePeerAddress(flags['cluster.listen-address'], '--cluster.listen-address')
  const isAddressGiven = flags['cluster.address'] !== ''
  const advertised = isAddressGiven
    ? parsePeerAddress(flags['cluster.address'], '--cluster.address', listen.port)
    : listen
  if (isAddressGiven && isWildcard(advertised.host))
    throw new PromhiveError(
      'CONFIG_INVALID',
      'cannot use --cluster.address: it must name a host that other nodes can reach',
    )

  return {
    name: flags['cluster.name'] || defaultName(listen.port),
    listen,
    // A node that listens on all interfaces learns its address from other nodes
    advertised: isWildcard(advertised.host) ? null : advertised,
  }
}

function defaultName(port: number): string {
  return port === defaultPeerPort ? hostname() : `${hostname()}:${port}`
}
