// A trial runs Promhive beside a Prometheus. This is what it reports about the alerting of that Prometheus: the rules
// that cannot fire, the noisiest rules, and the notifications that the trial would have sent.
import type { EmptySelector, RuleGroupStatus } from '../../../protocols/bus/status.ts'
import type { Remark } from '../../../protocols/http/trial.ts'
import type { Receiver } from '../../alerting/alertmanager/notification.ts'
import type { IncidentsBackend } from '../../web/api/prometheus/rules/incident-routes.ts'
import { Cancel } from '../../core/base/cancel.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { utc } from '../../core/base/time-zone.ts'
import { weekMs } from '../../core/base/time/units.ts'
import { printDuration } from '../../core/model/duration.ts'
import { labelValue } from '../../core/model/labels.ts'
import { matchersKey } from '../../core/model/matcher.ts'
import type { PromqlFeatures } from '../../promql/ast.ts'
import { parseExpr } from '../../promql/parse/parse.ts'
import { diagnose, selectorText, type Diagnosis } from '../../alerting/rules/selectors/diagnosis.ts'
import { checkAnnotation, needOf, selectorNeeds, unmet } from '../../alerting/rules/selectors/needs.ts'
import type { StoredSeries } from '../../alerting/rules/selectors/stored-series.ts'

const noisiestMax = 10
const alertNamesMax = 20

/** A rule that cannot fire, with the selectors that keep it from having a result. */
export type SilentRule = Readonly<{ name: string; query: string; emptySelectors: readonly EmptySelector[] }>

/**
 * Finds the alerting rules that have no result because a selector that they need finds no series. A rule opts out by
 * setting `checkAnnotation` to "false".
 */
export async function rulesThatCannotFire(
  groups: readonly RuleGroupStatus[],
  stored: StoredSeries,
  features: PromqlFeatures,
): Promise<SilentRule[]> {
  // By selector: why it finds nothing, or null if it has current series
  const diagnoses = new Map<string, Diagnosis | null>()
  const found: SilentRule[] = []
  for (const group of groups)
    for (const rule of group.rules) {
      const { expr } = parseExpr(rule.query, features)
      if (expr === null || rule.kind !== 'alerting') continue
      const hasOptedOut = labelValue(rule.annotations, checkAnnotation) === 'false'
      if (rule.alerts.length > 0 || hasOptedOut) continue

      // The selectors that must find series for the expression to have a result
      const need = needOf(expr)
      for (const { matchers } of selectorNeeds(need)) {
        const key = matchersKey(matchers)
        if (diagnoses.has(key)) continue
        const hasSeries = await stored.isCurrent(matchers)
        diagnoses.set(key, hasSeries ? null : await diagnose(stored, matchers))
      }

      // `unmet` returns the empty selectors that rule out a result
      const emptySelectors = unmet(need, ({ matchers, reachMs }) => {
        const diagnosis = diagnoses.get(matchersKey(matchers))
        if (!diagnosis) return null
        // A selector is not empty if its range or offset (`reachMs`) still reaches its last sample
        const oldestReadMs = stored.nowMs - reachMs - stored.lookbackMs
        if ((diagnosis.lastSampleMs ?? 0) >= oldestReadMs) return null
        return { selector: selectorText(matchers), reason: diagnosis.reason, message: diagnosis.message }
      })
      if (emptySelectors.length > 0)
        found.push({ name: `${group.name} › ${rule.name}`, query: rule.query, emptySelectors })
    }
  return found
}

/** The rules that have fired most often in the last week. An incident is one alert from its start to its end. */
export async function noisiestRules(incidents: IncidentsBackend, nowMs: number): Promise<Remark[]> {
  const filter = {
    startMs: nowMs - weekMs,
    endMs: nowMs,
    selectors: [],
    receiver: '',
    isUndelivered: false,
    states: ['firing', 'resolved'] as const,
  }
  const { data, warnings } = await incidents.summary(
    { scope: null, cancellation: new Cancel(), port: 'server' },
    filter,
    utc,
  )
  if (warnings.length > 0) throw new PromhiveError('UNAVAILABLE', warnings.join('; '))

  return data.rules
    .filter((rule) => rule.incidents > 1)
    .toSorted((a, b) => b.incidents - a.incidents)
    .slice(0, noisiestMax)
    .map(({ name, incidents: count, firingMs }) => ({
      name,
      detail: `Fired ${count} times, for ${printDuration(Math.round(firingMs / 1000) * 1000)} in all.`,
    }))
}

/**
 * Takes the place of all receivers. It reports success, so that grouping and repetition go on as they would in
 * production.
 */
export class UnsentNotifications {
  readonly #byReceiver = new Map<string, { count: number; readonly alertNames: Set<string> }>()

  /** Wraps a receiver, so that it counts its notifications instead of sending them. */
  readonly standIn = (receiver: Receiver): Receiver => ({
    ...receiver,
    send: async (notification) => {
      const name = `${notification.receiver} › ${receiver.integration}`
      const entry = this.#byReceiver.getOrInsertComputed(name, () => ({ count: 0, alertNames: new Set() }))
      entry.count++
      for (const { labels } of notification.alerts) entry.alertNames.add(labelValue(labels, 'alertname'))
      return { kind: 'sent' }
    },
  })

  list(): Remark[] {
    return Array.from(this.#byReceiver, ([name, { count, alertNames }]) => {
      const names = [...alertNames].slice(0, alertNamesMax).join(', ')
      const more = alertNames.size > alertNamesMax ? ' and others' : ''
      const howOften = count === 1 ? 'Once' : `${count} times`
      return { name, detail: `${howOften}, of ${names}${more}.` }
    })
  }
}
