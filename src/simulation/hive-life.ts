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
import { clients, moreClients, Workload, type Broken } from './workload.ts'

export type HiveLife = Readonly<{
  /** The violations of guarantees. */
  broken: readonly Broken[]
  /** Log of all events, one line each. */
  events: readonly string[]
  /** Number of samples that clients know to be acknowledged. */
  written: number
  reads: number
  /** Number of results checked by the bulk client, which writes many series; 0 if the plan has no such client. */
  bulkReads: number
}>

const convertEveryMs = 7_000

/** Minimizes a failing plan: removes each fault without which the run still has a violation. */
export async function shrink(plan: HivePlan, mistake?: Mistake): Promise<HivePlan> {
  let small = plan
  for (let i = 0; i < small.faults.length;) {
    const smaller = { ...small, faults: small.faults.toSpliced(i, 1) }
    if ((await liveHive(smaller, mistake)).broken.length > 0) small = smaller
    else i++
  }
  return small
}

/** Runs a plan. The same plan gives the same run. Never rejects: a run that cannot continue counts as a violation. */
export async function liveHive(given: HivePlan, mistake?: Mistake): Promise<HiveLife> {
  // Expands each fault of a whole machine into those of its node, NATS server and Alertmanager
  const plan = withFaultsOfPrograms(given)
  // The offset keeps these random numbers apart from those that drew the plan
  const rng = seededRng(plan.seed + 0x5eed)
  const world = new HiveWorld(rng.fork(), { ...plan, ...(mistake !== undefined && { mistake }) })
  // Gives the networks their normal short delays
  calm(world)
  for (const fault of plan.faults)
    world.log.push(`${(fault.atMs / 1000).toFixed(3).padStart(9)} planned: ${printFault(fault)}`)

  // `work` says whether the hive only takes writes, also scrapes and evaluates rules, or also sends alerts
  const { nodes = nodeNames, work = 'alerts', expectations } = plan
  // In scripts and in runs with long absences of nodes, queries cover the whole run instead of its last seconds
  const readsAll = plan.snapshotEveryMs !== undefined || expectations !== undefined
  const workload = new Workload(
    world,
    rng.fork(),
    plan.outages,
    readsAll ? plan.endMs : undefined,
    work === 'writes' ? moreClients : clients,
  )
  const bulk = plan.sizes === undefined ? null : new BulkClient(world, rng.fork(), plan.sizes)
  if (plan.sizes !== undefined) world.addToLog(`planned: sizes ${JSON.stringify(plan.sizes)}`)

  const receiver = plan.isSending === true ? new Receiver(() => world.clock.nowMs()) : null
  // The receiver of remote write fails during the outages of the first scraped host
  if (receiver !== null)
    world.network.serve('receiver', async ({ body, from }) => ({
      status: workload.isDown(hosts[0], world.clock.monotonicMs()) ? 503 : await receiver.take(body!, from),
    }))

  const broken: Broken[] = []
  try {
    nodes.forEach((name, i) => world.clock.after(i * 1_500, () => world.startNode(name)))
    if (work === 'alerts' && plan.isEmbedded !== true)
      alertmanagers.forEach((host, i) => world.clock.after(i * 100, () => world.startAlertmanager(host)))

    scheduleFaults(world, plan.faults)
    if (plan.storage?.denseAfterMs !== undefined) scheduleConversions(world, plan.endMs)
    // Queries the affected node more often when such a fault begins and ends
    for (const { kind, who, atMs, forMs } of plan.faults)
      if (kind.includes('cut off') || (expectations !== undefined && absenceKinds.includes(kind)))
        workload.watch(who, atMs, atMs + forMs)

    // These collect problems while the clock advances
    const unmet = scheduleExpectations(world, workload, expectations ?? [])
    const brokenByOwners = work === 'writes' ? [] : watchOwners(world, plan)
    const brokenBySurvivors = watchSurvivors(world, workload, given)
    const brokenByTargets = work === 'writes' ? [] : watchUnevenTargets(world, given)
    const brokenByRemovals = watchReplicaRemovals(world)

    await world.clock.advance(plan.healedMs)
    world.addToLog('---- everything has healed')
    await world.clock.advance(plan.endMs - plan.healedMs)
    workload.stop()
    bulk?.stop()

    appendAll(broken, brokenByOwners)
    appendAll(broken, brokenBySurvivors)
    appendAll(broken, brokenByTargets)
    appendAll(broken, brokenByRemovals)
    for (const [{ statement, atMs }, problem] of unmet)
      broken.push({ promise: `${statement}, at ${atMs / 1000}: ${problem}`, atMs })
    appendAll(broken, [
      ...workload.broken.filter((one) => !isExcused(plan, one)),
      ...(await judge(world, workload, plan, receiver, bulk)),
    ])
    await bulk?.checkAfterRestarts()
  } catch (thrown) {
    broken.push({
      promise: `the simulation cannot go on: ${thrown instanceof Error ? thrown.stack : messageOf(thrown)}`,
      atMs: world.clock.monotonicMs(),
    })
  }

  appendAll(broken, bulk?.broken ?? [])
  world.end()
  const written = [...workload.written.values()].flat().filter(({ ackedMs }) => ackedMs < Infinity).length
  return { broken, events: world.log, written, reads: workload.reads, bulkReads: bulk?.checked ?? 0 }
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
