// /api/promhive/discovered?search=…: the number of discovered targets in each scrape pool that match these words.
// A browser would have to load all targets to count them.
import type { ActiveTarget, DroppedTarget } from '../../../protocols/bus/status.ts'
import type { DiscoveredCounts } from '../../../protocols/http/prometheus-responses.ts'
import type { Labels } from '../../model/labels.ts'

/** @param search words that must all be in the pool's name or the labels, which have the form `name=value`. */
export function discoveredCounts(active: readonly ActiveTarget[], dropped: readonly DroppedTarget[], search: string): DiscoveredCounts {
  const words = search.toLowerCase().split(/\s+/).filter((word) => word !== '') // prettier-ignore
  const pools = new Map<string, { kept: number; dropped: number }>()
  const note = (kind: 'kept' | 'dropped', pool: string, ...all: readonly Labels[]): void => {
    if (words.length > 0) {
      const text = [pool, ...all.map(textOf)].join(' ').toLowerCase()
      if (!words.every((word) => text.includes(word))) return
    }
    let own = pools.get(pool)
    if (own === undefined) pools.set(pool, (own = { kept: 0, dropped: 0 }))
    own[kind]++
  }
  for (const { scrapePool, discoveredLabels, labels } of active) note('kept', scrapePool, discoveredLabels, labels)
  for (const { scrapePool, discoveredLabels } of dropped) note('dropped', scrapePool, discoveredLabels)
  return Object.fromEntries(pools)
}

function textOf(labels: Labels): string {
  let text = ''
  for (let i = 0; i < labels.length; i += 2) text += ` ${labels[i]!}=${labels[i + 1]!}`
  return text
}
