// Checks at every slot that each series of a complete result is a pending or firing alert. The reference is a plain
// instant query through the API's entry point, which begins just before the rule's own query.
import { AsyncLocalStorage } from 'node:async_hooks'
import { Cancel } from '../../../src/core/base/cancel.ts'
import { labelsToObject } from '../../../src/core/model/labels.ts'
import { QueryService } from '../../../src/storage/query/query-service.ts'
import { GroupState } from '../../../src/alerting/rules/group.ts'
import { Deadlines, latencyMs } from './deadlines.ts'
import type { Problem } from './judge.ts'
import type { PagingPlan } from './plan.ts'
import { alertOf, instantQuery, type Site } from './site.ts'

/** The alerts in one complete result of a rule, named as in a Page. */
export type Result = { atMs: number; rule: string; alerts: string[] }

/**
 * Which slots exist follows from the plan, not from the server: none in a downtime, or in a time that a clock skips or
 * repeats.
 */
function slotTest(site: Site, plan: PagingPlan): (slotMs: number) => boolean {
  const { world } = site
  const { clock } = world
  const downtimes = [
    { fromMs: -Infinity, toMs: 0 },
    ...new Deadlines(plan, { roundMs: 0, rangeMs: 0 }).spans('down', 'crippled'),
  ]
  let steppedMs = -Infinity
  for (const { fromMs } of plan.events.filter(({ kind }) => kind.startsWith('the clock is set')))
    for (const atMs of [fromMs - 1, fromMs + 1])
      clock.after(atMs, () => (steppedMs = Math.max(steppedMs, clock.nowMs() + latencyMs)))
  return (slotMs) => {
    const dueMs = site.nowMs - (clock.nowMs() - slotMs)
    const isOfWrongClock =
      Math.abs(dueMs - site.nowMs) > 60_000 && site.names.some((name) => Math.abs(world.machine(name)?.skewMs) > 60_000)
    const wasDown = downtimes.some(({ fromMs, toMs }) => fromMs <= dueMs && dueMs <= toMs && toMs <= site.nowMs)
    return slotMs > steppedMs && !isOfWrongClock && !wasDown
  }
}

/**
 * The series of all these responses; null unless they are complete. Several rules of a group may have the same
 * expression.
 */
function commonSeries(responses): Record<string, string>[] | null {
  const isComplete = (one) => one !== null && !one.warnings.some((text) => text.startsWith('partial response'))
  if (responses.length === 0 || !responses.every(isComplete)) return null
  const sets = responses.map(
    ({ data }) =>
      new Set(JSON.parse(Buffer.concat(data).toString()).result.map(({ metric }) => JSON.stringify(metric))),
  )
  return [...sets.reduce((common, set) => common.intersection(set))].map((text) => JSON.parse(text))
}

/** Watches all rule groups of this process until `end` is called. */
export function watchResults(site: Site, plan: PagingPlan) {
  const [problems, results]: [Problem[], Result[]] = [[], []]
  const exists = slotTest(site, plan)
  const evaluation = new AsyncLocalStorage<Map<string, Promise<object>[]>>()
  const stopped = new WeakSet()
  const newestSlotsMs = new Map<string, number>()
  const restores = []

  function wrap({ prototype }, method: string, wrapper) {
    const original = prototype[method]
    prototype[method] = function (...args) {
      return wrapper(this, () => original.apply(this, args), ...args)
    }
    restores.push(() => (prototype[method] = original))
  }

  async function compare(rule, responses, slotMs: number) {
    const atMs = site.nowMs
    const series = commonSeries(await Promise.all(responses))
    if (series === null) return
    const nameOf = (metric) => alertOf({ ...metric, alertname: rule.name })
    results.push({ atMs, rule: rule.query, alerts: series.map(nameOf) })
    const replaced = new Set(['__name__', 'alertname', ...Object.keys(labelsToObject(rule.labels))])
    const alerts = rule.alerts.map(({ labels }) => labelsToObject(labels))
    const text = `hidden series: the slot at ${slotMs} has it, but the rule is "${rule.health}" without its alert. ${rule.lastError}`
    for (const metric of series)
      if (
        !alerts.some((labels) =>
          Object.keys(metric).every((name) => replaced.has(name) || labels[name] === metric[name]),
        )
      )
        problems.push({ atMs, alert: nameOf(metric), text })
  }

  for (const method of ['ruleQuery', 'ruleBatch'])
    wrap(QueryService, method, (service, proceed, queries, timeMs) => {
      for (const query of new Set([queries].flat())) {
        const responses = evaluation.getStore()?.get(query)
        responses?.push(service.instant(instantQuery(query, timeMs), new Cancel()).catch(() => null))
      }
      return proceed()
    })
  for (const method of ['stop', 'cancel']) wrap(GroupState, method, (group, proceed) => (stopped.add(group), proceed()))
  wrap(GroupState, 'evaluate', async (group, proceed, slotMs) => {
    const alerting = () => group.status().rules.filter(({ kind }) => kind === 'alerting')
    const responses = new Map(alerting().map(({ query }) => [query, []]))
    const isSlot = exists(slotMs)
    await evaluation.run(responses, proceed)
    // A group that moves may leave its slot to the next owner, or that may repeat a slot. The first whole evaluation
    // counts
    if (!isSlot || !exists(slotMs) || stopped.has(group) || slotMs <= newestSlotsMs.get(group.key)) return
    newestSlotsMs.set(group.key, slotMs)
    for (const rule of alerting()) void compare(rule, responses.get(rule.query), slotMs)
  })
  return { problems, results, end: () => restores.forEach((restore) => restore()) }
}
