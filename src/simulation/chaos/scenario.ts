// Runs a scenario of `promhive chaos`: starts an installation, waits until it works, causes faults, lets it recover,
// and checks the guarantees. Meanwhile two clients write samples, and an `Asker` checks the query results of every
// node. Hosts are the eight scrape targets, and the pager is the webhook that records their notifications, the pages.
// A scenario with `series` also has a `BulkLoad`, whose samples count in the same figures.
import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf } from '../../core/base/errors.ts'
import { largest } from '../../core/base/extremes.ts'
import { pollEveryMs, catchUp, isSettled, until } from './catch-up.ts'
import { Asker } from './asker.ts'
import { BulkLoad } from './bulk-load.ts'
import { createClients, seriesPerClient, type Client } from './client.ts'
import {
  checkPages,
  checkSamples,
  checkSlots,
  defaultLimits,
  judge,
  rangeSince,
  type Figures,
  type Limits,
} from './findings.ts'
import { hostNames } from './hosts.ts'
import { Installation, type Needs } from './installation.ts'
import { values } from './node-api.ts'
import { Timeline, type TimelineEvent } from './timeline.ts'

export type Scenario = Readonly<{
  name: string
  about: string
  needs: Needs
  /** The number of series that all nodes receive by remote write, beside those of the clients. Default: none. */
  series?: number
  /** Duration of the faults. */
  seconds: number
  /** The reason why the scenario cannot run on this machine; null if it can. */
  missing?: () => string | null
  run: (stage: Stage) => Promise<void>
  /** Overrides how much harm is tolerated, such as duplicate pages. */
  limits?: Partial<Limits>
}>

export type Result = Readonly<{
  name: string
  about: string
  startMs: number
  endMs: number
  events: readonly TimelineEvent[]
  /** The figures that could be measured. */
  figures: Partial<Figures> | null
  /** The violations, with their evidence. */
  broken: readonly string[]
  /** Directory with the logs and data of the scenario, if they were kept; otherwise ''. */
  kept: string
}>

/** The arguments of a scenario's `run`. */
export type Stage = Readonly<{
  installation: Installation
  timeline: Timeline
  /** Waits for the duration of the faults. */
  wait: () => Promise<void>
  report: (problem: string) => void
}>

const warmUpMsMax = 180_000
/** Time until an Alertmanager knows of the other one's notifications. */
const gossipDelayMs = 1_000
/** A host that works again before this time may not have caused a notification. */
const notifiedMsMax = 15_000
/** The host that goes down before the faults, and stays down. Its notification must not be repeated. */
const alwaysDownHost = 'h0'
const downDuringFaultsHost = 'h1'

export async function runScenario(
  scenario: Scenario,
  options: Readonly<{ seconds: number | null; series: number | null; keep: boolean; onLine: (line: string) => void }>,
): Promise<Result> {
  const { name, about, needs, limits, run } = scenario
  const timeline = new Timeline(options.onLine)
  const violations: string[] = []
  const report = (problem: string): void => void violations.push(problem)
  let figures: Figures | null = null
  let installation: Installation | null = null
  let clients: Client[] = []
  let asker: Asker | null = null
  let load: BulkLoad | null = null

  try {
    const endStartEvent = timeline.begin('all', 'start')
    installation = await Installation.open(needs, timeline)
    const { nodes, hosts, pager } = installation
    if (scenario.series !== undefined)
      load = await filledLoad(installation, options.series ?? scenario.series, timeline, report)
    clients = createClients(nodes)
    for (const client of clients) client.start()
    hosts.down.add(alwaysDownHost)
    await warmUp(installation, clients)
    if (needs.alertmanagers > 1 || needs.embedsAlertmanagers === true) await sleep(gossipDelayMs)
    endStartEvent()

    // Cause the faults
    const faultsStartMs = Date.now()
    asker = new Asker(nodes, clients, timeline)
    load?.start()
    const stage: Stage = {
      installation,
      timeline,
      report,
      wait: () => sleep((options.seconds ?? scenario.seconds) * 1000),
    }
    hosts.down.add(downDuringFaultsHost)
    await run(stage)
    hosts.down.delete(downDuringFaultsHost)
    const faultsDurationMs = Date.now() - faultsStartMs

    // Let the hive recover
    const endCatchUpEvent = timeline.begin('all', 'catch up')
    const catchUpSeconds = await catchUp(nodes, clients)
    endCatchUpEvent()
    await asker.stop()
    await Promise.all([...clients.map((client) => client.stop()), load?.stop()])

    // Check the guarantees
    const expectedPages = new Map<string, 'firing' | 'resolved'>()
    if (installation.notifies) expectedPages.set(alwaysDownHost, 'firing')
    if (installation.notifies && faultsDurationMs > notifiedMsMax) expectedPages.set(downDuringFaultsHost, 'resolved')
    const sampleChecks = []
    for (const node of nodes.filter(({ isRunning }) => isRunning)) {
      const ofClients = await checkSamples(node, clients, rangeSince(timeline.startMs), report)
      const ofLoad = (await load?.check(node)) ?? { lost: 0, wrong: 0 }
      sampleChecks.push({ lost: ofClients.lost + ofLoad.lost, wrong: ofClients.wrong + ofLoad.wrong })
    }
    // Counts the scrapes and rule evaluations that were missed
    const slots = await checkSlots(nodes[0]!.url, rangeSince(timeline.startMs), faultsStartMs, timeline)
    // Pages are counted right after this wait, because a late page may still be followed by one that corrects it
    for (let waitedMs = 0; waitedMs < warmUpMsMax; waitedMs += pollEveryMs) {
      if (checkPages(pager, expectedPages).missedPages === 0) break
      await sleep(pollEveryMs)
    }

    const writesOfClients = clients.reduce((sum, { acknowledged }) => sum + acknowledged.length, 0)
    figures = {
      acknowledged: writesOfClients * seriesPerClient + (load?.acknowledged ?? 0),
      lost: largest(sampleChecks.map(({ lost }) => lost)),
      wrong: largest(sampleChecks.map(({ wrong }) => wrong)),
      silent: asker.silentlyIncomplete + (load?.silentlyIncomplete ?? 0),
      partial: asker.partial + (load?.partial ?? 0),
      refused: asker.refused + (load?.refused ?? 0),
      slowestWriteSeconds: largest([...clients, load].map((writer) => writer?.slowestMs ?? 0)) / 1000,
      ...slots,
      ...checkPages(pager, expectedPages),
      catchUpSeconds,
    }
    // Exceeded limits come first in the report, before the details that were collected above
    const exceededLimits = judge(figures, { ...defaultLimits, ...limits })
    for (const problem of exceededLimits.toReversed()) violations.unshift(problem)
    for (const { refusals, name: client } of clients)
      for (const refusal of refusals) report(`client ${client} was refused: ${refusal}`)
  } catch (thrown) {
    report(`the scenario could not go on: ${messageOf(thrown)}`)
  }

  for (const client of clients) void client.stop()
  await Promise.all([asker?.stop(), load?.stop()])
  const isKept = installation !== null && options.keep && violations.length > 0
  await installation?.close(isKept)
  return {
    name,
    about,
    startMs: timeline.startMs,
    endMs: Date.now(),
    events: timeline.events,
    figures,
    broken: violations,
    kept: isKept ? installation!.directory : '',
  }
}

/** Fills the hive before the clients start, so that this burst does not count in the figures. */
async function filledLoad(
  { nodes }: Installation,
  series: number,
  timeline: Timeline,
  report: (problem: string) => void,
): Promise<BulkLoad> {
  await until('the hive has settled', warmUpMsMax, () => isSettled(nodes))
  const endEvent = timeline.begin('hive', `receives ${series} series through each node`)
  const load = new BulkLoad(nodes, series, report)
  await load.fill()
  endEvent()
  return load
}

/** Waits until every host is scraped, all replicas are complete, and the first notification has arrived. */
async function warmUp({ nodes, pager, notifies }: Installation, clients: readonly Client[]): Promise<void> {
  await until('the hive works', warmUpMsMax, async () => {
    if (!(await isSettled(nodes))) return false
    const [scrapedHosts] = await values(nodes[0]!.url, 'count(up{job="hosts"})')
    if (scrapedHosts !== hostNames.length) return false
    if (clients.some(({ acknowledged }) => acknowledged.length === 0)) return false
    if (!notifies) return true

    // On a busy machine the first scrapes may time out, and the pages for that must be resolved before the faults begin
    const firingHosts = hostNames.filter((host) => pager.last(host) === 'firing')
    return firingHosts.length === 1 && firingHosts.includes(alwaysDownHost)
  })
}
