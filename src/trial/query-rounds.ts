// Compares the results of all rules and panels, one at a time. A difference stays in the report, even if a later round finds none.
import type { RuleGroupStatus } from '../../protocols/bus/status.ts'
import type { Comparison, Remark, Verdict } from '../../protocols/http/trial.ts'
import type { DashboardsBackend } from '../api/prometheus/dashboards/read-routes.ts'
import { appendAll } from '../base/append-all.ts'
import type { Cancellation } from '../base/cancel.ts'
import type { Clock } from '../ports/clock.ts'
import { pause } from '../ports/pause.ts'
import { compareExpression, notCompared, type Engines } from './comparing/expressions.ts'
import { panelQueries, type NamedQuery } from './comparing/panels.ts'
import { atInstant } from './engines.ts'
import { boundObstacles, dashboardObstacles } from './obstacles.ts'
import type { Prometheus, PrometheusFacts } from './source/prometheus.ts'

export type RoundDependencies = Readonly<{
  prometheus: Prometheus
  dashboards: DashboardsBackend
  engines: Engines
  clock: Clock
  signal: Cancellation
  /** Whether the comparisons have used their share of the samples. */
  isExhausted: () => boolean
  onProgress: (text: string) => void
}>

const panelSteps = 60
/** A later verdict replaces an earlier one unless that comes later in this list. */
const precedence: readonly Verdict[] = ['unknown', 'equal', 'version', 'different']
const queued = notCompared('Waits for its turn.')

export class QueryRounds {
  obstacles: readonly Remark[] = []
  #results = new Map<string, Comparison>()

  list(): Comparison[] {
    return [...this.#results.values()]
  }

  async run(groups: readonly RuleGroupStatus[], facts: PrometheusFacts, deps: RoundDependencies): Promise<void> {
    const { engines, clock, signal } = deps
    // Scrapes and rules write their samples some time after their timestamps
    const timeMs = (await deps.prometheus.nowMs()) - Math.min(60_000, facts.scrapeIntervalMs + facts.evaluationIntervalMs)
    const ofRules = groups.flatMap((group) =>
      group.rules.map(({ name, query }): NamedQuery => ({ name: `${group.name} › ${name}`, query, range: atInstant(timeMs) })),
    )
    const panels = await readPanels(timeMs, Math.min(60_000, 4 * facts.scrapeIntervalMs), deps)
    const all = [...keyed('rule', ofRules), ...keyed('panel', panels.queries)]
    this.obstacles = [...panels.obstacles, ...all.flatMap((one) => boundObstacles(one, facts.version, engines.features))]
    this.#results = new Map(all.map(({ key, subject, name }) => [key, this.#results.get(key) ?? { subject, name, ...queued }]))
    for (const [i, { key, subject, name, query, range, problem }] of all.entries()) {
      if (signal.aborted) return
      deps.onProgress(`Comparing query ${i + 1} of ${all.length}`)
      const startMs = clock.monotonicMs()
      const why = problem ?? (deps.isExhausted() ? 'Comparisons stop at half of --max-samples.' : null)
      const outcome = why === null ? await compareExpression(query, range, engines) : notCompared(why)
      if (precedence.indexOf(outcome.verdict) >= precedence.indexOf(this.#results.get(key)!.verdict))
        this.#results.set(key, { subject, name, ...outcome })
      // Leaves Prometheus alone for half of the time
      await pause(clock, clock.monotonicMs() - startMs, signal)
    }
  }
}

/** Names may repeat. An edited rule is a new one, whereas the text of a panel's query changes with its variables. */
function keyed(subject: 'rule' | 'panel', queries: readonly NamedQuery[]) {
  const groups = Map.groupBy(queries, ({ name, query }) => `${subject} ${name} ${subject === 'rule' ? query : ''}`)
  return [...groups].flatMap(([key, alike]) => alike.map((one, i) => ({ ...one, subject, key: `${key} ${i}` })))
}

async function readPanels(timeMs: number, stepMs: number, { dashboards, prometheus }: RoundDependencies) {
  // Grafana aligns its steps too
  const endMs = timeMs - (timeMs % stepMs)
  const listed = await dashboards.list([])
  const obstacles: Remark[] = listed.problems.map(({ file, problem }) => ({ name: file, detail: problem }))
  const queries: NamedQuery[] = []
  for (const { uid } of listed.dashboards.filter(({ isOwn }) => !isOwn)) {
    const dashboard = await dashboards.open(uid)
    appendAll(obstacles, dashboardObstacles(dashboard))
    appendAll(queries, await panelQueries(dashboard, { startMs: endMs - panelSteps * stepMs, endMs, stepMs }, prometheus))
  }
  return { queries, obstacles }
}
