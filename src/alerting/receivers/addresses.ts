// Finds the servers to which the receivers of a configuration connect.
import { ifUsable } from '../../base/file-errors.ts'
import { Secret } from '../../base/secret.ts'
import { decodeText } from '../../base/text-file.ts'
import { parseAddress, printAddress, type Address } from '../../model/net/address.ts'
import type { Disk } from '../../ports/disk.ts'
import type { RouteOptions } from '../routing/route.ts'
import type { Destinations } from './destinations.ts'
import { namedIntegrations, type AnyEntry } from './integrations.ts'
import type { ReceiverOptions } from './receiver.ts'

export const urlKeys = ['url', 'api_url', 'webhook_url'] as const
type UrlKey = (typeof urlKeys)[number]
type Entry = AnyEntry & Readonly<Partial<Record<UrlKey, string | Secret> & Record<`${UrlKey}_file`, string>>>
/** Returns '' if the file cannot be read. */
type ReadText = (path: string) => string

const defaultPorts: Readonly<Record<string, number>> = { 'http:': 80, 'https:': 443, 'socks5:': 1080 }

export function entriesOf(receiver: ReceiverOptions): Entry[] {
  return namedIntegrations.flatMap(([name]) => receiver[`${name}_configs` as keyof ReceiverOptions] as readonly Entry[])
}

type Routing = Readonly<{ route: RouteOptions; receivers: readonly ReceiverOptions[] }>

/**
 * The servers of an Alertmanager's file and of its saved configurations. Leaves out receivers without a route, and
 * servers that a template, the environment or the integration chooses.
 */
export function receiverAddresses(
  { config, saved }: Readonly<{ config: Routing; saved: ReadonlyMap<string, Routing> }>,
  destinations: Destinations,
  disk: Pick<Disk, 'read'>,
): Address[] {
  const ofFile = addressesOf(config, (path) => ifUsable(() => decodeText(disk.read(path))) ?? '')
  // Saved receivers may read no files, and may connect only to the allowed destinations
  const ofSaved = [...saved.values()].flatMap((one) => addressesOf(one, () => ''))
  return [...ofFile, ...ofSaved.filter((address) => destinations.allowsServer(printAddress(address)))]
}

function addressesOf({ route, receivers }: Routing, readText: ReadText): Address[] {
  const used = new Set(receiversOf(route))
  return receivers
    .filter(({ name }) => used.has(name))
    .flatMap((receiver) => {
      const mailServers = receiver.email_configs.flatMap(({ smarthost }) => parseAddress(smarthost) ?? [])
      // Pushover's `url` is a link in its message
      const entries = entriesOf({ ...receiver, pushover_configs: [] })
      const urls = entries.flatMap((entry) => urlsOf(entry, readText))
      return [...mailServers, ...urls.flatMap((url) => addressOfUrl(url) ?? [])]
    })
}

export function addressOfUrl(text: string): Address | null {
  const url = URL.parse(text)
  return url === null || url.host.includes('{') ? null : parseAddress(url.host, defaultPorts[url.protocol])
}

function receiversOf({ receiver, routes }: RouteOptions): (string | null)[] {
  return [receiver, ...routes.flatMap(receiversOf)]
}

function urlsOf(entry: Entry, readText: ReadText): string[] {
  if (entry.http_config?.proxy_from_environment === true) return []
  const proxy = textOf(entry.http_config?.proxy_url)
  if (proxy !== '') return [proxy]

  return urlKeys.map((key) => {
    const file = entry[`${key}_file`] ?? ''
    return file === '' ? textOf(entry[key]) : readText(file).trim()
  })
}

function textOf(value: string | Secret = ''): string {
  return value instanceof Secret ? value.reveal() : value
}
