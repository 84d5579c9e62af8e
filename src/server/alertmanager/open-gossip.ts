// An access file covers only HTTP. Peers exchange silences by gossip, which admits everybody unless it has TLS.
import { isLoopback } from '../../core/model/net/address.ts'

type GossipFlags = Readonly<Record<'cluster.listen-address' | 'cluster.tls-config', string>>

export const openGossipWarning =
  'The access file does not cover gossip: whoever reaches this address can read and set silences. Turn gossip off by an empty listen address, or protect it by a firewall or by client certificates'

/** Whether other machines can gossip without a certificate. */
export function hasOpenGossip(flags: GossipFlags): boolean {
  const address = flags['cluster.listen-address']
  return address !== '' && !isLoopback(address) && flags['cluster.tls-config'] === ''
}
