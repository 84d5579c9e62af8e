// The faults in a simulated hive. The list is drawn from a seed before the run, so that the run can be repeated without
// some of them.
import type { Rng } from '../core/base/rng.ts'
import { alertmanagers } from './configuration.ts'
import type { HiveWorld } from './hive-world.ts'
import { replaceNodes, rollOut } from './maintenance.ts'

export type Fault = Readonly<{
  kind: FaultKind
  atMs: number
  forMs: number
  /** The machine with the fault, if the fault concerns one. */
  who: string
  /** A second machine, for faults between two. */
  other: string
  /** The shard whose stream has the fault. Some kinds use it to choose a NATS server. */
  shard: number
  /** Severity, from 0 to 1. */
  degree: number
}>

export const nodeNames = ['a', 'b', 'c'] as const
/** The node that may join during a run. */
export const joiner = 'd'
const electionMsMax = 15_000
const ampleDiskBytes = 2 ** 40
/** A clock is set by up to this much, forwards or backwards. */
export const clockStepMsMax = 3_000
/** Stands for the stream of the hive's table, in place of a shard's number. */
const tableStream = null
const splitAttemptsMax = 10

/** Begins a fault, and returns a function that ends it. */
type Begin = (world: HiveWorld, fault: Fault) => () => void

/** The end of a fault that ends by itself, or that is never undone. */
const nothingToEnd = (): void => {}

const restart: Begin = (world, { who }) => {
  world.crash(who)
  return () =>
    (alertmanagers as readonly string[]).includes(who) ? world.startAlertmanager(who) : world.startNode(who)
}

function setCutFromNodes(world: HiveWorld, who: string, isCut: boolean): void {
  for (const name of world.names) {
    world.network.setPartitioned(who, name, isCut)
    world.network.setPartitioned(name, who, isCut)
  }
}

/**
 * Moves the nodes to other NATS servers as the manual describes: one after the other, each when the previous one is
 * ready. Repeats a restart that did not shut down cleanly.
 */
async function moveNodes(world: HiveWorld, pauseMs: number): Promise<void> {
  const { nats, clock } = world
  for (;;) {
    const name = world.names.find((node) => !nats.hasMoved(node))
    if (name === undefined) return

    if (world.node(name) !== null) await world.restartNode(name, () => nats.move(name))
    const pauseEndMs = clock.monotonicMs() + pauseMs
    while (world.node(name) === null || clock.monotonicMs() < pauseEndMs) await clock.sleep(1_000)
  }
}

/** Orders a split of the shards. Like an operator, it repeats an order that cannot be carried out now. */
async function orderSplit(world: HiveWorld, shards: number): Promise<void> {
  const tryOrder = (): Promise<boolean> => {
    const [node] = world.nodes
    if (node === undefined) return Promise.resolve(false)
    return node.membership.reshard(shards).then(
      () => true,
      () => false,
    )
  }

  for (let attempt = 0; attempt < splitAttemptsMax; attempt++) {
    const isAccepted = await Promise.race([tryOrder(), world.clock.sleep(2_000)])
    if (isAccepted) return
    await world.clock.sleep(1_000)
  }
}

/** A fault that delays a machine's syncs (`syncMs`) or its messages (`distanceMs`). */
const slowDown =
  (delay: 'syncMs' | 'distanceMs', msOf: (degree: number) => number): Begin =>
  (world, { who, degree }) => {
    const apply = (ms: number): void => {
      const machine = world.machine(who)
      if (machine !== null) machine[delay] = ms
    }
    apply(msOf(degree))
    return () => apply(0)
  }

/** Does nothing itself: machine-faults.ts adds the faults of the machine's programs to the plan. */
const machineFault: Begin = () => nothingToEnd

/**
 * How each kind of fault begins. `world.network` connects the nodes, and `world.wire` the Alertmanagers. In their
 * `faults`, single numbers are probabilities, and pairs are the shortest and longest delay.
 */
const kinds = {
  'a machine dies': machineFault,
  'a machine is cut off': machineFault,
  'node crashes': restart,
  'node stands still': (world, { who }) => {
    const machine = world.machine(who)
    machine?.pause()
    return () => machine?.resume()
  },
  'clock of a node is set': (world, { who, degree }) => {
    const apply = (byMs: number): void => {
      const machine = world.machine(who)
      if (machine !== null) machine.skewMs += byMs
    }
    const byMs = Math.round((degree - 0.5) * (2 * clockStepMsMax))
    apply(byMs)
    return () => apply(-byMs)
  },
  'node is cut off from NATS': (world, { who }) => {
    world.nats.setCutOff(who, true)
    return () => world.nats.setCutOff(who, false)
  },
  'node does not reach another': (world, { who, other }) => {
    world.network.setPartitioned(who, other, true)
    return () => world.network.setPartitioned(who, other, false)
  },
  'node is cut off from everyone': (world, { who }) => {
    world.nats.setCutOff(who, true)
    setCutFromNodes(world, who, true)
    return () => {
      world.nats.setCutOff(who, false)
      setCutFromNodes(world, who, false)
    }
  },
  'node is cut off together with its NATS server': (world, { who, shard, degree }) => {
    world.nats.setServerCutOff(who, true)
    setCutFromNodes(world, who, true)
    return () => {
      // When the server returns, the streams elect their leaders again. One stream has its leader at once, and each
      // further one takes longer
      const { shards } = world
      for (let rank = 1; rank < shards; rank++) {
        const electingShard = (shard + 1 + rank) % shards
        const electionMs = (degree * electionMsMax * rank) / (shards - 1)
        world.nats.loseLeader(electingShard, electionMs)
      }
      world.nats.setServerCutOff(who, false)
      setCutFromNodes(world, who, false)
    }
  },
  'NATS is away': (world) => {
    world.nats.setDown(true)
    return () => world.nats.setDown(false)
  },
  'NATS loses its storage': (world) => {
    world.nats.setDown(true)
    world.nats.loseAll()
    return () => world.nats.setDown(false)
  },
  'nodes move to other NATS servers': (world, { forMs }) => {
    void moveNodes(world, forMs / world.names.length)
    return nothingToEnd
  },
  'a stream has no leader': (world, { shard, forMs }) => {
    world.nats.loseLeader(shard, forMs)
    return nothingToEnd
  },
  'the table has no leader': (world, { forMs }) => {
    world.nats.loseLeader(tableStream, forMs)
    return nothingToEnd
  },
  'a stream is full': (world, { shard }) => {
    const limitBytes = (bytesMax: number): void => world.nats.limit(shard, bytesMax)
    limitBytes(0)
    return () => limitBytes(Infinity)
  },
  'NATS loses questions and answers': ({ nats }, { degree }) => {
    Object.assign(nats.faults, { lostReply: degree * 0.3, lostRequest: degree * 0.3, delayMs: [1, 10 + degree * 500] })
    return () => Object.assign(nats.faults, calmNats)
  },
  'messages are lost, late and doubled': ({ nats }, { degree }) => {
    Object.assign(nats.busFaults, {
      lost: degree * 0.3,
      duplicated: 0.2,
      lostReply: degree * 0.2,
      delayMs: [1, 10 + degree * 800],
    })
    return () => Object.assign(nats.busFaults, calmBus)
  },
  'requests fail and are slow': ({ network }, { degree }) => {
    Object.assign(network.faults, {
      refused: degree * 0.3,
      resetBeforeHandler: 0.1,
      lostAnswer: degree * 0.3,
      latencyMs: [1, 10 + degree * 500],
    })
    return () => Object.assign(network.faults, calmNetwork)
  },
  'disk is full': (world, { who }) => {
    world.disk(who)?.setFree(0)
    return () => world.disk(who)?.setFree(ampleDiskBytes)
  },
  'disk is slow': slowDown('syncMs', (degree) => 20 + degree * 1_000),
  'syncs of a node take seconds': slowDown('syncMs', (degree) => 3_000 + degree * 2_000),
  'node is far away': slowDown('distanceMs', (degree) => 300 + degree * 200),
  'a NATS server is slow': ({ nats: { servers } }, { shard, degree }) => {
    const server = shard % servers.syncMs.length
    servers.syncMs[server] = 300 + degree * 4_000
    return () => {
      servers.syncMs[server] = 0
    }
  },
  'service discovery does not answer a node': (world, { who }) => {
    world.unregistered.add(who)
    return () => void world.unregistered.delete(who)
  },
  'a node joins': (world) => {
    // If the nodes are moving to other NATS servers, a new machine starts with those. `moveNodes` moves an existing one
    const isNewMachine = world.machine(joiner) === null
    if (isNewMachine && world.nodes.some(({ name }) => world.nats.hasMoved(name))) world.nats.move(joiner)
    world.startNode(joiner)
    return nothingToEnd
  },
  'a node is cloned': (world, { who }) => world.cloneNode(who),
  'a second hive is founded': (world) => {
    // The new node finds empty NATS servers that no member reaches, and so founds a hive of its own
    const members = world.names
    for (const name of members) world.nats.setCutOff(name, true)
    world.nats.loseAll()
    world.startNode(joiner)
    return () => members.forEach((name) => world.nats.setCutOff(name, false))
  },
  'a node is drained': (world, { who }) => {
    const drainedNumber = world.node(who)?.membership.number
    const [orderingNode] = world.nodes
    // An order that cannot be carried out now is refused
    if (drainedNumber !== undefined) orderingNode?.membership.drain(drainedNumber).catch(() => {})
    return nothingToEnd
  },
  'shards split': (world, { degree }) => {
    const factor = degree < 0.8 ? 2 : 4
    void orderSplit(world, world.shards * factor)
    return nothingToEnd
  },
  'more nodes crash than there are copies': (world, { who, other }) => {
    const both = [who, other]
    for (const name of both) world.crash(name)
    return () => both.forEach((name) => world.startNode(name))
  },
  'two nodes are cut off from NATS and the others': (world, { who, other }) => {
    const pair = [who, other]
    const setCut = (isCut: boolean): void => {
      for (const name of pair) {
        world.nats.setCutOff(name, isCut)
        for (const outsider of world.names.filter((node) => !pair.includes(node))) {
          world.network.setPartitioned(name, outsider, isCut)
          world.network.setPartitioned(outsider, name, isCut)
        }
      }
    }
    setCut(true)
    return () => setCut(false)
  },
  'an Alertmanager crashes': restart,
  'Alertmanagers do not hear each other': (world, { who, other, degree }) => {
    const setCut = (isCut: boolean): void => {
      world.wire.setPartitioned(who, other, isCut)
      // With a higher degree, only one direction is cut
      if (degree < 0.7) world.wire.setPartitioned(other, who, isCut)
    }
    setCut(true)
    return () => setCut(false)
  },
  'the pager fails': (world, { degree }) => {
    world.pagerFailureRate = 0.3 + degree * 0.7
    return () => {
      world.pagerFailureRate = 0
    }
  },
  'a configuration is rolled out': rollOut,
  'nodes are replaced': replaceNodes,
} as const satisfies Record<string, Begin>
export type FaultKind = keyof typeof kinds

const calmNats = { lostReply: 0, lostRequest: 0, delayMs: [1, 5] as const }
const calmBus = { lost: 0, duplicated: 0, lostReply: 0, delayMs: [1, 5] as const }
const calmNetwork = { refused: 0, resetBeforeHandler: 0, lostAnswer: 0, latencyMs: [1, 5] as const }

/** Sets NATS and the networks to their normal state: short delays and no losses. */
export function calm(world: HiveWorld): void {
  Object.assign(world.nats.faults, calmNats)
  Object.assign(world.nats.busFaults, calmBus)
  Object.assign(world.network.faults, calmNetwork)
  world.wire.faults.delayMs = [0.2, 3]
}

/**
 * Kinds that were added to the simulator after the basic ones. They are drawn with other random numbers, so that older
 * seeds still plan the same faults as before, and possibly one of these in addition.
 */
export const laterKinds: readonly FaultKind[] = [
  'more nodes crash than there are copies',
  'two nodes are cut off from NATS and the others',
  'NATS loses its storage',
  'nodes move to other NATS servers',
  'node is cut off together with its NATS server',
]
/** Maintenance operations, which must not disturb users at all. They are drawn separately. */
export const maintenanceKinds: readonly FaultKind[] = [
  'a configuration is rolled out',
  'nodes are replaced',
  'shards split',
]
/** Kinds that make the other nodes replace a node's replicas, if they last for a minute. */
export const absenceKinds: readonly FaultKind[] = [
  'node crashes',
  'node stands still',
  'node is cut off from everyone',
  'node is cut off together with its NATS server',
  'more nodes crash than there are copies',
]
/** Kinds that force a process to exit, because its clone or an older hive takes over. They are drawn separately. */
export const fencingKinds: readonly FaultKind[] = ['a node is cloned', 'a second hive is founded']
/**
 * Kinds in which a part is alive, but so slow that the hive should stop relying on it. They are drawn separately, too.
 */
export const slowKinds: readonly FaultKind[] = [
  'node is far away',
  'syncs of a node take seconds',
  'a NATS server is slow',
]
/** Kinds that hit a node together with its NATS server and Alertmanager. They have seeds of their own. */
export const machineKinds: readonly FaultKind[] = ['a machine dies', 'a machine is cut off']
const separatelyDrawnKinds = [...laterKinds, ...fencingKinds, ...maintenanceKinds, ...slowKinds, ...machineKinds]
/** The kinds that `drawFaults` chooses from by default. */
const basicKinds = (Object.keys(kinds) as FaultKind[]).filter((kind) => !separatelyDrawnKinds.includes(kind))
export const alertmanagerKinds: readonly FaultKind[] = [
  'an Alertmanager crashes',
  'Alertmanagers do not hear each other',
]

const faultMsMin = 500
const shortFaultMsMax = 15_000
/** Faults begin in this first part of their period, so that each has time to last. */
const beginningFraction = 0.9

/**
 * Draws random faults that begin and end between `fromMs` and `untilMs`. A fault is short or, by chance, lasts up to
 * `longMs`.
 */
export function drawFaults(
  rng: Rng,
  count: number,
  fromMs: number,
  untilMs: number,
  shards: number,
  candidateKinds: readonly FaultKind[] = basicKinds,
  longMs = 60_000,
): Fault[] {
  const longChance = candidateKinds === basicKinds ? 0.2 : 0.7
  const faults = Array.from({ length: count }, (): Fault => {
    const kind = candidateKinds[rng.below(candidateKinds.length)]!
    const machines: readonly string[] = alertmanagerKinds.includes(kind) ? alertmanagers : nodeNames
    const machineIndex = rng.below(machines.length)
    const atMs = Math.round(fromMs + rng.next() * (untilMs - fromMs) * beginningFraction)
    const forMsMax = Math.min(untilMs - atMs, rng.chance(longChance) ? longMs : shortFaultMsMax)
    return {
      kind,
      atMs,
      forMs: Math.max(faultMsMin, Math.round(rng.next() * forMsMax)),
      who: machines[machineIndex]!,
      // Any machine other than `who`
      other: machines[(machineIndex + 1 + rng.below(machines.length - 1)) % machines.length]!,
      shard: rng.below(shards),
      degree: rng.next(),
    }
  })
  return faults.sort((a, b) => a.atMs - b.atMs)
}

/**
 * Schedules faults. Two faults of the same kind at the same place are merged, because the first to end would end both.
 */
export function scheduleFaults(world: HiveWorld, faults: readonly Fault[]): void {
  const activeByPlace = new Map<string, { count: number; end: () => void }>()
  for (const fault of faults) {
    const { kind, atMs, forMs, who } = fault
    const concernsOther = kind === 'more nodes crash than there are copies' || kind === 'node does not reach another'
    const place = `${kind} ${who} ${concernsOther ? fault.other : fault.shard}`

    world.clock.after(atMs, () => {
      world.addToLog(`---- ${printFault(fault)}`)
      const overlapping = activeByPlace.getOrInsertComputed(place, () => ({ count: 0, end: nothingToEnd }))
      overlapping.count++
      if (overlapping.count === 1) overlapping.end = kinds[kind](world, fault)

      world.clock.after(forMs, () => {
        overlapping.count--
        if (overlapping.count > 0) return
        world.addToLog(`---- over: ${kind} ${who}`)
        overlapping.end()
      })
    })
  }
}

export function printFault({ kind, forMs, who, other, shard, degree }: Fault): string {
  return `${kind}: ${who}, ${other}, shard ${shard}, degree ${degree.toFixed(2)}, for ${(forMs / 1000).toFixed(1)} s`
}
