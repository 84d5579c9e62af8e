// Tests whether a machine that is about to join reaches the targets and receivers of its hive. The new node takes over
// targets within seconds, and would report those that it cannot reach as down. Each test takes the route that the
// new service will take, and sends the server nothing.
import type { Endpoint } from '../../../protocols/bus/member-messages.ts'
import { printAddress } from '../../core/model/net/address.ts'
import { directRoute, type ServerRoute } from '../../core/model/net/server-route.ts'
import { isLoopbackUrl } from '../../core/model/net/url.ts'
import type { RouteTester } from '../../core/ports/route-tester.ts'

/** How many unreachable targets a message lists. */
const namedMax = 5

/** Describes the first problem and its remedy; null if all targets accept a connection. */
export async function unreachedTargets(endpoints: readonly Endpoint[], tester: RouteTester): Promise<string | null> {
  const targets = endpoints.filter(({ kind }) => kind !== 'receiver')
  const closed = await closedAmong(targets, tester)
  const listOf = (kind: Endpoint['kind']): string[] =>
    closed.filter((one) => one.kind === kind).map((one) => describe(one, tester))

  // `prober` and `nodeExporter` are programs that each node needs on its own machine. `remote` are other targets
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
  tester: RouteTester,
): Promise<string | null> {
  const isOwn = (endpoint: Endpoint): boolean => isOnLoopback(endpoint) && ownPorts.includes(endpoint.port)
  const closed = await closedAmong(
    endpoints.filter((one) => one.kind === 'receiver' && !isOwn(one)),
    tester,
  )
  if (closed.length === 0) return null

  const remedy = closed.some(isOnLoopback)
    ? 'run that server here too, or give the hive a host name for it'
    : 'check its DNS and the firewalls there'
  return `this machine cannot reach ${closed.map((one) => describe(one, tester)).join(', ')}, where the hive sends notifications or samples, so ${remedy}`
}

function isOnLoopback(endpoint: Endpoint): boolean {
  return isLoopbackUrl(`tcp://${printAddress(endpoint)}`)
}

/** How the server is reached, including any proxy settings. An endpoint without a route is contacted directly. */
const routeOf = (endpoint: Endpoint): ServerRoute => endpoint.route ?? directRoute(endpoint)

function describe(endpoint: Endpoint, tester: RouteTester): string {
  const route = routeOf(endpoint)
  const proxy = tester.proxyOf(route)
  return printAddress(route.server) + (proxy === null ? '' : ` through the proxy ${printAddress(proxy)}`)
}

/** The endpoints that accept no connection. */
async function closedAmong(endpoints: readonly Endpoint[], tester: RouteTester): Promise<Endpoint[]> {
  const areOpen = await Promise.all(endpoints.map((endpoint) => tester.isOpen(routeOf(endpoint))))
  return endpoints.filter((_, i) => !areOpen[i])
}
