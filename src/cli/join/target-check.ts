// Tests whether a machine that is about to join reaches the targets and receivers of its hive. The new node takes over
// targets within seconds, and would report those that it cannot reach as down. Nothing is sent on these connections.
import { acceptsConnection } from '../../../cluster/nats/managed/node-ports.ts'
import type { Endpoint } from '../../../protocols/bus/member-messages.ts'
import { printAddress } from '../../model/net/address.ts'
import { isLoopbackUrl } from '../../model/net/url.ts'

const namedMax = 5

/** Describes the first problem and its remedy; null if all targets accept a connection. */
export async function unreachedTargets(endpoints: readonly Endpoint[]): Promise<string | null> {
  const closed = await closedAmong(endpoints.filter(({ kind }) => kind !== 'receiver'))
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

/**
 * Like `unreachedTargets`, for the receivers of notifications and alerts.
 * @param ownPorts where the new node will listen, for example with its embedded Alertmanager.
 */
export async function unreachedReceivers(
  endpoints: readonly Endpoint[],
  ownPorts: readonly number[],
): Promise<string | null> {
  const isOwn = (endpoint: Endpoint): boolean => isOnLoopback(endpoint) && ownPorts.includes(endpoint.port)
  const closed = await closedAmong(endpoints.filter((one) => one.kind === 'receiver' && !isOwn(one)))
  if (closed.length === 0) return null

  const remedy = closed.some(isOnLoopback)
    ? 'run that server here too, or give the hive a host name for it'
    : 'check its DNS and the firewalls there'
  return `this machine cannot reach ${closed.map(printAddress).join(', ')}, where the hive sends notifications or samples, so ${remedy}`
}

function isOnLoopback(endpoint: Endpoint): boolean {
  return isLoopbackUrl(`tcp://${printAddress(endpoint)}`)
}

async function closedAmong(endpoints: readonly Endpoint[]): Promise<Endpoint[]> {
  const accepts = await Promise.all(endpoints.map(acceptsConnection))
  return endpoints.filter((_, i) => !accepts[i])
}
