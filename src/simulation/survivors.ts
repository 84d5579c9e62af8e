// Checks in a simulation that, while machines are lost, the remaining ones scrape, evaluate rules, page and resolve, as
// the survivor of an HA pair of Prometheus servers does. The general checks (guarantees.ts) tolerate gaps while nodes
// and NATS fail together. These checks do not, so they apply only to plans in which nothing but whole machines fail.
import { Cancel } from '../core/base/cancel.ts'
import { warmUpMs } from '../replication/reading/partial-reads.ts'
import { alertmanagers, evaluationMs, hosts, intervalMs, ruleSeries } from './configuration.ts'
import { machineKinds, nodeNames } from './faults.ts'
import type { HiveWorld } from './hive-world.ts'
import type { HivePlan } from './plan.ts'
import type { Violation, Call, Workload } from './workload.ts'

/** A period in which the same machines are lost, and the remaining ones have a replica of every shard. */
type Survival = Readonly<{
  fromMs: number
  toMs: number
  survivors: readonly string[]
  /** Whether a survivor has only just returned, and so may not have caught up. */
  mayBeStale: boolean
}>

/** How long the survivors may take to assume the work of a lost machine. */
const takeoverMs = 12_000
const groupIntervalMs = 5_000
/** How much later than an HA pair a hive may notify. */
const toleratedDelayMs = 30_000
/**
 * The deadlines for notifications. A pair needs a scrape, an evaluation, and a flush of the alert's group. A firing
 * alert takes a second evaluation because of `for`.
 */
const notifyWithinMs = {
  firing: intervalMs + 2 * evaluationMs + groupIntervalMs + toleratedDelayMs,
  resolved: intervalMs + evaluationMs + groupIntervalMs + toleratedDelayMs,
}

/** Returns the list of violations, which the first failing check fills as the clock advances. */
export function watchSurvivors(world: HiveWorld, workload: Workload, plan: HivePlan): readonly Violation[] {
  const violations: Violation[] = []
  const check = async (survival: Survival, atMs: number): Promise<void> => {
    const problems = [
      ...checkScrapes(workload, atMs),
      ...checkPages(workload, plan, survival, atMs),
      ...(await checkRules(world, survival, atMs)),
    ]
    const context = `at ${atMs / 1000}, with only ${survival.survivors.join(' and ')} left`
    if (violations.length > 0) return
    for (const problem of problems) {
      const description = `${context}, ${problem}`
      violations.push({ description, atMs })
    }
  }

  for (const survival of survivalPeriods(plan)) {
    const firstMs = survival.fromMs + takeoverMs + evaluationMs
    for (let atMs = firstMs; atMs < survival.toMs; atMs += intervalMs)
      world.clock.after(atMs, () => void check(survival, atMs))
  }
  return violations
}

function survivalPeriods({ faults, nodes = nodeNames, replicas = 2, work }: HivePlan): Survival[] {
  if (work === 'writes' || faults.some(({ kind }) => !machineKinds.includes(kind))) return []

  // A fault hits the machine `who`. Each period lies between two times at which a fault begins or ends
  const changesMs = faults.flatMap(({ atMs, forMs }) => [atMs, atMs + forMs]).sort((a, b) => a - b)
  return changesMs.slice(1).flatMap((toMs, i) => {
    const fromMs = changesMs[i]!
    const lost = faults.filter(({ atMs, forMs }) => atMs <= fromMs && fromMs < atMs + forMs).map(({ who }) => who)
    const survivors = nodes.filter((name) => !lost.includes(name))
    // With fewer lost machines than replicas, each shard has one left
    const hasAllShards = lost.length < Math.min(replicas, nodes.length)
    const recentFaults = faults.filter(({ atMs, forMs }) => atMs < fromMs && fromMs < atMs + forMs + takeoverMs)
    const mayBeStale = recentFaults.some(({ who }) => survivors.includes(who))
    return lost.length > 0 && hasAllShards ? [{ fromMs, toMs, survivors, mayBeStale }] : []
  })
}

function checkScrapes({ scrapes }: Workload, atMs: number): string[] {
  const lastScrapeMs = (host: string): number => scrapes.get(host)!.at(-1)?.atMs ?? 0
  const unscraped = hosts.filter((host) => lastScrapeMs(host) < atMs - 2 * intervalMs)
  return unscraped.map((host) => `${host} is not scraped`)
}

async function checkRules(world: HiveWorld, survival: Survival, atMs: number): Promise<string[]> {
  const { survivors, fromMs, mayBeStale } = survival
  const node = world.node(survivors[0]!)
  if (node === null) return [`${survivors[0]} does not serve`]

  // A stale replica has not caught up. Rules trust it once it has received new samples for `warmUpMs`, and other
  // queries never do. So with `origin`, the query below is made in the name of a rule group
  if (mayBeStale && atMs < fromMs + takeoverMs + warmUpMs + evaluationMs) return []
  const origin = mayBeStale ? { ruleGroup: { file: '', name: 'survivors' } } : null

  const nowMs = world.clock.nowMs()
  const problems: string[] = []
  for (const name of ruleSeries) {
    const query = `last_over_time(${name}[${2 * evaluationMs}ms])`
    const result = await node.roles.queries.ruleQuery(query, nowMs, new Cancel(), origin).catch(() => null)
    if (result === null || result.values.length === 0) problems.push(`rule ${name} has no recent result`)
  }
  return problems
}

function checkPages({ calls }: Workload, plan: HivePlan, { fromMs, survivors }: Survival, atMs: number): string[] {
  const { outages, nodes = nodeNames, work = 'alerts', isEmbedded = false } = plan
  // Separate Alertmanagers run on the first machines
  const alertmanagerMachines = nodes.slice(0, alertmanagers.length)
  const hasAlertmanager = isEmbedded || alertmanagerMachines.some((name) => survivors.includes(name))
  if (work !== 'alerts' || !hasAlertmanager) return []

  return hosts.flatMap((host) => {
    const outage = outages.findLast((candidate) => candidate.host === host && candidate.fromMs <= atMs)
    if (outage === undefined) return []

    const status: Call['status'] = atMs < outage.toMs ? 'firing' : 'resolved'
    const changedMs = status === 'firing' ? outage.fromMs : outage.toMs
    const isPastDeadline = atMs > Math.max(changedMs, fromMs) + notifyWithinMs[status]
    const shown = calls.findLast(({ instance }) => instance === host)?.status ?? 'resolved'
    if (!isPastDeadline || shown === status) return []
    return [`the pager does not show ${host} as ${status}, which it is since ${changedMs / 1000}`]
  })
}
