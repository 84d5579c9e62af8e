// A login covers only HTTP. Peers exchange silences by gossip, which admits everybody unless it has TLS.
import { isLoopback } from '../../core/model/net/address.ts'
import { restrictionCheck } from '../restricted-ports.ts'

type LoginFlags = Readonly<Record<'web.access.file' | 'web.config.file', string>>
type GossipFlags = Readonly<Record<'cluster.listen-address' | 'cluster.tls-config' | 'cluster.secret-file', string>>

export const openGossipWarning =
  'The login does not cover gossip: whoever reaches this address can read and set silences. Turn gossip off by an empty listen address, or protect it by a firewall, a secret or client certificates'
export const closedGossipNote =
  'Gossip is off, because it would bypass the login. If other peers join this one, set --cluster.listen-address or --cluster.peer'

export const hasLogin = (flags: LoginFlags): boolean =>
  flags['web.access.file'] !== '' || restrictionCheck(flags['web.config.file'])()

/** Whether other machines can gossip without a certificate. */
export function hasOpenGossip(flags: GossipFlags): boolean {
  const address = flags['cluster.listen-address']
  const hasTls = flags['cluster.tls-config'] !== '' || flags['cluster.secret-file'] !== ''
  return address !== '' && !isLoopback(address) && !hasTls
}
