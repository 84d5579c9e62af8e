// Checks the guarantees of a simulated hive once all faults have ended. It looks only from outside: at the responses of
// the nodes, at the records of hosts, clients and the pager (workload.ts), and at the files on the disks.
// Times in plans count from the start of the simulation, and samples have wall time. `wallMs` converts between the two.
//
// Hosts are the scrape targets, and the pager is the webhook that receives notifications. A slot is the scheduled time
// of a scrape or of a rule's evaluation. A fault hits the machine `who`, and sometimes `other`, from `atMs` for
// `forMs`.
import { operations, type SeriesColumns } from '../storage/shards/shared/operations.ts'
import { messageOf } from '../core/base/errors.ts'
import { printHistogram } from '../core/model/histogram-text.ts'
import { labelValue } from '../core/model/labels.ts'
import { isStale } from '../core/model/staleness.ts'
import type { BulkClient } from './bulk-client.ts'
import { evaluationMs, hosts, intervalMs, ruleSeries, timeoutMs, versionSeries } from './configuration.ts'
import { laterKinds, maintenanceKinds, nodeNames, type FaultKind } from './faults.ts'
import type { HiveNode, HiveWorld } from './hive-world.ts'
import type { HivePlan } from './plan.ts'
import type { Receiver } from './receiver.ts'
import type { Broken, Outage, Workload } from './workload.ts'

/** Samples younger than this are not checked, because they may not have reached all replicas yet. */
const settledMs = 10_000
/** Time until all targets have been scraped and all rules have results. */
const startMs = 15_000
/** Other nodes take over the work of an unresponsive node after five seconds, and then wait for the next slot. */
const takeoverMs = 12_000

/**
 * Time until a notification: a scrape finds the failure, two evaluations see it, the group waits,
 * and the second Alertmanager waits for the first.
 */
const notifiedMs = 45_000
/** An Alertmanager keeps an alert this long if it is not sent again: four times the resend delay. */
const validMs = 40_000

/** Faults during which a node does no work. */
const downKinds: readonly FaultKind[] = [
  'node crashes',
  'node stands still',
  'more nodes crash than there are copies',
  'a node is cloned',
]
/** Faults during which a running node cannot reach another node or NATS. */
const apartKinds: readonly FaultKind[] = [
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
const partitionKinds: readonly FaultKind[] = [
  'node is cut off from NATS',
  'node is cut off from everyone',
  'two nodes are cut off from NATS and the others',
  // a NATS server that is cut off from the others cannot store anything
  'node is cut off together with its NATS server',
]
/** Faults that cut a node off from all other nodes. */
const aloneKinds: readonly FaultKind[] = [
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
const waitingMs = 20_000

/** Time until the result of a scrape is durable. */
const scrapeDurableMs = 4_000
/** Faults that do not affect scrapes. */
const pagingKinds: readonly FaultKind[] = [
  'an Alertmanager crashes',
  'Alertmanagers do not hear each other',
  'the pager fails',
]

const everything = { matchers: [{ name: '__name__', kind: '=~' as const, value: '.+' }], samplesMax: 1e9 }
type Report = (promise: string, atMs?: number) => void

/**
 * Returns the violations, each described in `promise`.
 * @param receiver the receiver of remote write, if the run has one.
 * @param bulk the client that writes thousands of series, if the run has one.
 */
export async function judge(
  world: HiveWorld,
  workload: Workload,
  plan: HivePlan,
  receiver: Receiver | null = null,
  bulk: BulkClient | null = null,
): Promise<Broken[]> {
  const problems: Broken[] = []
  const report: Report = (promise, atMs) => void problems.push({ promise, atMs: atMs ?? null })
  for (const line of world.log)
    if (/BUG|Actor failed/.test(line)) report(`a node reports a bug: ${line.trim()}`, Number.parseFloat(line) * 1000)
  for (const name of world.names)
    if (!world.nodes.some((node) => node.name === name)) report(`node ${name} does not serve`)
  const { nodes } = world
  if (nodes.length === 0) return problems
  judgeTable(nodes, report)
  for (const { name, member } of nodes)
    if (member.recordsSpooled > 0) report(`${member.recordsSpooled} records still wait on the disk of ${name}`)
  const endMs = world.clock.nowMs() - settledMs
  const responses: string[] = []
  let series: readonly SeriesColumns[] = []
  for (const node of nodes) {
    try {
      series = (
        await world.run(node.storage.holders.requestAll(operations.samples, { ...everything, startMs: 0, endMs }))
      ).flat()
      responses.push(printed(series))
    } catch (thrown) {
      report(`${node.name} does not answer: ${messageOf(thrown)}`)
    }
  }
  responses.forEach((response, i) => {
    if (response !== responses[0])
      report(`${nodes[i]!.name} answers otherwise than ${nodes[0]!.name}: ${firstDifference(responses[0]!, response)}`)
  })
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
  await judgeLateEnds(world, workload, plan, report)
  return problems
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
  const { rows, copies: replicas, nodes: known } = tables[0]!
  if (rows.length < (tables[0]!.split?.to ?? 0)) report(`the hive has ${rows.length} of ${tables[0]!.split!.to} shards`)
  const members = known.filter(({ state }) => state === 'member').length
  for (const [shard, { ready, learning }] of rows.entries()) {
    if (ready.length !== Math.min(replicas, members) || learning.length > 0)
      report(
        `shard ${shard} has copies on ${ready.join() || 'no node'}, and is being copied to ${learning.join() || 'none'}`,
      )
  }
}

const nameOf = ({ labels }: SeriesColumns): string => labelValue(labels, '__name__')

function judgeSeries(series: readonly SeriesColumns[], report: Report): void {
  const seen = new Set<string>()
  for (const { labels, times } of series) {
    const key = labels.join()
    if (seen.has(key)) report(`${key} is there twice`)
    seen.add(key)
    const back = times.findIndex((timeMs, i) => i > 0 && timeMs <= times[i - 1]!)
    if (back > 0) report(`${key} has ${times[back]} behind ${times[back - 1]}`)
  }
}

/** Checks that each acknowledged sample (`ackedMs < Infinity`) is stored, and nothing that no client wrote. */
function judgeClients(series: readonly SeriesColumns[], workload: Workload, endMs: number, report: Report): void {
  for (const [client, written] of workload.written) {
    const found = series.find((one) => nameOf(one) === 'written' && labelValue(one.labels, 'client') === client)
    const stored = new Map(Array.from(found?.times ?? [], (timeMs, i) => [timeMs, found!.values[i]!]))
    const samples = written.filter(({ timeMs }) => timeMs <= endMs)
    const lost = samples.filter(({ timeMs, ackedMs }) => ackedMs < Infinity && !stored.has(timeMs))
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
  const clockStepMs = plan.faults.some(({ kind }) => kind === 'clock of a node is set') ? 3_000 : 0
  // A move to other NATS servers waits for nodes that are down, so it may end after the other faults
  const movingMs = plan.faults.find(({ kind }) => kind === 'nodes move to other NATS servers')?.forMs ?? 0
  for (const host of hosts) {
    const ofHost = (name: string): SeriesColumns | undefined =>
      series.find((one) => nameOf(one) === name && labelValue(one.labels, 'instance') === `${host}:80`)
    const up = ofHost('up')
    if (up === undefined) {
      report(`${host} was never scraped`)
      continue
    }
    const times = [wallMs + startMs, ...[...up.times].filter((timeMs) => timeMs > wallMs + startMs), endMs]
    for (let i = 1; i < times.length; i++) {
      const fromMs = times[i - 1]! - wallMs
      const toMs = times[i]! - wallMs
      if (toMs > scrapedUntilMs(plan, fromMs) + clockStepMs)
        report(
          `${host} was not scraped between ${(times[i - 1]! - wallMs) / 1000} and ${(times[i]! - wallMs) / 1000}`,
          times[i - 1]! - wallMs,
        )
    }
    // The value of `mark` is the time at which the host served the scrape
    const marks = ofHost('mark')
    marks?.values.forEach((value, i) => {
      const atMs = marks.times[i]!
      const isDown =
        workload.isDown(host, atMs - wallMs - intervalMs) || workload.isDown(host, atMs - wallMs + intervalMs)
      if (isStale(value)) {
        if (!isDown && plan.faults.length === 0)
          report(`${host} ends at ${(atMs - wallMs) / 1000}, and is there`, atMs - wallMs)
      } else if (Math.abs(value - atMs) > intervalMs + timeoutMs + clockStepMs)
        report(`${host} gave ${value}, and it was stored for ${atMs}`, atMs - wallMs)
    })
    // After recovery, exactly one node must scrape each host. One more handover is allowed, because a node that was
    // full or could not reach its targets takes them back late. The old owner then continues for some seconds, and ends
    // with one more scrape
    const late = workload.scrapes.get(host)!.filter(({ atMs }) => atMs > plan.healedMs + movingMs + 2 * takeoverMs)
    const twice = late.filter(
      ({ atMs, by }, i) => i > 0 && by !== late[i - 1]!.by && atMs - late[i - 1]!.atMs < intervalMs / 2,
    )
    const isOneHandover = twice.every(({ atMs }) => atMs - twice[0]!.atMs < 1.5 * intervalMs)
    if (late.length === 0 || !isOneHandover)
      report(
        `${host} is scraped by ${[...new Set(late.map(({ by }) => by))].join(' and ') || 'nobody'} after everything has healed`,
      )
  }
}

/**
 * The latest time at which a target that was last scraped at `fromMs` must be scraped again.
 * Each fault in between may leave the target without a node until another node takes it over.
 * While nodes cannot reach each other, they cannot know which node is down; and while all are down, nobody scrapes.
 */
function scrapedUntilMs(plan: HivePlan, fromMs: number): number {
  const faults = plan.faults.filter(({ kind }) => !pagingKinds.includes(kind))
  let untilMs = fromMs
  for (let nextMs = fromMs + intervalMs + 1; nextMs > untilMs;) {
    untilMs = nextMs
    nextMs = fromMs + intervalMs + 1 + takeoverMs * disturbances({ faults }, fromMs, untilMs + scrapeDurableMs)
    for (const { kind, atMs, forMs } of faults) {
      // One node reloads halfway through a rollout. As in Prometheus, a changed target then starts again at another
      // offset
      const halfwayMs = atMs + forMs / 2
      if (kind === 'a configuration is rolled out' && halfwayMs > fromMs && halfwayMs <= untilMs) nextMs += intervalMs
      const isUnseen = apartKinds.includes(kind) || !isSomebodyThere(plan, Math.max(atMs, fromMs))
      if (isUnseen && atMs < untilMs && atMs + forMs + takeoverMs > fromMs)
        nextMs = Math.max(nextMs, atMs + forMs + takeoverMs)
    }
  }
  return untilMs
}

/** Counts the beginnings and ends of faults that may cause a takeover between two times. */
function disturbances({ faults }: Pick<HivePlan, 'faults'>, fromMs: number, toMs: number): number {
  // The end of a fault counts too, because a node that restarts may drop its work once more
  return faults.reduce(
    (sum, { atMs, forMs }) =>
      sum +
      Number(atMs < toMs && atMs + takeoverMs > fromMs) +
      Number(atMs + forMs < toMs && atMs + forMs + takeoverMs > fromMs),
    0,
  )
}

/** Whether another node could do the work of a node that is down. */
function isSomebodyThere({ faults, nodes = nodeNames }: HivePlan, atMs: number): boolean {
  return nodes.some(
    (name) =>
      !faults.some(
        ({ kind, who, other, atMs: fromMs, forMs }) =>
          (who === name || (pairKinds.includes(kind) && other === name)) &&
          fromMs < atMs + takeoverMs &&
          // A drained node has left for good
          ((downKinds.includes(kind) && fromMs + forMs > atMs) || kind === 'a node is drained'),
      ),
  )
}

/**
 * Whether a false resolution of an alert could not have been prevented. A separate Alertmanager resolves an alert that
 * is not sent again, and no node sends it while every node is either down, or isolated and unable to know that the
 * others are down.
 */
export function isExcused(
  { faults, nodes = nodeNames, isEmbedded = false }: HivePlan,
  { isFalseEnd, atMs: endMs }: Broken,
): boolean {
  const isUnattended = (atMs: number): boolean => {
    const now = faults.filter(
      ({ kind, atMs: fromMs, forMs }) => fromMs <= atMs && (fromMs + forMs > atMs || kind === 'a node is drained'),
    )
    const has = (name: string, kinds: readonly FaultKind[]): boolean =>
      now.some(
        ({ kind, who, other }) =>
          kinds.includes(kind) && (who === name || (pairKinds.includes(kind) && other === name)),
      )
    const running = nodes.filter((name) => !has(name, downKinds))
    const working = running.filter((name) => !has(name, ['a node is drained']))
    const lacksNats = (name: string): boolean =>
      now.some(({ kind }) => natsDownKinds.includes(kind)) || has(name, partitionKinds)
    const isAlone = (name: string): boolean =>
      has(name, aloneKinds) || running.every((one) => one === name || has(one, aloneKinds))
    return running.length < nodes.length && working.every((name) => lacksNats(name) && isAlone(name))
  }
  const seconds = Array.from({ length: (validMs + evaluationMs) / 1000 }, (_, i) => endMs! - i * 1000)
  return !isEmbedded && isFalseEnd === true && seconds.filter(isUnattended).length * 1000 >= takeoverMs
}

/**
 * Whether several faults that stop or partition nodes overlap, at least one of them a partition. A missing node may
 * then go unnoticed, or the node that takes over may lack a shard and evaluate too late.
 */
function isTornApart({ faults }: HivePlan, atMs: number): boolean {
  const now = faults.filter(({ atMs: fromMs, forMs }) => fromMs < atMs + takeoverMs && fromMs + forMs > atMs)
  const apart = now.filter(({ kind }) => apartKinds.includes(kind)).length
  // Nodes that move to other NATS servers one by one cannot reach those that have not moved yet
  const down = now.filter(({ kind }) => downKinds.includes(kind) || kind === 'nodes move to other NATS servers').length
  return apart > 0 && apart + down > 1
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
    const found = series.find((one) => nameOf(one) === name)
    const times = [...(found?.times ?? [])].filter((timeMs) => timeMs > wallMs + startMs)
    const last = times.at(-1) ?? 0
    if (last < endMs - evaluationMs)
      report(`rule ${name} was evaluated last at ${(last - wallMs) / 1000}`, last - wallMs)
    const isFailedNear = (slotMs: number): boolean =>
      failures.some(
        ({ rule, timeMs }) => Math.abs(timeMs - wallMs - slotMs) < (rule === name ? waitingMs : 0) + evaluationMs / 2,
      )
    const missing: number[] = []
    for (let i = 1; i < times.length; i++)
      for (let slotMs = times[i - 1]! + evaluationMs - wallMs; slotMs < times[i]! - wallMs; slotMs += evaluationMs) {
        if (
          isSomebodyThere(plan, slotMs) &&
          isSomebodyThere(plan, slotMs + waitingMs) &&
          !isTornApart(plan, slotMs) &&
          !isFailedNear(slotMs)
        )
          missing.push(slotMs / 1000)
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
  const { times, values } = series.find((one) => nameOf(one) === versionSeries) ?? { times: [], values: [] }
  const back = values.findIndex((version, i) => i > 0 && version < values[i - 1]!)
  if (back > 0) report(`version ${values[back]} of a rule ran after version ${values[back - 1]}`, times[back]! - wallMs)
  const rollouts = faults.filter(({ kind }) => !pagingKinds.includes(kind)).length
  if (rollouts === 1 && values.at(-1) !== 1) report(`version ${values.at(-1)} of a rule runs after the rollout`)
}

/**
 * Checks that the pager is notified of each resolution, however delayed, at the latest when the Alertmanagers time the
 * alert out.
 */
async function judgeLateEnds(
  world: HiveWorld,
  { calls }: Workload,
  { outages, endMs }: HivePlan,
  report: Report,
): Promise<void> {
  // `isSure` leaves out the calls for which the Alertmanager got an error
  const untold = (): Outage[] =>
    outages.filter(
      ({ host, toMs }) =>
        toMs <= endMs && calls.findLast(({ instance, isSure }) => isSure && instance === host)?.status === 'firing',
    )
  if (untold().length === 0) return
  await world.clock.advance(validMs + 2 * evaluationMs)
  for (const { host, toMs } of untold())
    report(
      `${host} is back since ${toMs / 1000}, and the pager was not notified of it until ${world.clock.monotonicMs() / 1000}`,
    )
}

/**
 * Checks that the pager is notified of lasting alerts and of their resolution. Unless a fault prevents it, each
 * notification must also be prompt and come only once.
 */
function judgePages({ calls }: Workload, plan: HivePlan, report: Report): void {
  const { outages, faults, endMs } = plan
  for (const { host, fromMs, toMs } of outages) {
    const own = calls.filter(({ instance }) => instance === host)
    const last = own.filter(({ isSure }) => isSure).at(-1)?.status ?? 'nothing'
    if (toMs > endMs && last !== 'firing')
      report(`${host} is down since ${fromMs / 1000}, and the last notification was: ${last}`, fromMs)
    // If another node takes over the rule at this moment, Alertmanagers wait until the last report has expired
    const isLate =
      (toMs + validMs + takeoverMs > endMs && disturbances(plan, toMs - takeoverMs, toMs + takeoverMs) > 0) ||
      // While samples cannot be read, alerts keep their state
      faults.some(
        ({ kind, atMs, forMs }) =>
          (laterKinds.includes(kind) || apartKinds.includes(kind) || kind === 'a stream has no leader') &&
          atMs + forMs + takeoverMs > toMs &&
          atMs + forMs + takeoverMs + 2 * evaluationMs + validMs > endMs,
      )
    // The pager is notified of the end only if it has confirmed the beginning
    if (toMs <= endMs && !isLate && last === 'firing')
      report(`${host} is back since ${toMs / 1000}, and the last notification was: ${last}`)
    // Alerts work while NATS is down, so that fault is no excuse for a late notification
    const inTheWay = faults.filter(
      ({ kind, atMs, forMs }) =>
        kind !== 'NATS is away' && atMs < fromMs + notifiedMs && atMs + forMs + takeoverMs > fromMs,
    )
    const firstMs = own.find(({ status }) => status === 'firing')?.atMs ?? Infinity
    if (inTheWay.length === 0 && toMs > fromMs + notifiedMs && firstMs > fromMs + notifiedMs)
      report(
        `${host} is down since ${fromMs / 1000}, and the pager was ${firstMs < Infinity ? `notified at ${firstMs / 1000}` : 'not notified'}`,
        fromMs,
      )
    if (!faults.every(({ kind }) => maintenanceKinds.includes(kind))) continue
    const statuses = own.map(({ status }) => status).join()
    const wanted = toMs > endMs ? 'firing' : 'firing,resolved'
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
  { times: taken, mixed }: Receiver,
  { wallMs, fromMs }: Readonly<{ wallMs: number; fromMs: number }>,
  report: Report,
): void {
  let isLacking = false
  for (const { labels, times, histograms } of series) {
    // Native histograms are not sent by default
    if (histograms !== null) continue
    const known = taken.get(labels.join())
    const missing = [...times].filter((timeMs) => timeMs > fromMs && known?.has(timeMs) !== true)
    if (missing.length === 0) continue
    isLacking = true
    report(
      `the receiver lacks ${missing.length} of ${times.length} samples of ${labels.join()}, the first of ${(missing[0]! - wallMs) / 1000}`,
      missing[0]! - wallMs,
    )
  }
  // If a request was refused, its parts may have been sent later
  if (isLacking) for (const request of mixed) report(`the receiver refused: ${request}`)
}

/** Checks that all replicas of a shard are equal, including those that queries do not read. */
async function judgeReplicas(
  world: HiveWorld,
  nodes: readonly HiveNode[],
  endMs: number,
  report: Report,
): Promise<void> {
  for (const [shard, { ready }] of nodes[0]!.membership.table.rows.entries()) {
    const held: string[] = []
    for (const { name, membership, storage } of nodes) {
      if (!ready.includes(membership.number)) continue
      const responses = await world.run(
        storage.workers.requestAbout([shard], operations.samples, { ...everything, startMs: 0, endMs }),
      )
      held.push(printed(responses.flat()))
      if (held.at(-1) !== held[0])
        report(`the copy of shard ${shard} on ${name} differs: ${firstDifference(held[0]!, held.at(-1)!)}`)
    }
  }
}

function printed(series: readonly SeriesColumns[]): string {
  return series
    .map(
      (one) =>
        `${one.labels.join()} ${Array.from(one.times, (timeMs, i) => `${timeMs}=${printedValue(one, i)}`).join()}`,
    )
    .sort()
    .join('\n')
}

function printedValue({ values, histograms }: SeriesColumns, i: number): string {
  const histogram = histograms?.[i] ?? null
  return isStale(values[i]!) ? 'stale' : histogram === null ? String(values[i]) : printHistogram(histogram)
}

function firstDifference(one: string, other: string): string {
  const lines = other.split('\n')
  const at = one.split('\n').findIndex((line, i) => line !== lines[i])
  const a = one.split('\n')[at] ?? ''
  const b = lines[at] ?? ''
  const from = Math.max(0, a.split('').findIndex((letter, i) => letter !== b[i]) - 20)
  return `${a.split(' ')[0]}: …${a.slice(from, from + 80)} and …${b.slice(from, from + 80)}`
}
