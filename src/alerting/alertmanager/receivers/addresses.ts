// Finds the servers to which the receivers of a configuration connect, and the proxies that lead there.
import { ifUsable } from '../../../core/base/file-errors.ts'
import { Secret } from '../../../core/base/secret.ts'
import { decodeText } from '../../../core/base/text-file.ts'
import { parseAddress, printAddress } from '../../../core/model/net/address.ts'
import { directRoute, routeOfUrl, type ServerRoute } from '../../../core/model/net/server-route.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { toHttpClientOptions } from '../../../core/schema/http-client.ts'
import type { RouteOptions } from '../routing/route.ts'
import type { ConfigOwner } from '../routing/tenancy.ts'
import type { Destinations } from './destinations.ts'
import { namedIntegrations, type AnyEntry } from './integrations.ts'
import { pushoverUrl } from './integrations/pushover.ts'
import type { ReceiverOptions } from './receiver.ts'

export const urlKeys = ['url', 'api_url', 'webhook_url'] as const
type UrlKey = (typeof urlKeys)[number]
type Entry = AnyEntry & Readonly<Partial<Record<UrlKey, string | Secret> & Record<`${UrlKey}_file`, string>>>
/** Returns '' if the file cannot be read. */
type ReadText = (path: string) => string

/** The entries of all `‹name›_configs` of a receiver. */
export function entriesOf(receiver: ReceiverOptions): Entry[] {
  return namedIntegrations.flatMap(([name]) => entriesNamed(receiver, name))
}

function entriesNamed(receiver: ReceiverOptions, name: string): readonly Entry[] {
  return receiver[`${name}_configs` as keyof ReceiverOptions] as readonly Entry[]
}

type Routing = Readonly<{ route: RouteOptions; receivers: readonly ReceiverOptions[] }>

/**
 * A route, and the integration that uses it. `integration` is a name such as `slack[0]`.
 * `owner` is null for the configuration file. For a saved configuration it is the tenant, or '' without one.
 */
export type ReceiverRoute = Readonly<{ owner: ConfigOwner; receiver: string; integration: string; route: ServerRoute }>

/**
 * The servers of the receivers in an Alertmanager's configuration file, and in the configurations that users have
 * saved. A `ServerRoute` is a network path, and unrelated to the routing tree. Leaves out receivers that no route of
 * the tree uses, and servers that a template or the integration chooses.
 */
export function receiverRoutes(
  { config, saved }: Readonly<{ config: Routing; saved: ReadonlyMap<string, Routing> }>,
  destinations: Destinations,
  disk: Pick<Disk, 'read'>,
): ReceiverRoute[] {
  const ofFile = serverRoutesOf(null, config, (path) => ifUsable(() => decodeText(disk.read(path))) ?? '')
  // Saved receivers may read no files, and may connect only to the allowed destinations
  const ofSaved = [...saved].flatMap(([owner, one]) => serverRoutesOf(owner, one, () => ''))
  const isAllowed = ({ server, proxy: { proxyUrl } }: ServerRoute): boolean => {
    // An empty list if there is no proxy, so that only the server is checked
    const proxy = routeOfUrl(proxyUrl ?? '', {})?.server ?? []
    return [server, proxy].flat().every((address) => destinations.allowsServer(printAddress(address)))
  }
  return [...ofFile, ...ofSaved.filter(({ route }) => isAllowed(route))]
}

function serverRoutesOf(owner: ConfigOwner, { route: tree, receivers }: Routing, readText: ReadText): ReceiverRoute[] {
  const used = new Set(receiversOf(tree))
  return receivers
    .filter(({ name }) => used.has(name))
    .flatMap((receiver) =>
      namedIntegrations.flatMap(([name]) =>
        routesByEntry(receiver, name, readText).flatMap((routes, index) =>
          routes.map((route) => ({ owner, receiver: receiver.name, integration: `${name}[${index}]`, route })),
        ),
      ),
    )
}

/** The routes of each entry in a receiver's `‹name›_configs`. */
function routesByEntry(receiver: ReceiverOptions, name: string, readText: ReadText): ServerRoute[][] {
  if (name === 'email')
    // One route, or none if the address is invalid
    return receiver.email_configs.map(({ smarthost }) => [parseAddress(smarthost) ?? []].flat().map(directRoute))

  // Pushover's `url` is a link in its message
  const urlsOfEntry = (entry: Entry): string[] => (name === 'pushover' ? [pushoverUrl] : urlsOf(entry, readText))
  return entriesNamed(receiver, name).map((entry) => routesOfEntry(entry, urlsOfEntry(entry)))
}

function routesOfEntry({ http_config }: AnyEntry, urls: readonly string[]): ServerRoute[] {
  const options = http_config === undefined || http_config === null ? null : toHttpClientOptions(http_config)
  const routes = urls.flatMap((url) => routeOfUrl(url, options ?? {}) ?? [])
  if (routes.length > 0) return routes

  // The server is unknown, but its proxy may be known
  const toProxy = routeOfUrl(options?.proxyUrl ?? '', {})
  return toProxy === null ? [] : [toProxy]
}

/** The receivers of a node of the routing tree and of all nodes below it. Null stands for an inherited one. */
function receiversOf({ receiver, routes }: RouteOptions): (string | null)[] {
  return [receiver, ...routes.flatMap(receiversOf)]
}

function urlsOf(entry: Entry, readText: ReadText): string[] {
  return urlKeys.map((key) => {
    const file = entry[`${key}_file`] ?? ''
    return file === '' ? textOf(entry[key]) : readText(file).trim()
  })
}

function textOf(value: string | Secret = ''): string {
  return value instanceof Secret ? value.reveal() : value
}
