// Tests whether a machine that is about to join reaches the targets of its hive. The new node takes over targets within
// seconds, and would report those that it cannot reach as down.
import { acceptsConnection } from '../../../cluster/nats/managed/node-ports.ts'
import type { Endpoint } from '../../../protocols/bus/member-messages.ts'
import { printAddress } from '../../model/net/address.ts'

const namedMax = 5

/** Describes the first problem and its remedy; null if all endpoints accept a connection. */
export async function unreachedTargets(endpoints: readonly Endpoint[]): Promise<string | null> {
  const accepts = await Promise.all(endpoints.map(acceptsConnection))
  const closed = endpoints.filter((_, i) => !accepts[i])
  const listOf = (kind: Endpoint['kind']): string[] => closed.filter((one) => one.kind === kind).map(printAddress)

  const [prober] = listOf('prober')
  if (prober !== undefined)
    return `this machine has no prober at ${prober}, so install it (for web sites, prometheus-blackbox-exporter)`
  const [exporter] = listOf('nodeExporter')
  if (exporter !== undefined)
    return `this machine has no node exporter at ${exporter}, so install prometheus-node-exporter`

  const remote = listOf('remote')
  if (remote.length === 0) return null
  const rest = remote.length > namedMax ? ` and ${remote.length - namedMax} more` : ''
  return `this machine cannot reach ${remote.slice(0, namedMax).join(', ')}${rest}, which the hive scrapes, so check its DNS and the firewalls there`
}
