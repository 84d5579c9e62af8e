// Runs one simulation of a hive by a plan (plan.ts). Faults happen, then all of them end, and the guarantees to users
// are checked from outside, for example that no acknowledged sample is lost. A mistake is a bug that is planted on
// purpose, to show that the checks find it.
//
//   0 s ─ nodes and Alertmanagers start ─ 15 s ─ faults ─ 65 s ─ healed, hosts are scraped, clients write and read ─ 105 s: judged
import { appendAll } from '../core/base/append-all.ts'
import { messageOf } from '../core/base/errors.ts'
import { seededRng } from '../core/base/rng.ts'
import { BulkClient } from './bulk-client.ts'
import { alertmanagers, hosts } from './configuration.ts'
import { scheduleExpectations } from './expectations.ts'
import { absenceKinds, calm, nodeNames, printFault, scheduleFaults } from './faults.ts'
import { HiveWorld } from './hive-world.ts'
import { withFaultsOfPrograms } from './machine-faults.ts'
import type { Mistake } from './mistakes.ts'
import { watchOwners } from './owners.ts'
import type { HivePlan } from './plan.ts'
import { isExcused, judge } from './guarantees.ts'
import { Receiver } from './receiver.ts'
import { watchReplicaRemovals } from './replica-removals.ts'
import { watchSurvivors } from './survivors.ts'
import { watchUnevenTargets } from './uneven-targets.ts'
import { clients, isAcked, moreClients, Workload, type Violation } from './workload.ts'

export type HiveLife = Readonly<{
  /** The violations of guarantees. */
  violations: readonly Violation[]
  /** Log of all events, one line each. */
  events: readonly string[]
  /** Number of samples that clients know to be acknowledged. */
  written: number
  /** Number of queries that got a result. */
  reads: number
  /** Number of results checked by the bulk client, which writes many series; 0 if the plan has no such client. */
  bulkReads: number
}>

const convertEveryMs = 7_000
/** Added to a plan's seed, so that the run's random numbers differ from those that drew the plan. */
const runSeedOffset = 0x5eed
const nodeStartGapMs = 1_500
const alertmanagerStartGapMs = 100

/** Minimizes a failing plan: removes each fault without which the run still has a violation. */
export async function shrink(plan: HivePlan, mistake?: Mistake): Promise<HivePlan> {
  let shrunk = plan
  let index = 0
  while (index < shrunk.faults.length) {
    const smaller = { ...shrunk, faults: shrunk.faults.toSpliced(index, 1) }
    const { violations } = await liveHive(smaller, mistake)
    if (violations.length > 0) shrunk = smaller
    else index++
  }
  return shrunk
}

/** Runs a plan. The same plan gives the same run. Never rejects: a run that cannot continue counts as a violation. */
export async function liveHive(originalPlan: HivePlan, mistake?: Mistake): Promise<HiveLife> {
  // Expands each fault of a whole machine into those of its node, NATS server and Alertmanager
  const plan = withFaultsOfPrograms(originalPlan)
  const rng = seededRng(plan.seed + runSeedOffset)
  const world = new HiveWorld(rng.fork(), { ...plan, ...(mistake !== undefined && { mistake }) })
  // Gives the networks their normal short delays
  calm(world)
  for (const fault of plan.faults)
    world.log.push(`${(fault.atMs / 1000).toFixed(3).padStart(9)} planned: ${printFault(fault)}`)

  // `work` says whether the hive only takes writes, also scrapes and evaluates rules, or also sends alerts
  const { nodes = nodeNames, work = 'alerts', expectations } = plan
  const isScript = expectations !== undefined
  const hasLongAbsences = plan.snapshotEveryMs !== undefined
  // In such runs, queries cover the whole run instead of the default of its last seconds
  const readWindowMs = isScript || hasLongAbsences ? plan.endMs : undefined
  const writers = work === 'writes' ? moreClients : clients
  const workload = new Workload(world, rng.fork(), plan.outages, readWindowMs, writers)
  const bulk = plan.sizes === undefined ? null : new BulkClient(world, rng.fork(), plan.sizes)
  if (plan.sizes !== undefined) world.addToLog(`planned: sizes ${JSON.stringify(plan.sizes)}`)

  const receiver = plan.isSending === true ? new Receiver(() => world.clock.nowMs()) : null
  // The receiver of remote write fails during the outages of the first scraped host
  if (receiver !== null)
    world.network.serve('receiver', async ({ body, from }) => ({
      status: workload.isDown(hosts[0], world.clock.monotonicMs()) ? 503 : await receiver.take(body!, from),
    }))

  const violations: Violation[] = []
  try {
    nodes.forEach((name, i) => world.clock.after(i * nodeStartGapMs, () => world.startNode(name)))
    if (work === 'alerts' && plan.isEmbedded !== true)
      alertmanagers.forEach((host, i) =>
        world.clock.after(i * alertmanagerStartGapMs, () => world.startAlertmanager(host)),
      )

    scheduleFaults(world, plan.faults)
    if (plan.storage?.denseAfterMs !== undefined) scheduleConversions(world, plan.endMs)
    // A node that is cut off or, in a script, absent is queried more often when its fault begins and ends
    for (const { kind, who, atMs, forMs } of plan.faults)
      if (kind.includes('cut off') || (isScript && absenceKinds.includes(kind))) workload.watch(who, atMs, atMs + forMs)

    // These collect problems while the clock advances
    const unmetExpectations = scheduleExpectations(world, workload, expectations ?? [])
    const ownerViolations = work === 'writes' ? [] : watchOwners(world, plan)
    const survivorViolations = watchSurvivors(world, workload, originalPlan)
    const targetViolations = work === 'writes' ? [] : watchUnevenTargets(world, originalPlan)
    const removalViolations = watchReplicaRemovals(world)

    await world.clock.advance(plan.healedMs)
    world.addToLog('---- everything has healed')
    await world.clock.advance(plan.endMs - plan.healedMs)
    workload.stop()
    bulk?.stop()

    appendAll(violations, ownerViolations)
    appendAll(violations, survivorViolations)
    appendAll(violations, targetViolations)
    appendAll(violations, removalViolations)
    for (const [{ statement, atMs }, problem] of unmetExpectations)
      violations.push({ description: `${statement}, at ${atMs / 1000}: ${problem}`, atMs })
    const seenByWorkload = workload.violations.filter((violation) => !isExcused(plan, violation))
    const foundAtEnd = await judge(world, workload, plan, receiver, bulk)
    appendAll(violations, [...seenByWorkload, ...foundAtEnd])
    await bulk?.checkAfterRestarts()
  } catch (thrown) {
    violations.push({
      description: `the simulation cannot go on: ${thrown instanceof Error ? thrown.stack : messageOf(thrown)}`,
      atMs: world.clock.monotonicMs(),
    })
  }

  appendAll(violations, bulk?.violations ?? [])
  world.end()
  const written = [...workload.written.values()].flat().filter(isAcked).length
  return { violations, events: world.log, written, reads: workload.reads, bulkReads: bulk?.checked ?? 0 }
}

/**
 * Makes the nodes convert old blocks to the dense format, which is smaller, every few seconds. By themselves they look
 * for such blocks only once a minute, which a short run would hardly ever see.
 */
function scheduleConversions(world: HiveWorld, endMs: number): void {
  const maintainAll = (): void => {
    for (const { name, storage } of world.nodes)
      storage
        .maintain()
        .catch((thrown: unknown) => world.addToLog(`${name} cannot maintain its storage: ${messageOf(thrown)}`))
  }
  for (let atMs = convertEveryMs; atMs < endMs; atMs += convertEveryMs) world.clock.after(atMs, maintainAll)
}
