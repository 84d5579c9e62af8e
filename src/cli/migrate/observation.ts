// Observes targets, rules, silences and past samples through the HTTP APIs, for `promhive migrate`. Promhive takes over
// the addresses of Prometheus and Alertmanager, so the same requests are made before and after the move, and
// differences.ts compares the results.
import type { RulesData, TargetsData } from '../../../protocols/http/prometheus-responses.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { largest } from '../../core/base/extremes.ts'
import { parseDuration } from '../../core/model/duration.ts'
import { labelsFromObject, printLabels } from '../../core/model/labels.ts'
import type { Host } from '../../core/ports/host.ts'
import { allFeatures, parseExpr } from '../../promql/parse/parse.ts'
import { selectorText } from '../../alerting/rules/selectors/diagnosis.ts'
import { exactName, needOf, selectorNeeds } from '../../alerting/rules/selectors/needs.ts'
import { checkLabel } from '../../ingest/checks/definition.ts'
import { nodeConfigFiles } from '../../server/prometheus/config-files.ts'
import { ApiClient, secondsText } from '../tool/api-client.ts'
import type { Observation, OldService, Plan } from './plan.ts'

type Query = Readonly<Record<string, string>>
type Sample = Readonly<{ metric: Record<string, string>; value: [seconds: number, text: string] }>

/** Queries that show whether the samples have moved. The last one reads a block, and the others Prometheus' head. */
const oldQueries = ['timestamp(up)', 'up', 'up offset 4h']
/** Added to the scrape timeout, to be sure that a scrape has ended. */
const scrapeMarginMs = 5_000

export async function getText(host: Host, service: OldService, path: string, query: Query = {}): Promise<string> {
  const client = new ApiClient({ ...service, headers: {} }, host.http, nodeConfigFiles)
  try {
    return new TextDecoder().decode(await client.download(path, query))
  } catch (thrown) {
    throw new PromhiveError('UNAVAILABLE', `cannot read ${service.url}${path}: ${messageOf(thrown)}`, {}, thrown)
  } finally {
    await client.close()
  }
}

export async function getJson<T>(host: Host, service: OldService, path: string, query: Query = {}): Promise<T> {
  return JSON.parse(await getText(host, service, path, query)) as T
}

export async function getData<T>(host: Host, prometheus: OldService, path: string, query: Query = {}): Promise<T> {
  return (await getJson<{ data: T }>(host, prometheus, `/api/v1/${path}`, query)).data
}

async function evaluate(host: Host, prometheus: OldService, query: Query): Promise<Sample[]> {
  return (await getData<{ result: Sample[] }>(host, prometheus, 'query', query)).result
}

export async function readAlertmanagerUrls(host: Host, prometheus: OldService): Promise<string[]> {
  const { activeAlertmanagers } = await getData<{ activeAlertmanagers: { url: string }[] }>(
    host,
    prometheus,
    'alertmanagers',
  )
  return activeAlertmanagers.map(({ url }) => url)
}

/** @param before the observation to compare with, whose queries are repeated. */
export async function observe(
  host: Host,
  { prometheus, alertmanager }: Pick<Plan, 'prometheus' | 'alertmanager'>,
  before?: Observation,
): Promise<Observation> {
  const atMs = Math.floor(host.clock.nowMs())
  const targetsData = await getData<TargetsData>(host, prometheus, 'targets', { state: 'active' })
  // The files may have checks from an earlier migration. Prometheus drops these, so they would count as new targets
  const activeTargets = targetsData.activeTargets.filter(({ discoveredLabels }) => !(checkLabel in discoveredLabels))
  const { groups } = await getData<RulesData>(host, prometheus, 'rules')
  const silences = alertmanager
    ? await getJson<{ id: string; status: { state: string } }[]>(host, alertmanager, '/api/v2/silences')
    : []

  // The longest interval or timeout of any target; 0 without targets
  const longestMs = (key: 'scrapeInterval' | 'scrapeTimeout'): number =>
    largest([0, ...activeTargets.map((target) => parseDuration(target[key] ?? '1m').ms)])
  // Scrapes that began before this time have ended, so query results at this time no longer change
  const pastMs = before?.pastMs ?? atMs - longestMs('scrapeTimeout') - scrapeMarginMs
  const groupIntervalsMs = groups.map(({ interval }) => Math.ceil(interval * 1000))

  const rules = groups.flatMap((group) =>
    group.rules.map(({ name, health, lastError = '', query }) => ({
      name: `${group.name} › ${name}`,
      health,
      error: lastError,
      query,
    })),
  )
  const selectors = before?.selectors.map(({ selector }) => selector) ?? requiredSelectors(rules)

  return {
    atMs,
    pastMs,
    intervalMsMax: largest([longestMs('scrapeInterval'), ...groupIntervalsMs]),
    targets: activeTargets.map(({ labels, health, lastError }) => ({
      name: printLabels(labelsFromObject(labels)),
      job: labels['job'] ?? '',
      health,
      error: lastError,
    })),
    rules,
    selectors: await readSelectors(host, prometheus, selectors),
    silences: silences.map(({ id, status }) => ({ id, isExpired: status.state === 'expired' })),
    oldResults: await readOldResults(host, prometheus, pastMs),
    alertmanagerUrls: await readAlertmanagerUrls(host, prometheus),
  }
}

async function readOldResults(host: Host, prometheus: OldService, pastMs: number): Promise<string[]> {
  const results: string[] = []
  for (const query of oldQueries) {
    const samples = await evaluate(host, prometheus, { query, time: secondsText(pastMs) })
    for (const { metric, value } of samples) {
      const [, valueText] = value
      results.push(`${query}: ${printLabels(labelsFromObject(metric))} ${valueText}`)
    }
  }
  return results
}

/**
 * The selectors that the rules depend on. Those without an exact metric name are left out, because `timestamp` in
 * `readSelectors` fails on series that differ only in their names.
 */
function requiredSelectors(rules: Observation['rules']): string[] {
  // `needOf` finds the selectors without which the expression has no result, and `selectorNeeds` lists them
  const needs = rules.flatMap(({ query }) => {
    const { expr } = parseExpr(query, allFeatures)
    return expr === null ? [] : selectorNeeds(needOf(expr))
  })
  const named = needs.filter(({ matchers }) => exactName(matchers) !== '')
  return [...new Set(named.map(({ matchers }) => selectorText(matchers)))]
}

/**
 * The jobs in whose latest scrapes each selector finds series. Earlier samples would hide for five minutes that a
 * metric has another name now. The servers' own metrics do not count, because many of these appear only after the first
 * event of their kind.
 */
async function readSelectors(
  host: Host,
  prometheus: OldService,
  selectors: readonly string[],
): Promise<Observation['selectors']> {
  const latestScrapeTimes = 'timestamp(up) unless on (job, instance) (prometheus_build_info or alertmanager_build_info)'
  const jobsBySelector: Observation['selectors'] = []
  for (const selector of selectors) {
    // A sample is from its target's latest scrape if it has the same timestamp as that target's `up`
    const latestScrapeByTarget = `max by (job, instance) (${latestScrapeTimes})`
    const query = `count by (job) (timestamp(${selector}) == on (job, instance) group_left () ${latestScrapeByTarget})`
    const samples = await evaluate(host, prometheus, { query })
    const jobs = samples.map(({ metric }) => metric['job'] ?? '')
    if (jobs.length > 0) jobsBySelector.push({ selector, jobs })
  }
  return jobsBySelector
}
