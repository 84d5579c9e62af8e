// Checks the guarantees of a simulated hive once all faults have ended. It looks only from outside: at the responses of
// the nodes, at the records of hosts, clients and the pager (workload.ts), and at the files on the disks.
// Times in plans count from the start of the simulation, and samples have wall time. `wallMs` converts between the two.
//
// Hosts are the scrape targets, and the pager is the webhook that receives notifications. A slot is the scheduled time
// of a scrape or of a rule's evaluation. A fault hits the machine `who`, and sometimes `other`, from `atMs` for
// `forMs`.
import { operations, type SeriesColumns } from '../storage/shards/shared/operations.ts'
import { messageOf } from '../core/base/errors.ts'
import { labelValue } from '../core/model/labels.ts'
import { isStale } from '../core/model/staleness.ts'
import type { BulkClient } from './bulk-client.ts'
import { evaluationMs, hosts, intervalMs, ruleSeries, timeoutMs, versionSeries } from './configuration.ts'
import { clockStepMsMax, laterKinds, maintenanceKinds, nodeNames, type Fault, type FaultKind } from './faults.ts'
import type { HiveNode, HiveWorld } from './hive-world.ts'
import type { HivePlan } from './plan.ts'
import type { Receiver } from './receiver.ts'
import { findDifference } from './series-difference.ts'
import { isAcked, type Violation, type Outage, type Workload } from './workload.ts'

/** Samples younger than this are not checked, because they may not have reached all replicas yet. */
const settledMs = 10_000
/** Time until all targets have been scraped and all rules have results. */
const startupMs = 15_000
/** Other nodes take over the work of an unresponsive node after five seconds, and then wait for the next slot. */
const takeoverMs = 12_000

/**
 * Time until a notification: a scrape finds the failure, two evaluations see it, the group waits,
 * and the second Alertmanager waits for the first.
 */
const notificationDelayMsMax = 45_000
/** An Alertmanager keeps an alert this long if it is not sent again: four times the resend delay. */
const alertValidMs = 40_000

/** Faults during which a node does no work. */
const downKinds: readonly FaultKind[] = [
  'node crashes',
  'node stands still',
  'more nodes crash than there are copies',
  'a node is cloned',
]
/** Faults during which a running node cannot reach another node or NATS. */
const unreachableKinds: readonly FaultKind[] = [
  'node does not reach another',
  'node is cut off from NATS',
  'node is cut off from everyone',
  'node is cut off together with its NATS server',
  'NATS is away',
  'a second hive is founded',
]

/** Faults that take NATS away from all nodes. */
const natsDownKinds: readonly FaultKind[] = ['NATS is away', 'NATS loses its storage', 'a second hive is founded']
/** Faults that take NATS away from particular nodes. */
const natsCutOffKinds: readonly FaultKind[] = [
  'node is cut off from NATS',
  'node is cut off from everyone',
  'two nodes are cut off from NATS and the others',
  // a NATS server that is cut off from the others cannot store anything
  'node is cut off together with its NATS server',
]
/** Faults that cut a node off from all other nodes. */
const isolationKinds: readonly FaultKind[] = [
  'node is cut off from everyone',
  'node is cut off together with its NATS server',
]

/** Faults that affect both `who` and `other` in the same way. */
const pairKinds: readonly FaultKind[] = [
  'more nodes crash than there are copies',
  'two nodes are cut off from NATS and the others',
]

/**
 * How long a recording rule may wait for samples. If its node goes down meanwhile and no other node is running, the
 * slot is lost without a trace.
 */
const ruleWaitMsMax = 20_000

/** Time until the result of a scrape is durable. */
const scrapeDurableMs = 4_000
/** Faults that do not affect scrapes. */
const pagingKinds: readonly FaultKind[] = [
  'an Alertmanager crashes',
  'Alertmanagers do not hear each other',
  'the pager fails',
]

const allSamples = { matchers: [{ name: '__name__', kind: '=~' as const, value: '.+' }], samplesMax: 1e9 }
type Report = (description: string, atMs?: number) => void

/**
 * Returns the violations of guarantees.
 * @param receiver the receiver of remote write, if the run has one.
 * @param bulk the client that writes thousands of series, if the run has one.
 */
export async function judge(
  world: HiveWorld,
  workload: Workload,
  plan: HivePlan,
  receiver: Receiver | null = null,
  bulk: BulkClient | null = null,
): Promise<Violation[]> {
  const violations: Violation[] = []
  const report: Report = (description, atMs) => void violations.push({ description, atMs: atMs ?? null })

  // Each line of the log begins with its time in seconds
  for (const line of world.log)
    if (/BUG|Actor failed/.test(line)) report(`a node reports a bug: ${line.trim()}`, Number.parseFloat(line) * 1000)
  for (const name of world.names)
    if (!world.nodes.some((node) => node.name === name)) report(`node ${name} does not serve`)
  const { nodes } = world
  if (nodes.length === 0) return violations

  judgeTable(nodes, report)
  for (const { name, member } of nodes)
    if (member.recordsSpooled > 0) report(`${member.recordsSpooled} records still wait on the disk of ${name}`)

  // All nodes must return the same samples. The checks after this one look at those of the last node that responds
  const endMs = world.clock.nowMs() - settledMs
  let firstResponse: Readonly<{ name: string; series: readonly SeriesColumns[] }> | null = null
  let series: readonly SeriesColumns[] = []
  for (const node of nodes) {
    try {
      const request = node.storage.holders.requestAll(operations.samples, { ...allSamples, startMs: 0, endMs })
      series = (await world.run(request)).flat()
      firstResponse ??= { name: node.name, series }
      const difference = findDifference(firstResponse.series, series, world.secondHiveSamples)
      if (difference !== null) report(`${node.name} answers otherwise than ${firstResponse.name}: ${difference}`)
    } catch (thrown) {
      report(`${node.name} does not answer: ${messageOf(thrown)}`)
    }
  }

  const wallMs = world.clock.nowMs() - world.clock.monotonicMs()
  judgeSeries(series, report)
  judgeClients(series, workload, endMs, report)
  bulk?.checkStored(series, endMs)
  const { work = 'alerts' } = plan
  if (work !== 'writes') {
    judgeScrapes(series, workload, plan, { wallMs, endMs }, report)
    judgeRules(series, world.log, plan, { wallMs, endMs }, report)
    judgeVersions(series, plan, wallMs, report)
  }
  if (work === 'alerts') judgePages(workload, plan, report)
  // `displacedMs` is the time at which a second hive last ended; -Infinity if there was none
  if (receiver !== null) judgeReceiver(series, receiver, { wallMs, fromMs: world.displacedMs }, report)
  await judgeReplicas(world, nodes, endMs, report)
  if (workload.reads === 0) report('nobody could read')
  await judgeResolutions(world, workload, plan, report)
  return violations
}

/**
 * Checks that all nodes have the same table, that a split of shards has finished, and that each shard has all its
 * replicas. `ready` lists the nodes with in-sync replicas, and `learning` those that are still building one.
 */
function judgeTable(nodes: readonly HiveNode[], report: Report): void {
  const tables = nodes.map(({ membership }) => membership.table)
  for (const [i, table] of tables.entries()) {
    if (table.revision !== tables[0]!.revision) report(`${nodes[i]!.name} has another table than ${nodes[0]!.name}`)
  }

  const { rows, copies: replicas, nodes: listedNodes, split } = tables[0]!
  const shardsAfterSplit = split?.to ?? 0
  if (rows.length < shardsAfterSplit) report(`the hive has ${rows.length} of ${shardsAfterSplit} shards`)

  const members = listedNodes.filter(({ state }) => state === 'member').length
  for (const [shard, { ready, learning }] of rows.entries()) {
    if (ready.length !== Math.min(replicas, members) || learning.length > 0)
      report(
        `shard ${shard} has copies on ${ready.join() || 'no node'}, and is being copied to ${learning.join() || 'none'}`,
      )
  }
}

/** Finds the first series of a metric that has these further labels. */
function findSeries(
  series: readonly SeriesColumns[],
  metric: string,
  further: Readonly<Record<string, string>> = {},
): SeriesColumns | undefined {
  const wanted = Object.entries({ __name__: metric, ...further })
  return series.find(({ labels }) => wanted.every(([name, value]) => labelValue(labels, name) === value))
}

/** Checks that no series is returned twice, and that the times of each series increase. */
function judgeSeries(series: readonly SeriesColumns[], report: Report): void {
  const seen = new Set<string>()
  for (const { labels, times } of series) {
    const key = labels.join()
    if (seen.has(key)) report(`${key} is there twice`)
    seen.add(key)
    const misplaced = times.findIndex((timeMs, i) => i > 0 && timeMs <= times[i - 1]!)
    if (misplaced > 0) report(`${key} has ${times[misplaced]} behind ${times[misplaced - 1]}`)
  }
}

/** Checks that each acknowledged sample is stored, and nothing that no client wrote. */
function judgeClients(series: readonly SeriesColumns[], workload: Workload, endMs: number, report: Report): void {
  for (const [client, written] of workload.written) {
    const found = findSeries(series, 'written', { client })
    const stored = new Map(Array.from(found?.times ?? [], (timeMs, i) => [timeMs, found!.values[i]!]))
    const samples = written.filter(({ timeMs }) => timeMs <= endMs)
    const lost = samples.filter((sample) => isAcked(sample) && !stored.has(sample.timeMs))
    if (lost.length > 0)
      report(
        `${lost.length} of ${samples.length} samples of client ${client} were acknowledged and are lost; the first is ${lost[0]!.value}, taken at ${(lost[0]!.ackedMs / 1000).toFixed(3)}`,
        lost[0]!.ackedMs,
      )

    for (const { timeMs, value } of samples) {
      if (stored.has(timeMs) && stored.get(timeMs) !== value)
        report(`sample ${value} of client ${client} reads as ${stored.get(timeMs)}`)
      stored.delete(timeMs)
    }
    if (stored.size > 0) report(`client ${client} never wrote ${[...stored.values()].join()}`)
  }
}

/**
 * `wallMs` is the wall time at which the simulation started, and `endMs` the wall time up to which samples are checked.
 */
type Span = Readonly<{ wallMs: number; endMs: number }>

function judgeScrapes(
  series: readonly SeriesColumns[],
  workload: Workload,
  plan: HivePlan,
  { wallMs, endMs }: Span,
  report: Report,
): void {
  const clockStepMs = plan.faults.some(({ kind }) => kind === 'clock of a node is set') ? clockStepMsMax : 0
  for (const host of hosts) {
    const instance = `${host}:80`
    const up = findSeries(series, 'up', { instance })
    if (up === undefined) {
      report(`${host} was never scraped`)
      continue
    }

    // No gap between two scrapes may be longer than the faults explain
    const checkedFromMs = wallMs + startupMs
    const scrapeTimes = [...up.times].filter((timeMs) => timeMs > checkedFromMs)
    const times = [checkedFromMs, ...scrapeTimes, endMs]
    for (let i = 1; i < times.length; i++) {
      const fromMs = times[i - 1]! - wallMs
      const toMs = times[i]! - wallMs
      if (toMs > scrapeDeadlineMs(plan, fromMs) + clockStepMs)
        report(`${host} was not scraped between ${fromMs / 1000} and ${toMs / 1000}`, fromMs)
    }

    // The value of `mark` is the time at which the host served the scrape
    const marks = findSeries(series, 'mark', { instance })
    marks?.values.forEach((value, i) => {
      const timeMs = marks.times[i]!
      const atMs = timeMs - wallMs
      const isNearOutage = workload.isDown(host, atMs - intervalMs) || workload.isDown(host, atMs + intervalMs)
      if (isStale(value)) {
        if (!isNearOutage && plan.faults.length === 0) report(`${host} ends at ${atMs / 1000}, and is there`, atMs)
      } else if (Math.abs(value - timeMs) > intervalMs + timeoutMs + clockStepMs)
        report(`${host} gave ${value}, and it was stored for ${timeMs}`, atMs)
    })

    judgeSingleScraper(host, workload, plan, report)
  }
}

/**
 * Checks that exactly one node scrapes a host after the recovery. One more handover is allowed, because a node that was
 * full or could not reach its targets takes them back late. The old owner then continues for some seconds, and ends
 * with one more scrape.
 */
function judgeSingleScraper(host: string, workload: Workload, { faults, healedMs }: HivePlan, report: Report): void {
  // A move to other NATS servers waits for nodes that are down, so it may end after the other faults
  const movingMs = faults.find(({ kind }) => kind === 'nodes move to other NATS servers')?.forMs ?? 0
  const recoveredMs = healedMs + movingMs + 2 * takeoverMs
  const scrapes = workload.scrapes.get(host)!.filter(({ atMs }) => atMs > recoveredMs)

  const duplicates = scrapes.filter(({ atMs, by }, i) => {
    const previous = scrapes[i - 1]
    return previous !== undefined && by !== previous.by && atMs - previous.atMs < intervalMs / 2
  })
  const isOneHandover = duplicates.every(({ atMs }) => atMs - duplicates[0]!.atMs < 1.5 * intervalMs)
  if (scrapes.length > 0 && isOneHandover) return

  const scrapers = [...new Set(scrapes.map(({ by }) => by))]
  report(`${host} is scraped by ${scrapers.join(' and ') || 'nobody'} after everything has healed`)
}

/**
 * The latest time at which a target that was last scraped at `fromMs` must be scraped again.
 * Each fault in between may leave the target without a node until another node takes it over.
 * While nodes cannot reach each other, they cannot know which node is down; and while all are down, nobody scrapes.
 */
function scrapeDeadlineMs(plan: HivePlan, fromMs: number): number {
  const faults = plan.faults.filter(({ kind }) => !pagingKinds.includes(kind))
  const undisturbedMs = fromMs + intervalMs + 1

  // A later deadline may take in further faults, so it is extended until it no longer grows
  let untilMs = fromMs
  let nextMs = undisturbedMs
  while (nextMs > untilMs) {
    untilMs = nextMs
    nextMs = undisturbedMs + takeoverMs * countDisturbances({ faults }, fromMs, untilMs + scrapeDurableMs)
    for (const { kind, atMs, forMs } of faults) {
      // One node reloads halfway through a rollout. As in Prometheus, a changed target then starts again at another
      // offset
      const halfwayMs = atMs + forMs / 2
      const isHalfwayInGap = halfwayMs > fromMs && halfwayMs <= untilMs
      if (kind === 'a configuration is rolled out' && isHalfwayInGap) nextMs += intervalMs

      const preventsTakeover = unreachableKinds.includes(kind) || !hasWorkingNode(plan, Math.max(atMs, fromMs))
      const recoveredMs = atMs + forMs + takeoverMs
      const overlapsGap = atMs < untilMs && recoveredMs > fromMs
      if (preventsTakeover && overlapsGap) nextMs = Math.max(nextMs, recoveredMs)
    }
  }
  return untilMs
}

/** Counts the beginnings and ends of faults that may cause a takeover between two times. */
function countDisturbances({ faults }: Pick<HivePlan, 'faults'>, fromMs: number, toMs: number): number {
  // The end of a fault counts too, because a node that restarts may drop its work once more
  const changesMs = faults.flatMap(({ atMs, forMs }) => [atMs, atMs + forMs])
  return changesMs.filter((changeMs) => changeMs < toMs && changeMs + takeoverMs > fromMs).length
}

function hitsNode({ kind, who, other }: Fault, name: string): boolean {
  return who === name || (pairKinds.includes(kind) && other === name)
}

/** Whether another node could do the work of a node that is down. */
function hasWorkingNode({ faults, nodes = nodeNames }: HivePlan, atMs: number): boolean {
  const stopsWork = ({ kind, atMs: fromMs, forMs }: Fault): boolean => {
    const beginsBeforeTakeover = fromMs < atMs + takeoverMs
    const isStillDown = downKinds.includes(kind) && fromMs + forMs > atMs
    // A drained node has left for good
    return beginsBeforeTakeover && (isStillDown || kind === 'a node is drained')
  }
  const stoppingFaults = faults.filter(stopsWork)
  return nodes.some((name) => !stoppingFaults.some((fault) => hitsNode(fault, name)))
}

/**
 * Whether a false resolution of an alert could not have been prevented. A separate Alertmanager resolves an alert that
 * is not sent again, and no node sends it while every node is either down, or isolated and unable to know that the
 * others are down.
 */
export function isExcused(
  { faults, nodes = nodeNames, isEmbedded = false }: HivePlan,
  { isFalseResolution, atMs: resolvedMs }: Violation,
): boolean {
  if (isEmbedded || isFalseResolution !== true) return false

  // Whether no node could send alerts at this time
  const isUnattended = (atMs: number): boolean => {
    const activeFaults = faults.filter(
      ({ kind, atMs: fromMs, forMs }) => fromMs <= atMs && (fromMs + forMs > atMs || kind === 'a node is drained'),
    )
    const hasFault = (name: string, kinds: readonly FaultKind[]): boolean =>
      activeFaults.some((fault) => kinds.includes(fault.kind) && hitsNode(fault, name))

    const running = nodes.filter((name) => !hasFault(name, downKinds))
    const working = running.filter((name) => !hasFault(name, ['a node is drained']))
    const lacksNats = (name: string): boolean =>
      activeFaults.some(({ kind }) => natsDownKinds.includes(kind)) || hasFault(name, natsCutOffKinds)
    const isAlone = (name: string): boolean =>
      hasFault(name, isolationKinds) || running.every((node) => node === name || hasFault(node, isolationKinds))
    return running.length < nodes.length && working.every((name) => lacksNats(name) && isAlone(name))
  }

  // Looks at each second between the last time that the alert may have been sent and its resolution
  const timesMs = Array.from({ length: (alertValidMs + evaluationMs) / 1000 }, (_, i) => resolvedMs! - i * 1000)
  const unattendedMs = timesMs.filter(isUnattended).length * 1000
  return unattendedMs >= takeoverMs
}

/**
 * Whether several faults that stop or partition nodes overlap, at least one of them a partition. A missing node may
 * then go unnoticed, or the node that takes over may lack a shard and evaluate too late.
 */
function hasCompoundPartition({ faults }: HivePlan, atMs: number): boolean {
  const activeFaults = faults.filter(({ atMs: fromMs, forMs }) => fromMs < atMs + takeoverMs && fromMs + forMs > atMs)
  const partitions = activeFaults.filter(({ kind }) => unreachableKinds.includes(kind)).length
  // Nodes that move to other NATS servers one by one cannot reach those that have not moved yet
  const absences = activeFaults.filter(
    ({ kind }) => downKinds.includes(kind) || kind === 'nodes move to other NATS servers',
  ).length
  return partitions > 0 && partitions + absences > 1
}

/**
 * Checks that each rule was evaluated for every slot. Excepted are slots at which no node was running or some rule
 * failed, and slots near a logged failure of the same rule: if a group moves while it waits for samples, the next node
 * may not learn of the waiting slots.
 */
function judgeRules(
  series: readonly SeriesColumns[],
  log: readonly string[],
  plan: HivePlan,
  { wallMs, endMs }: Span,
  report: Report,
): void {
  const failures = log.flatMap((line) => {
    const [, rule, seconds] = /Evaluating rule failed \{"name":"(.*?)","time":([\d.]+)/.exec(line) ?? []
    return rule === undefined ? [] : [{ rule, timeMs: Number(seconds) * 1000 }]
  })

  for (const name of ruleSeries) {
    const found = findSeries(series, name)
    const times = [...(found?.times ?? [])].filter((timeMs) => timeMs > wallMs + startupMs)
    const lastMs = times.at(-1) ?? 0
    if (lastMs < endMs - evaluationMs)
      report(`rule ${name} was evaluated last at ${(lastMs - wallMs) / 1000}`, lastMs - wallMs)

    const isFailedNear = (slotMs: number): boolean =>
      failures.some(({ rule, timeMs }) => {
        const marginMs = rule === name ? ruleWaitMsMax : 0
        return Math.abs(timeMs - wallMs - slotMs) < marginMs + evaluationMs / 2
      })
    const isRequired = (slotMs: number): boolean => {
      const hasNode = hasWorkingNode(plan, slotMs) && hasWorkingNode(plan, slotMs + ruleWaitMsMax)
      return hasNode && !hasCompoundPartition(plan, slotMs) && !isFailedNear(slotMs)
    }

    const missing: number[] = []
    for (let i = 1; i < times.length; i++) {
      const expectedMs = times[i - 1]! + evaluationMs - wallMs
      const foundMs = times[i]! - wallMs
      for (let slotMs = expectedMs; slotMs < foundMs; slotMs += evaluationMs)
        if (isRequired(slotMs)) missing.push(slotMs / 1000)
    }
    if (missing.length > 0) report(`rule ${name} lacks its slots at ${missing.join()}`, missing[0]! * 1000)
  }
}

/**
 * Checks that a rule does not go back to an earlier version. It may if a fault moves it to a node that has not reloaded
 * yet.
 */
function judgeVersions(series: readonly SeriesColumns[], { faults }: HivePlan, wallMs: number, report: Report): void {
  if (faults.some(({ kind }) => kind !== 'a configuration is rolled out' && !pagingKinds.includes(kind))) return

  const { times, values } = findSeries(series, versionSeries) ?? { times: [], values: [] }
  const reverted = values.findIndex((version, i) => i > 0 && version < values[i - 1]!)
  if (reverted > 0)
    report(`version ${values[reverted]} of a rule ran after version ${values[reverted - 1]}`, times[reverted]! - wallMs)

  // A single rollout must end with version 1
  const rollouts = faults.filter(({ kind }) => !pagingKinds.includes(kind)).length
  if (rollouts === 1 && values.at(-1) !== 1) report(`version ${values.at(-1)} of a rule runs after the rollout`)
}

/**
 * Checks that the pager is notified of each resolution, however delayed, at the latest when the Alertmanagers time the
 * alert out.
 */
async function judgeResolutions(
  world: HiveWorld,
  { calls }: Workload,
  { outages, endMs }: HivePlan,
  report: Report,
): Promise<void> {
  const unresolvedOutages = (): Outage[] =>
    outages.filter(({ host, toMs }) => toMs <= endMs && lastConfirmedStatus(calls, host) === 'firing')
  if (unresolvedOutages().length === 0) return

  await world.clock.advance(alertValidMs + 2 * evaluationMs)
  for (const { host, toMs } of unresolvedOutages())
    report(
      `${host} is back since ${toMs / 1000}, and the pager was not notified of it until ${world.clock.monotonicMs() / 1000}`,
    )
}

/** The status in the last notification about a host for which the Alertmanager got no error. */
function lastConfirmedStatus(calls: Workload['calls'], host: string): string {
  return calls.findLast(({ instance, isConfirmed }) => isConfirmed && instance === host)?.status ?? 'nothing'
}

/** Whether faults may delay the resolution of an outage that has ended at `toMs` until after the end of the run. */
function mayResolveAfterRun(plan: HivePlan, toMs: number): boolean {
  const { faults, endMs } = plan
  // If another node takes over the rule at that moment, Alertmanagers wait until the alert has expired
  const isNearTakeover = countDisturbances(plan, toMs - takeoverMs, toMs + takeoverMs) > 0
  if (isNearTakeover && toMs + alertValidMs + takeoverMs > endMs) return true

  // While samples cannot be read, alerts keep their state
  return faults.some(({ kind, atMs, forMs }) => {
    const mayHideSamples =
      laterKinds.includes(kind) || unreachableKinds.includes(kind) || kind === 'a stream has no leader'
    const recoveredMs = atMs + forMs + takeoverMs
    return mayHideSamples && recoveredMs > toMs && recoveredMs + 2 * evaluationMs + alertValidMs > endMs
  })
}

/**
 * Checks that the pager is notified of lasting alerts and of their resolution. Unless a fault prevents it, each
 * notification must also be prompt and come only once.
 */
function judgePages({ calls }: Workload, plan: HivePlan, report: Report): void {
  const { outages, faults, endMs } = plan
  for (const { host, fromMs, toMs } of outages) {
    const hostCalls = calls.filter(({ instance }) => instance === host)
    const lastStatus = lastConfirmedStatus(calls, host)
    const isStillDown = toMs > endMs
    if (isStillDown && lastStatus !== 'firing')
      report(`${host} is down since ${fromMs / 1000}, and the last notification was: ${lastStatus}`, fromMs)
    // The pager is notified of the end only if it has confirmed the beginning
    if (!isStillDown && lastStatus === 'firing' && !mayResolveAfterRun(plan, toMs))
      report(`${host} is back since ${toMs / 1000}, and the last notification was: ${lastStatus}`)

    const deadlineMs = fromMs + notificationDelayMsMax
    // Alerts work while NATS is down, so that fault is no excuse for a late notification
    const mayBeDelayed = faults.some(
      ({ kind, atMs, forMs }) => kind !== 'NATS is away' && atMs < deadlineMs && atMs + forMs + takeoverMs > fromMs,
    )
    const firstPageMs = hostCalls.find(({ status }) => status === 'firing')?.atMs ?? Infinity
    const hasMissedDeadline = toMs > deadlineMs && firstPageMs > deadlineMs
    if (hasMissedDeadline && !mayBeDelayed) {
      const outcome = firstPageMs < Infinity ? `notified at ${firstPageMs / 1000}` : 'not notified'
      report(`${host} is down since ${fromMs / 1000}, and the pager was ${outcome}`, fromMs)
    }

    // If there is no fault other than maintenance, each notification comes exactly once
    if (!faults.every(({ kind }) => maintenanceKinds.includes(kind))) continue
    const statuses = hostCalls.map(({ status }) => status).join()
    const wanted = isStillDown ? 'firing' : 'firing,resolved'
    if (statuses !== wanted)
      report(`the pager was notified of ${host}: ${statuses || 'nothing'}; it should have been ${wanted}`)
  }
}

/**
 * Checks that remote write has sent all stored samples. While two hives send the same series, the receiver rejects
 * those that come second, so only samples after `fromMs` count.
 */
function judgeReceiver(
  series: readonly SeriesColumns[],
  { times: receivedTimes, mixed: refusedRequests }: Receiver,
  { wallMs, fromMs }: Readonly<{ wallMs: number; fromMs: number }>,
  report: Report,
): void {
  let isLacking = false
  for (const { labels, times, histograms } of series) {
    // Native histograms are not sent by default
    if (histograms !== null) continue
    const received = receivedTimes.get(labels.join())
    const missing = [...times].filter((timeMs) => timeMs > fromMs && received?.has(timeMs) !== true)
    if (missing.length === 0) continue
    isLacking = true
    report(
      `the receiver lacks ${missing.length} of ${times.length} samples of ${labels.join()}, the first of ${(missing[0]! - wallMs) / 1000}`,
      missing[0]! - wallMs,
    )
  }

  // A refused request is no violation by itself, because its samples may have been sent again later
  if (isLacking) for (const request of refusedRequests) report(`the receiver refused: ${request}`)
}

/** Checks that all replicas of a shard are equal, including those that queries do not read. */
async function judgeReplicas(
  world: HiveWorld,
  nodes: readonly HiveNode[],
  endMs: number,
  report: Report,
): Promise<void> {
  for (const [shard, { ready }] of nodes[0]!.membership.table.rows.entries()) {
    let firstReplica: readonly SeriesColumns[] | null = null
    for (const { name, membership, storage } of nodes) {
      if (!ready.includes(membership.number)) continue
      const responses = await world.run(
        storage.workers.requestAbout([shard], operations.samples, { ...allSamples, startMs: 0, endMs }),
      )
      const replica = responses.flat()
      firstReplica ??= replica
      const difference = findDifference(firstReplica, replica, world.secondHiveSamples)
      if (difference !== null) report(`the copy of shard ${shard} on ${name} differs: ${difference}`)
    }
  }
}
