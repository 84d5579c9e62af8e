// Judges from the last scrapes of a node whether it may have lost its route to the targets. Such a node still reaches
// its own machine, and usually the other machines of the hive, so successes there say nothing.
import type { ClusterNode } from '../../protocols/bus/cluster-table.ts'
import { splitHostPort } from '../../src/model/net/address.ts'
import { isLoopbackUrl, machineOf } from '../../src/model/net/url.ts'
import type { TargetScrape } from '../../src/scrape/target-scrape.ts'

export type LastScrape = Pick<TargetScrape, 'target' | 'health' | 'lastScrapeMs'> & Readonly<{ job: string }>

export type ScrapeSummary = Readonly<{
  /** The failed scrapes, if the node itself may be their cause. */
  suspicious: readonly LastScrape[]
  /** Of the scrapes of machines outside of the hive. */
  outcome: 'some-succeed' | 'all-fail' | 'none'
}>

/** The success of a job with a long interval may be from before the fault. */
const recentMs = 60_000

export function summarizeScrapes(
  scrapes: Iterable<LastScrape>,
  nodes: readonly Pick<ClusterNode, 'name' | 'address'>[],
  nowMs: number,
): ScrapeSummary {
  const isOnOneMachine = nodes.every(({ address }) => isLoopbackUrl(address))
  const placeOf = isOnOneMachine ? (url: string) => URL.parse(url)?.host ?? url : machineOf
  // The default name of a node has its host name
  const hiveMachines = new Set(nodes.flatMap(({ name, address }) => [splitHostPort(name).host, placeOf(address)]))
  const isOfHive = ({ target: { url } }: LastScrape): boolean => hiveMachines.has(placeOf(url))

  const failed: LastScrape[] = []
  const reached = new Set<string>()
  let hasSucceeded = false
  for (const scrape of scrapes) {
    const { target, health, lastScrapeMs } = scrape
    // Another node would reach a different program at such an address
    if (!isOnOneMachine && (isLoopbackUrl(target.url) || target.unixSocket !== '')) continue
    if (health === 'down') failed.push(scrape)
    if (health !== 'up' || isOfHive(scrape)) continue

    hasSucceeded = true
    if (nowMs - lastScrapeMs <= recentMs) reached.add(placeOf(target.url))
    // A single machine may be this one under another name or address
    if (reached.size > 1) return { suspicious: [], outcome: 'some-succeed' }
  }

  if (hasSucceeded)
    return { suspicious: failed.filter(({ target }) => !reached.has(placeOf(target.url))), outcome: 'some-succeed' }
  return { suspicious: failed, outcome: failed.every(isOfHive) ? 'none' : 'all-fail' }
}
