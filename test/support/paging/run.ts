// Runs a plan of the paging simulation, and prints what happened.
import type { Incident } from '../../../protocols/http/incidents.ts'
import { eventKinds, type Stage } from './events.ts'
import { judge, seconds, type Observed, type Verdict } from './judge.ts'
import type { PagingPlan } from './plan.ts'
import { recordProblems, recordsOf } from './record.ts'
import { watchResults } from './results.ts'
import { shippedRules } from './shipped-rules.ts'
import { hostsOf, modelsOf, rulesOf } from './rules.ts'
import { alertOf, Site } from './site.ts'

export type PagingRun = Verdict & {
  plan: PagingPlan
  observed: Observed
  records: Map<string, Incident[]>
  readMs: number
  log: string[]
}

export async function run(plan: PagingPlan): Promise<PagingRun> {
  const edits = { annotations: 0, files: 0, groups: 0 }
  const { groups, jobs } = shippedRules(plan.seed, () => site.nowMs)
  const rules = () => ({ ...rulesOf(plan.intervalMs, edits), '/shipped.yml': groups })
  const replicas = plan.names?.length ?? 2
  const site: Site = new Site({
    ...plan,
    world: { replicas },
    hosts: hostsOf(plan.outages, () => site.nowMs),
    jobs,
    rules: rules(),
  })
  const { world, pages, heartbeatsMs } = site
  const stage: Stage = {
    site,
    slowPagerMs: plan.slowPagerMs,
    edit: (what) => (edits[what]++, site.install(rules())),
  }
  for (const event of plan.events)
    world.clock.after(event.fromMs, () => {
      const node = site.names[event.pick % site.names.length]
      const text = `${event.kind}${/node|disk/.test(event.kind) ? ` (${node})` : ''}`
      world.addToLog(`event: ${text}`)
      const end = eventKinds[event.kind].begin(stage, node, event)
      if (end) world.clock.after(event.toMs - event.fromMs, () => (world.addToLog(`event is over: ${text}`), end()))
    })
  const watch = watchResults(site, plan)
  try {
    site.start()
    await world.clock.advance(plan.endMs)
    const listed = (await site.query('ALERTS{alertstate="firing", unrouted=""}')).map(({ metric }) => alertOf(metric))
    const observed = { pages, heartbeatsMs, listed, results: watch.results }
    const { problems, demanded } = judge(plan, observed)
    const records = await recordsOf(site)
    const readMs = world.clock.nowMs()
    problems.push(...watch.problems, ...recordProblems(plan, observed, records, readMs))
    for (const line of world.log.filter((one) => /BUG|Actor failed/.test(one)))
      problems.push({ atMs: Number.parseFloat(line) * 1000, alert: 'none', text: `bug: ${line.trim()}` })
    return { plan, problems, demanded, observed, records, readMs, log: world.log }
  } finally {
    watch.end()
    world.end()
  }
}

/** Removes one event after the other, as long as a problem remains. */
export async function shrink(failed: PagingRun): Promise<PagingRun> {
  let small = failed
  for (const event of failed.plan.events) {
    // Without a long absence, the servers would have to run through all of its time
    if ('insertedMs' in eventKinds[event.kind]) continue
    const smaller = await run({ ...small.plan, events: small.plan.events.filter((one) => one !== event) })
    if (smaller.problems.length > 0) small = smaller
  }
  return small
}

/** The events, and the outages and notifications of the alerts with problems, or of all if there are none. */
export function timeline({ plan, problems, observed: { pages }, log }: PagingRun, hasLog = false): string {
  const isShown = (alert: string) => problems.length === 0 || problems.some((problem) => problem.alert === alert)
  const causes = new Set(modelsOf(plan.intervalMs).flatMap(({ alert, cause }) => (isShown(alert) ? [cause] : [])))
  const lines: [number, string][] = [
    ...log
      .filter((line) => (hasLog ? !line.includes(' pager: ') : / event| serves| exits| cannot start/.test(line)))
      .map((line): [number, string] => [Number.parseFloat(line) * 1000, line.trim().replace(/^\S+ /, '')]),
    ...[...causes].flatMap((cause) =>
      plan.outages[cause].flatMap(({ fromMs, toMs }): [number, string][] => [
        [fromMs, `  host: ${cause}`],
        [toMs, `  host: no longer ${cause}`],
      ]),
    ),
    ...pages
      .filter(({ alert }) => isShown(alert))
      .map(({ atMs, alert, status, from }): [number, string] => [atMs, `    pager: ${alert} ${status}, from ${from}`]),
    ...problems.map(({ atMs, alert, text }): [number, string] => [atMs, `PROBLEM with ${alert}: ${text}`]),
  ]
  const hive = plan.names === undefined ? 'a hive' : `a hive on ${plan.names.length} machines`
  const site = `${plan.isHive ? hive : 'a lone server'} with ${plan.isSeparate ? 'a separate' : 'the embedded'} Alertmanager`
  return [
    `seed ${plan.seed}: ${site}, intervals of ${plan.intervalMs / 1000} s, group_interval ${plan.groupIntervalMs / 1000} s`,
    ...lines
      .filter(([atMs]) => atMs <= plan.endMs)
      .sort(([a], [b]) => a - b)
      .map(([atMs, text]) => `${seconds(atMs).padStart(8)} ${text}`),
  ].join('\n')
}
