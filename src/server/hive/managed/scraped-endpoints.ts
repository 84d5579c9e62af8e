// Selects the addresses that a new machine should test before it joins.
import type { Endpoint } from '../../../../protocols/bus/member-messages.ts'
import type { ActiveTarget } from '../../../../protocols/bus/status.ts'
import { parseAddress } from '../../../model/net/address.ts'
import { isLoopbackUrl, isProbeUrl } from '../../../model/net/url.ts'

export type ScrapedTarget = Pick<ActiveTarget, 'scrapePool' | 'scrapeUrl' | 'health'>

const endpointsMax = 256

/** Null for a target that only its own machine scrapes. */
function kindOf({ scrapePool, scrapeUrl }: ScrapedTarget): Endpoint['kind'] | null {
  if (!isLoopbackUrl(scrapeUrl)) return 'remote'
  if (isProbeUrl(scrapeUrl)) return 'prober'
  return scrapePool === 'node' ? 'nodeExporter' : null
}

export function scrapedEndpoints(targets: readonly ScrapedTarget[]): Endpoint[] {
  const found = new Map<string, Endpoint>()
  for (const target of targets) {
    const kind = kindOf(target)
    const url = URL.parse(target.scrapeUrl)
    const address = url && parseAddress(url.host, url.protocol === 'https:' ? 443 : 80)
    if (target.health === 'up' && kind !== null && address !== null) found.set(url!.origin, { ...address, kind })
  }

  const step = Math.ceil(found.size / endpointsMax)
  return [...found.values()].filter(({ kind }, i) => kind !== 'remote' || i % step === 0)
}
