// Writes the past samples of checks and scraped targets as blocks, before their server starts.
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { node, program, type ServerHome } from '../server.ts'

type Span = Readonly<{ startMs: number; endMs: number }>

export type PastTarget = Span &
  Readonly<{
    labels: Readonly<Record<string, string>>
    /** That of a check, such as `http`. A target without one is scraped. */
    kind?: string
    outages?: readonly (Span & Readonly<{ cause: string }>)[]
    /** Times without samples. */
    gaps?: readonly Span[]
    /** Further metrics, with their values at a time. */
    metrics?: Readonly<Record<string, (timeMs: number) => number>>
  }>

export function backfillTargets(home: ServerHome, targets: readonly PastTarget[], intervalMs: number): void {
  const linesByMetric = new Map<string, string[]>()
  for (const { labels, kind, startMs, endMs, outages = [], gaps = [], metrics = {} } of targets) {
    const pairs = Object.entries(labels).map(([name, value]) => `${name}=${JSON.stringify(value)}`)
    for (let timeMs = startMs; timeMs < endMs; timeMs += intervalMs) {
      const covers = (span: Span): boolean => span.startMs <= timeMs && timeMs < span.endMs
      if (gaps.some(covers)) continue

      const add = (metric: string, value: number, ...morePairs: string[]) =>
        linesByMetric
          .getOrInsert(metric, [])
          .push(`${metric}{${[...pairs, ...morePairs].join()}} ${value} ${timeMs / 1000}\n`)
      const outage = outages.find(covers)
      add(kind === undefined ? 'up' : 'probe_success', outage === undefined ? 1 : 0)
      add('promhive_target_interval_seconds', intervalMs / 1000)
      if (kind !== undefined) add('promhive_check_info', 1, `kind="${kind}"`)
      if (outage !== undefined)
        add(`promhive_${kind === undefined ? 'scrape' : 'check'}_cause`, 1, `cause="${outage.cause}"`)
      for (const [metric, valueAt] of Object.entries(metrics)) add(metric, valueAt(timeMs))
    }
  }

  home.write('history.txt', `${[...linesByMetric.values()].flat().join('')}# EOF\n`)
  const command = ['tool', 'tsdb', 'create-blocks-from', '--max-block-duration=486h', 'openmetrics']
  execFileSync(node, [program, ...command, join(home.path, 'history.txt'), home.dataDirectory])
}
