// The sections of `promhive status` for checks, and for the probes of a blackbox exporter. Their targets are up
// whenever they can be run, so only their metrics show whether they pass.
import { checkMetrics } from '../../../protocols/http/checks.ts'
import { manualLink } from '../../../protocols/http/manual.ts'
import {
  changedTargetsPath,
  leftoverTest,
  type ChangedTargets,
} from '../../../protocols/http/targets/changed-targets.ts'
import { parseDuration } from '../../core/model/duration.ts'
import { labelsFromObject } from '../../core/model/labels.ts'
import { httpStatusMetric, successMetric } from '../../config/built-in-rules/checks.ts'
import { RuleSelectors } from '../../server/targets/rule-selectors.ts'

export type Section = Readonly<{ title: string; lines: readonly string[] }>
/** Returns the `data` of a response of the API. */
export type Get = <T>(path: string, parameters?: Readonly<Record<string, string>>) => Promise<T>

export type ScrapedTarget = Readonly<{
  labels: Readonly<Record<string, string>>
  lastScrape: string
  scrapeInterval: string
}>

type Sample = Readonly<{ metric: Readonly<Record<string, string>>; value: readonly [seconds: number, value: string] }>
type RuleGroups = Readonly<{ groups: readonly Readonly<{ rules: readonly Readonly<{ query: string }>[] }>[] }>

const targetOf = ({ metric }: Pick<Sample, 'metric'>): string => JSON.stringify([metric['job'], metric['instance']])
const nameOf = ({ metric }: Sample): string => metric['instance'] ?? ''

const unknownText = 'unknown while new samples are not stored. See the alerts.'
export const allUnknown: Section = { title: `Sites and checks: ${unknownText}`, lines: [] }

/**
 * @param faultSinceMs since when a disk has refused samples; null if none does. Older results are outdated, but other
 * nodes of a hive may store new ones.
 */
export async function checkSections(
  get: Get,
  serverUrl: string,
  targets: readonly ScrapedTarget[],
  faultSinceMs: number | null,
): Promise<Section[]> {
  // After a restart, a removed or renamed check still has its last result. If the server does not say which those are,
  // as to a tenant, all results count
  const changes = await get<ChangedTargets>(`/${changedTargetsPath}`).catch(() => null)
  const isLeftover = changes === null ? () => false : leftoverTest(changes)
  // The status is needed most while samples cannot be read. `get` prints the warnings
  const query = async (text: string): Promise<readonly Sample[]> => {
    const { result } = await get<{ result: readonly Sample[] }>('/api/v1/query', {
      query: text,
      partial_response: 'true',
    })
    return result.filter(({ metric }) => !isLeftover(metric))
  }
  const labelByTarget = async (text: string, label: string): Promise<Map<string, string | undefined>> =>
    new Map((await query(text)).map((sample) => [targetOf(sample), sample.metric[label]]))

  // After a move to a node that cannot run a check, the last result of the former node is still found
  const cannotRun = `${checkMetrics.error} == 1`
  const outdated =
    faultSinceMs === null
      ? behindTheirScrapes(await query(resultTimes), targets)
      : await query(withoutResultSince(faultSinceMs / 1000))
  const outdatedTargets = new Set(outdated.map(targetOf))
  const isCurrent = (sample: Sample): boolean => !outdatedTargets.has(targetOf(sample))
  const probes = (await query(`${successMetric} unless on (job, instance) ${cannotRun}`)).filter(isCurrent)
  const notRun = (await query(cannotRun)).filter(isCurrent)
  if (probes.length + notRun.length === 0) return faultSinceMs === null && outdated.length === 0 ? [] : [allUnknown]
  const kinds = await labelByTarget(checkMetrics.info, 'kind')
  const causes = await labelByTarget(`topk by (job, instance) (1, timestamp(${checkMetrics.cause}))`, 'cause')

  const describe = (sample: Sample): string => {
    const failure = kinds.get(targetOf(sample)) === 'cron' ? 'has failed' : 'is down'
    const cause = causes.get(targetOf(sample))
    return `${nameOf(sample)} ${notRun.includes(sample) ? 'cannot be checked' : failure}${cause ? `: ${cause}` : ''}`
  }
  const summarize = (title: string, samples: readonly Sample[]): Section[] => {
    const failing = samples.filter((sample) => sample.value[1] === '0' || notRun.includes(sample))
    const upCount = samples.length - failing.length
    return samples.length === 0
      ? []
      : [{ title: `${title}: ${upCount} of ${samples.length} up`, lines: failing.map(describe) }]
  }

  // All probes of a blackbox exporter count as sites
  const isSite = (sample: Sample): boolean => (kinds.get(targetOf(sample)) ?? 'http') === 'http'
  const { sites = [], checks = [] } = Object.groupBy([...probes, ...notRun], (sample) =>
    isSite(sample) ? 'sites' : 'checks',
  )
  const otherProbes = await query(
    `${successMetric} unless ${httpStatusMetric} unless on (job, instance) ${checkMetrics.info}`,
  )
  return [
    ...summarize('Sites', sites),
    ...summarize('Checks', checks),
    ...(outdated.length === 0
      ? []
      : [{ title: `${outdated.length} more: ${unknownText}`, lines: outdated.map(nameOf) }]),
    ...(await probesWithoutAlert(otherProbes, get, serverUrl)),
  ]
}

const resultTimes = `max by (job, instance) (timestamp(${checkMetrics.error}) or timestamp(${successMetric}))`
/** A busy server may take this long to store a result. */
const storingMsMax = 10_000

/**
 * A fault of the disk is listed only after it has lasted. Until then, only the missing results of scrapes show it.
 * @param times the results of `resultTimes`.
 */
function behindTheirScrapes(times: readonly Sample[], targets: readonly ScrapedTarget[]): Sample[] {
  const byKey = new Map(targets.map((target) => [targetOf({ metric: target.labels }), target]))
  return times.filter((sample) => {
    const target = byKey.get(targetOf(sample))
    if (target === undefined) return false
    const behindMs = Date.parse(target.lastScrape) - Number(sample.value[1]) * 1000
    return behindMs > parseDuration(target.scrapeInterval).ms + storingMsMax
  })
}

/** A query for the targets that had a result at this time, and have none after it. */
function withoutResultSince(seconds: number): string {
  const metrics = [successMetric, checkMetrics.error]
  const before = metrics.map((metric) => `${metric} @ ${seconds}`).join(' or ')
  const after = metrics.map((metric) => `timestamp(${metric}) > ${seconds}`).join(' or ')
  return `group by (job, instance) (${before}) unless on (job, instance) (${after})`
}

/** Up to release 0.10, `promhive init` wrote an alert only for probes by HTTP. */
async function probesWithoutAlert(probes: readonly Sample[], get: Get, serverUrl: string): Promise<Section[]> {
  if (probes.length === 0) return []
  const { groups } = await get<RuleGroups>('/api/v1/rules', { type: 'alert', exclude_alerts: 'true' })
  const queries = groups.flatMap(({ rules }) => rules.map(({ query }) => query))
  const rules = queries.filter((query) => query.includes(successMetric)).map((query) => new RuleSelectors(query))

  const hasAlert = ({ metric }: Sample): boolean => {
    const series = [successMetric, 'up'].map((name) => labelsFromObject({ ...metric, __name__: name }))
    return rules.some((rule) => rule.selects(series))
  }
  const names = probes.filter((probe) => !hasAlert(probe)).map(nameOf)
  if (names.length === 0) return []
  const link = `${serverUrl.replace(/\/$/, '')}/${manualLink('runbook-targets#a-probe-fails')}`
  return [{ title: `No rule alerts on these probes. Add ProbeFailed from ${link}`, lines: names }]
}
