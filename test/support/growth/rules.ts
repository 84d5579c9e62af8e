// The rules that a hive under load evaluates over the series of workloads.ts, once in each round.
import { clusterOf, jobOf } from './workloads.ts'

/** It has a result in every evaluation, whether or not samples have arrived. */
export const probeRecord = 'workload:series:count'

export const rateRange = (intervalMs: number): string => `${5 * intervalMs}ms`

/** Reads a fifth of the series of the first ten senders: up to 200,000. */
export const largeQuery = (intervalMs: number): string =>
  `sum by (namespace) (rate(http_requests_total{cluster=~"c00."}[${rateRange(intervalMs)}]))`

export function ruleFile(intervalMs: number): string {
  const job = `{job="${jobOf(0)}"}`
  const hits = `cache_hits_total{cluster="${clusterOf(0)}"}`
  const small = [
    { record: 'pod:db_queries:rate', expr: `sum by (pod) (rate(db_queries_total${job}[${rateRange(intervalMs)}]))` },
    { record: probeRecord, expr: `count(${job}) or vector(0)` },
    { alert: 'SeriesMissing', expr: `count(${hits}) < 0.9 * count(${hits} offset ${2 * intervalMs}ms)` },
  ]
  const large = [{ record: 'namespace:http_requests:rate', expr: largeQuery(intervalMs) }]
  return JSON.stringify({
    groups: [
      { name: 'large', rules: large },
      { name: 'small', rules: small },
    ],
  })
}
