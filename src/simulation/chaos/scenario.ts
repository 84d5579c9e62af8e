// Runs a scenario of `promhive chaos`: starts an installation, waits until it works, causes faults, lets it recover,
// and checks the guarantees. Meanwhile two clients write samples, and an `Asker` checks the query results of every
// node. Hosts are the eight scrape targets, and the pager is the webhook that records their notifications, the pages.
import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf } from '../../core/base/errors.ts'
import { largest } from '../../core/base/extremes.ts'
import { askEveryMs, catchUp, isSettled, until } from './catch-up.ts'
import { Asker } from './asker.ts'
import { Client, seriesOfClient } from './client.ts'
import { checkPages, checkSamples, checkSlots, judge, usualLimits, type Figures, type Limits } from './findings.ts'
import { hostNames } from './hosts.ts'
import { Installation, type Needs } from './installation.ts'
import { values } from './node-api.ts'
import { Timeline, type TimelineEvent } from './timeline.ts'

export type Scenario = Readonly<{
  name: string
  about: string
  needs: Needs
  /** Duration of the faults. */
  seconds: number
  /** The reason why the scenario cannot run on this machine; '' if it can. */
  missing?: () => string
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
const passedOnMs = 1_000
/** A host that works again before this time may not have caused a notification. */
const notifiedMsMax = 15_000
/** The host that goes down before the faults, and stays down. Its notification must not be repeated. */
const downBefore = 'h0'
/** The host that is down during the faults. */
const downMeanwhile = 'h1'

export async function runScenario(
  scenario: Scenario,
  options: Readonly<{ seconds: number | null; keep: boolean; onLine: (line: string) => void }>,
): Promise<Result> {
  const { name, about, needs, limits, run } = scenario
  const timeline = new Timeline(options.onLine)
  const broken: string[] = []
  const report = (problem: string): void => void broken.push(problem)
  let figures: Figures | null = null
  let installation: Installation | null = null
  let clients: Client[] = []
  let asker: Asker | null = null
  try {
    const started = timeline.begin('all', 'start')
    installation = await Installation.open(needs, timeline)
    const { nodes, hosts, pager } = installation
    // Each client prefers another node
    clients = ['0', '1'].map(
      (client, i) => new Client(client, () => [...nodes.slice(i), ...nodes.slice(0, i)].map(({ url }) => url)),
    )
    for (const client of clients) client.start()
    hosts.down.add(downBefore)
    await warmUp(installation, clients)
    if (needs.alertmanagers > 1 || needs.embedsAlertmanagers === true) await sleep(passedOnMs)
    started()
    const sinceMs = Date.now()
    asker = new Asker(nodes, clients, timeline)
    const stage: Stage = {
      installation,
      timeline,
      report,
      wait: () => sleep((options.seconds ?? scenario.seconds) * 1000),
    }
    hosts.down.add(downMeanwhile)
    await run(stage)
    hosts.down.delete(downMeanwhile)
    const downMs = Date.now() - sinceMs
    const catchingUp = timeline.begin('all', 'catch up')
    const catchUpSeconds = await catchUp(nodes, clients)
    catchingUp()
    await asker.stop()
    await Promise.all(clients.map((client) => client.stop()))
    const expected = new Map<string, 'firing' | 'resolved'>()
    if (installation.notifies) expected.set(downBefore, 'firing')
    if (installation.notifies && downMs > notifiedMsMax) expected.set(downMeanwhile, 'resolved')
    const range = `${Math.ceil((Date.now() - timeline.startMs) / 1000) + 5}s`
    const checked = []
    for (const node of nodes) if (node.isRunning) checked.push(await checkSamples(node, clients, range, report))
    // Counts the scrapes and rule evaluations that were missed
    const slots = await checkSlots(nodes[0]!.url, range, sinceMs, timeline)
    // Pages are counted right after this wait, because a late page may still be followed by one that corrects it
    for (
      let waitedMs = 0;
      waitedMs < warmUpMsMax && checkPages(pager, expected).missedPages > 0;
      waitedMs += askEveryMs
    )
      await sleep(askEveryMs)
    figures = {
      acknowledged: clients.reduce((sum, { acknowledged }) => sum + acknowledged.length, 0) * seriesOfClient,
      lost: largest(checked.map(({ lost }) => lost)),
      wrong: largest(checked.map(({ wrong }) => wrong)),
      silent: asker.silent,
      partial: asker.partial,
      slowestWriteSeconds: largest(clients.map(({ slowestMs }) => slowestMs)) / 1000,
      ...slots,
      ...checkPages(pager, expected),
      catchUpSeconds,
    }
    for (const problem of judge(figures, { ...usualLimits, ...limits }).toReversed()) broken.unshift(problem)
    for (const { refusals, name: client } of clients)
      for (const refusal of refusals) report(`client ${client} was refused: ${refusal}`)
  } catch (thrown) {
    report(`the scenario could not go on: ${messageOf(thrown)}`)
  }
  for (const client of clients) void client.stop()
  await asker?.stop()
  const isKept = installation !== null && options.keep && broken.length > 0
  await installation?.close(isKept)
  return {
    name,
    about,
    startMs: timeline.startMs,
    endMs: Date.now(),
    events: timeline.events,
    figures,
    broken,
    kept: isKept ? installation!.directory : '',
  }
}

/** Waits until every host is scraped, all replicas are complete, and the first notification has arrived. */
async function warmUp({ nodes, pager, notifies }: Installation, clients: readonly Client[]): Promise<void> {
  await until('the hive works', warmUpMsMax, async () => {
    if (!(await isSettled(nodes))) return false
    if (
      (await values(nodes[0]!.url, 'count(up)'))[0] !== 8 ||
      clients.some(({ acknowledged }) => acknowledged.length === 0)
    )
      return false
    // On a busy machine the first scrapes may time out, and the pages for that must be resolved before the faults begin
    return !notifies || hostNames.every((host) => (pager.last(host) === 'firing') === (host === downBefore))
  })
}
