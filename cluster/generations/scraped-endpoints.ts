// Selects the addresses of healthy targets that a new machine should test before it joins a hive, because it will have
// to scrape them too.
import type { Endpoint } from '../../protocols/bus/member-messages.ts'
import type { ActiveTarget } from '../../protocols/bus/status.ts'
import { labelValue } from '../../src/model/labels.ts'
import { parseAddress } from '../../src/model/net/address.ts'
import { isLoopbackUrl, isProbeUrl } from '../../src/model/net/url.ts'

export type ScrapedTarget = Pick<ActiveTarget, 'scrapePool' | 'scrapeUrl' | 'health' | 'labels'>

const endpointsMax = 256

/**
 * A new machine must reach the remote targets, and needs its own prober (such as the blackbox exporter) and node
 * exporter on loopback. Returns null for other loopback targets, which the machine does not need.
 */
function kindOf({ scrapePool, scrapeUrl, labels }: ScrapedTarget): Endpoint['kind'] | null {
  if (!isLoopbackUrl(scrapeUrl)) return 'remote'
  if (isProbeUrl(scrapeUrl)) return 'prober'
  if (scrapePool !== 'node') return null

  // Each node scrapes its own exporter only if `instance` names a machine (src/config/own-machine.ts). With Debian's
  // default, instance="localhost:9100", only the first node does
  const namesMachine = !isLoopbackUrl(`http://${labelValue(labels, 'instance')}`)
  return namesMachine ? 'nodeExporter' : null
}

export function scrapedEndpoints(targets: readonly ScrapedTarget[]): Endpoint[] {
  const found = new Map<string, Endpoint>()
  for (const target of targets) {
    const kind = kindOf(target)
    const url = URL.parse(target.scrapeUrl)
    const address = url && parseAddress(url.host, url.protocol === 'https:' ? 443 : 80)
    if (target.health === 'up' && kind !== null && address !== null) found.set(url!.origin, { ...address, kind })
  }

  // Keeps all local endpoints, and an evenly spaced sample of the remote ones
  const step = Math.ceil(found.size / endpointsMax)
  return [...found.values()].filter(({ kind }, i) => kind !== 'remote' || i % step === 0)
}
