// Checks at every slot that each series of a complete result is a pending or firing alert. The reference is a plain instant query through
// the API's entry point, which begins just before the rule's own query.
//
// Which slots exist follows from the plan, not from the server: none in a downtime, or in a time that a step of the clock skips or repeats.
import { AsyncLocalStorage } from 'node:async_hooks'
import { Cancel } from '../../../src/base/cancel.ts'
import { labelsToObject } from '../../../src/model/labels.ts'
import { QueryService } from '../../../src/query/query-service.ts'
import { GroupState } from '../../../src/rules/group.ts'
import { Deadlines } from './deadlines.ts'
import type { PagingPlan } from './plan.ts'
import type { Problem } from './judge.ts'
import { alertOf, instantQuery, type Site } from './site.ts'

/** The alerts in one complete result of a rule, named as in a Page. */
export type Result = { atMs: number; rule: string; alerts: string[] }

/** Watches all rule groups of this process until `end` is called. */
export function watchResults(site: Site, plan: PagingPlan) {
  const { clock } = site.world
  const downtimes = [{ fromMs: -Infinity, toMs: 0 }, ...new Deadlines(plan, { roundMs: 0, rangeMs: 0 }).spans('down', 'crippled')]
  const newestSlotsMs = new Map<string, number>()
  /** The later of the times before and after the last step of the clock. */
  let steppedMs = -Infinity
  for (const { fromMs } of plan.events.filter(({ kind }) => kind.startsWith('the clock is set')))
    for (const atMs of [fromMs - 1, fromMs + 1]) clock.after(atMs, () => (steppedMs = Math.max(steppedMs, clock.nowMs())))
  const [problems, results]: [Problem[], Result[]] = [[], []]
  const evaluation = new AsyncLocalStorage<{ expressions: Set<string>; responses: Map<string, Promise<object>> }>()
  const originals = [QueryService, GroupState].map(({ prototype }) => [prototype, Object.getOwnPropertyDescriptors(prototype)])
  for (const method of ['ruleQuery', 'ruleBatch'])
    QueryService.prototype[method] = function (queries, timeMs, ...rest) {
      const { expressions, responses } = evaluation.getStore() ?? {}
      for (const query of [queries].flat().filter((one) => expressions?.has(one)))
        responses.set(
          query,
          this.instant(instantQuery(query, timeMs), new Cancel()).catch(() => null),
        )
      return originals[0][1][method].value.call(this, queries, timeMs, ...rest)
    }

  async function compare(rule, response, slotMs: number) {
    const [atMs, { data, warnings = [] }] = [site.nowMs, (await response) ?? {}]
    if (data === undefined || warnings.some((text) => text.startsWith('partial response'))) return
    const series = JSON.parse(Buffer.concat(data).toString()).result.map(({ metric }) => metric)
    results.push({ atMs, rule: rule.query, alerts: series.map((metric) => alertOf({ ...metric, alertname: rule.name })) })
    const replaced = new Set(['__name__', 'alertname', ...Object.keys(labelsToObject(rule.labels))])
    const alerts = rule.alerts.map(({ labels }) => labelsToObject(labels))
    for (const metric of series)
      if (!alerts.some((labels) => Object.keys(metric).every((name) => replaced.has(name) || labels[name] === metric[name])))
        problems.push({
          atMs,
          alert: alertOf({ ...metric, alertname: rule.name }),
          text: `hidden series: the slot at ${slotMs} has it, but the rule is "${rule.health}" without its alert. ${rule.lastError}`,
        })
  }

  GroupState.prototype.evaluate = async function (slotMs) {
    const dueMs = site.nowMs - (clock.nowMs() - slotMs)
    const wasDown = downtimes.some(({ fromMs, toMs }) => fromMs <= dueMs && dueMs <= toMs && toMs <= site.nowMs)
    // The API refuses queries at a node whose clock is wrong
    const hasWrongClock =
      Math.abs(dueMs - site.nowMs) > 60_000 && site.names.some((name) => Math.abs(site.world.machine(name)?.skewMs) > 60_000)
    const isNew = !hasWrongClock && slotMs > Math.max(steppedMs, newestSlotsMs.get(this.key) ?? -Infinity)
    if (isNew) newestSlotsMs.set(this.key, Math.min(slotMs, clock.nowMs()))
    const alerting = () => this.status().rules.filter(({ kind }) => kind === 'alerting')
    const [expressions, responses] = [new Set(alerting().map(({ query }) => query)), new Map()]
    await evaluation.run({ expressions, responses }, () => originals[1][1].evaluate.value.call(this, slotMs))
    for (const rule of isNew && !wasDown ? alerting() : []) void compare(rule, responses.get(rule.query), slotMs)
  }
  return { problems, results, end: () => originals.forEach(([prototype, methods]) => Object.defineProperties(prototype, methods)) }
}
