// What operators and accidents do to a simulated hive that runs its own NATS servers. Each event begins in a settled
// hive, and resolves when the operator has nothing more to do. It throws if the hive does not let the operator finish.
//
// A generation is the set of nodes that run a NATS server. NATS moves when the hive changes to a new generation, and
// `isRetiring` is true while the old one is about to be replaced. The pager is the webhook that receives notifications.
import { runsNats } from '../../../protocols/bus/nats-generation.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { Rng } from '../../core/base/rng.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { HiveNode } from '../hive-world.ts'
import type { Workload } from '../workload.ts'
import type { ManagedWorld } from './managed-world.ts'

export type Scene = Readonly<{
  hive: ManagedWorld
  workload: Workload
  rng: Rng
  /** Resolves when the pager has been notified of the outage that began with this event, or when that is overdue. */
  paged: Promise<unknown>
}>

/** `membersMin` is the number of members that a hive must have for this event. */
type HiveEvent = Readonly<{ membersMin: number; run: (scene: Scene) => Promise<void> }>

/** The longest time for which a crashed machine stays down. */
export const downMsMax = 20_000
const commandAttemptsMax = 20
const commandRetryMs = 5_000

export const events = {
  join: { membersMin: 1, run: join },
  drain: { membersMin: 2, run: drain },
  'machines die': { membersMin: 2, run: loseMachines },
  'a server dies during a move': { membersMin: 4, run: loseMachineDuringMove },
  'a live node is given up': { membersMin: 2, run: giveUpLiveNode },
  'a copy starts beside its original': { membersMin: 1, run: startCopy },
  'a clone replaces a frozen node': { membersMin: 2, run: cloneFrozenNode },
  'power cut': { membersMin: 1, run: (scene) => crash(scene, scene.hive.world.nodes) },
} as const satisfies Record<string, HiveEvent>

export type EventName = keyof typeof events

export const pick = <T>(rng: Rng, items: readonly T[]): T => items[rng.below(items.length)]!

/** Resolves to false if the condition is not met in time. */
export async function waitFor(clock: Clock, limitMs: number, condition: () => boolean): Promise<boolean> {
  const endMs = clock.monotonicMs() + limitMs
  while (!condition() && clock.monotonicMs() < endMs) await clock.sleep(250)
  return condition()
}

/** Crashes one node or all of them while NATS moves to other nodes, or soon after the event if NATS does not move. */
export async function interrupt(scene: Scene): Promise<void> {
  const { hive, rng } = scene
  await untilMoving(scene)

  const { nodes } = hive.world
  if (nodes.length > 0) await crash(scene, rng.chance(0.25) ? nodes : [pick(rng, nodes)])
}

/** Waits for a random moment of the next move of NATS. */
async function untilMoving({ hive, rng }: Scene): Promise<void> {
  const { world } = hive
  const before = hive.generationsOf(hive.members[0]!).current.id
  const isMoving = (node: HiveNode): boolean => {
    const { isRetiring, current } = hive.generationsOf(node)
    return isRetiring || current.id !== before
  }

  await waitFor(world.clock, 45_000, () => world.nodes.some(isMoving))
  await world.clock.sleep(rng.below(8_000))
}

async function crash({ hive: { world }, rng }: Scene, nodes: readonly HiveNode[]): Promise<void> {
  const crashOne = async ({ name }: HiveNode): Promise<void> => {
    world.addToLog(`---- ${name} crashes`)
    world.crash(name)
    await world.clock.sleep(rng.below(downMsMax))
    // The machine may have been destroyed meanwhile
    if (world.names.includes(name)) world.startNode(name)
  }
  await Promise.all(nodes.map(crashOne))
}

async function join({ hive, rng }: Scene): Promise<void> {
  const name = hive.addNode(pick(rng, hive.members))
  hive.world.addToLog(`---- ${name} joins`)
}

async function drain(scene: Scene, node = pick(scene.rng, scene.hive.members)): Promise<void> {
  await command(scene, `drain ${node.name}`, [], ({ membership }) => membership.drain(node.membership.number))
}

/** One or two machines die. Sometimes the operator only acts after a page, which must therefore work without NATS. */
async function loseMachines(scene: Scene): Promise<void> {
  const { hive, rng } = scene
  const dead = [pick(rng, hive.members)]
  const others = hive.members.filter((node) => node !== dead[0])
  if (others.length > 1 && rng.chance(0.6)) dead.push(pick(rng, others))

  for (const node of dead) destroy(scene, node)
  if (rng.chance(0.5)) await scene.paged
  await drainDead(scene, dead)
}

/** A node that runs a NATS server is drained, and another node dies before or just after NATS has moved. */
async function loseMachineDuringMove(scene: Scene): Promise<void> {
  const { hive, rng } = scene
  const withServers = hive.members.filter(({ name }) => hive.servers.hosts.includes(name))
  const drained = pick(rng, withServers)
  const staying = hive.members.filter((node) => node !== drained)
  const dead = pick(rng, staying)

  await drain(scene, drained)
  await untilMoving(scene)
  destroy(scene, dead)
  await drainDead(scene, [dead])

  // The old NATS servers may have stored the drain just before they stopped. The new servers then still wait for the
  // dead machine, and the status tells the operator to run the command again
  await hive.world.clock.sleep(30_000)
  // `isApart` means that NATS does not work for the node
  const waitsForDead = (node: HiveNode): boolean =>
    node.membership.isApart && runsNats(hive.generationsOf(node).current, dead.membership.number)
  if (hive.members.some(waitsForDead)) await drainDead(scene, [dead])
}

/** The operator mistakes a partition for a death. The node must hand over its samples when it returns. */
async function giveUpLiveNode(scene: Scene): Promise<void> {
  const { hive, rng } = scene
  const node = pick(rng, hive.members)

  hive.setIsolated(node.name, true)
  await drainDead(scene, [node])
  // Neither side can now know that it lacks the other's samples, so the readers' checks do not require them
  scene.workload.isSplit = true
  await hive.world.clock.sleep(rng.below(40_000))

  hive.world.addToLog(`---- ${node.name} is reconnected`)
  hive.setIsolated(node.name, false)
}

/** A node that starts on a copy of a running node's disk must be refused, with an error that names the original. */
async function startCopy({ hive, rng }: Scene): Promise<void> {
  const node = pick(rng, hive.members)
  const outcome = await hive.tryCopyOf(node).then(() => 'it has started', messageOf)
  if (!outcome.includes(`at ${node.name}:`)) throw new Error(`a copy of ${node.name} misses its original: ${outcome}`)
}

async function cloneFrozenNode({ hive, rng }: Scene): Promise<void> {
  const { world } = hive
  const { name } = pick(rng, hive.members)
  const machines = world.names.length

  world.addToLog(`---- ${name} freezes, and its clone starts`)
  const thaw = world.cloneNode(name)
  await world.clock.sleep(20_000 + rng.below(20_000))

  world.addToLog(`---- ${name} thaws`)
  thaw()
  const hasOneEnded = await waitFor(world.clock, 120_000, () => world.names.length === machines)
  if (!hasOneEnded) throw new Error(`${name} and its clone both keep running`)
}

/**
 * Takes a machine away for good. Samples that were still spooled, waiting on its disk for NATS, are lost with it, and
 * no longer count as acknowledged. `readableMs` is Infinity if no replica is known to have applied a sample, and
 * `ackedMs` if it is not acknowledged.
 */
function destroy({ hive, workload }: Scene, { name }: HiveNode): void {
  const { world } = hive
  const mayHaveSpooled = world.node(name)?.member.recordsSpooled !== 0
  world.addToLog(`---- ${name} dies for good`)
  world.destroy(name)
  if (!mayHaveSpooled) return

  hive.hasLostSpool = true
  for (const sample of [...workload.written.values()].flat())
    if (sample.ackedBy === name && sample.readableMs === Infinity) sample.ackedMs = Infinity
}

function drainDead(scene: Scene, dead: readonly HiveNode[]): Promise<void> {
  const names = dead.map(({ name }) => name)
  const numbers = dead.map(({ membership }) => membership.number)
  return command(scene, `drain --dead ${names.join(' ')}`, names, (node) =>
    scene.hive.generationsOf(node).drainDead(numbers),
  )
}

/** Runs a command on any reachable member, and repeats it if it is refused or that member crashes. */
async function command(
  { hive, rng }: Scene,
  text: string,
  unreachable: readonly string[],
  run: (node: HiveNode) => Promise<void>,
): Promise<void> {
  const { world } = hive
  const succeedsOn = async (node: HiveNode): Promise<boolean> => {
    let outcome: string | null = null
    void run(node).then(
      () => (outcome = 'done'),
      (thrown: unknown) => (outcome = messageOf(thrown)),
    )
    await waitFor(world.clock, 120_000, () => outcome !== null || world.node(node.name) !== node)
    world.addToLog(`---- ${text}, on ${node.name}: ${outcome ?? 'no response'}`)
    return outcome === 'done'
  }

  for (let attempt = 0; attempt < commandAttemptsMax; attempt++) {
    const reachable = hive.members.filter(({ name }) => !unreachable.includes(name))
    if (reachable.length > 0 && (await succeedsOn(pick(rng, reachable)))) return
    await world.clock.sleep(commandRetryMs)
  }
  throw new Error(`${text} keeps failing`)
}
