// The matcher that covers one machine: its exporters on all ports, and the checks of its host.
import type { TargetsOverview } from '../../../../../protocols/http/prometheus-responses.ts'
import { escapedRegex, type Matcher } from '../../alerts/matchers.ts'
import { callApi } from '../../server/api.ts'
import type { LabelSet } from '../../text.ts'

export type KnownTarget = Readonly<{ scrapeUrl: string; labels: LabelSet }>

/** The host in `web1`, `web1:8080`, `[::1]:8080` or `https://web1/health`, as it is written. */
export const writtenHostOf = (instance: string): string =>
  instance.replace(/^\w+:\/\/([^/?#]*).*/, '$1').replace(/^(\[.*\]|[^:]*):\d+$/, '$1')

/**
 * Matches these hosts with any scheme, port and path.
 * @param names further values of `instance`, which do not contain one of the hosts.
 */
export function machineMatcher(hosts: readonly string[], names: readonly string[] = []): Matcher {
  const anyHost = hosts.length === 1 ? escapedRegex(hosts[0]!) : `(${hosts.map(escapedRegex).join('|')})`
  const value = [`([a-z]+://)?${anyHost}([:/?].*)?`, ...names.map(escapedRegex)].join('|')
  return { name: 'instance', value, isRegex: true, isEqual: true }
}

/** The host on which a target reports. An exporter that probes another host gets it as the parameter `target`. */
function monitoredHostOf({ scrapeUrl }: KnownTarget): string {
  const probed = URL.parse(scrapeUrl)?.searchParams.get('target')
  return writtenHostOf(probed ?? scrapeUrl).toLowerCase()
}

const instanceOf = ({ labels }: KnownTarget): string => labels['instance'] ?? ''
/** Tunnels and the nodes of a hive have different machines behind these. */
const isLoopback = (host: string): boolean => /^(localhost|127\.[\d.]+|\[::1\])$/.test(host)

/**
 * A machine may have a name besides its address, and its checks may have names of their own. The targets tell which.
 * @param search returns the targets whose URL or labels contain a text.
 */
export async function matcherOfMachine(
  instance: string,
  search: (text: string) => Promise<readonly KnownTarget[]>,
): Promise<Matcher> {
  const host = writtenHostOf(instance)
  const hosts = new Set([host, host.toLowerCase()])
  const targets = [...(await search(host))]

  const own = targets.find((target) => instanceOf(target) === instance)
  const address = own === undefined ? host : monitoredHostOf(own)
  if (own !== undefined && !hosts.has(address) && !isLoopback(address)) {
    const atAddress = (await search(address)).filter((target) => monitoredHostOf(target) === address)
    // Several machines at one address are behind a proxy, so the address identifies none of them
    const isShared = atAddress.some(
      (target) => target.labels['job'] === own.labels['job'] && writtenHostOf(instanceOf(target)) !== host,
    )
    if (!isShared) {
      hosts.add(address)
      for (const target of atAddress) targets.push(target)
    }
  }

  const isOtherMachine = (target: KnownTarget): boolean => target.labels['job'] === own?.labels['job']
  const names = targets
    .filter(
      (target) => hosts.has(monitoredHostOf(target)) && !isLoopback(monitoredHostOf(target)) && !isOtherMachine(target),
    )
    .map(instanceOf)
    .filter((name) => !hosts.has(writtenHostOf(name)))
  return machineMatcher([...hosts], [...new Set(names)])
}

export const loadMachineMatcher = (instance: string, signal: AbortSignal): Promise<Matcher> =>
  matcherOfMachine(instance, async (search) => {
    const { data } = await callApi<TargetsOverview>('api/v1/targets/overview', { search }, signal)
    return data.pools.flatMap(({ targets }) => targets)
  })
