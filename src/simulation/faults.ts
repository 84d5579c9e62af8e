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

/** Begins a fault, and returns a function that ends it. */
type Begin = (world: HiveWorld, fault: Fault) => () => void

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
    const name = world.names.find((one) => !nats.hasMoved(one))
    if (name === undefined) return
    if (world.node(name) !== null) await world.restartNode(name, () => nats.move(name))
    for (const endMs = clock.monotonicMs() + pauseMs; world.node(name) === null || clock.monotonicMs() < endMs;)
      await clock.sleep(1_000)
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
const ofMachine: Begin = () => () => {}

/** How each kind of fault begins. `world.network` connects the nodes, and `world.wire` the Alertmanagers. */
const kinds = {
  'a machine dies': ofMachine,
  'a machine is cut off': ofMachine,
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
    const byMs = Math.round((degree - 0.5) * 6_000)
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
      for (let n = 1; n < shards; n++)
        world.nats.loseLeader((shard + 1 + n) % shards, (degree * electionMsMax * n) / (shards - 1))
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
    return () => {}
  },
  'a stream has no leader': (world, { shard, forMs }) => {
    world.nats.loseLeader(shard, forMs)
    return () => {}
  },
  'the table has no leader': (world, { forMs }) => {
    // Null stands for the stream of the table
    world.nats.loseLeader(null, forMs)
    return () => {}
  },
  'a stream is full': (world, { shard }) => {
    world.nats.limit(shard, 0)
    return () => world.nats.limit(shard, Infinity)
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
    return () => world.disk(who)?.setFree(2 ** 40)
  },
  'disk is slow': slowDown('syncMs', (degree) => 20 + degree * 1_000),
  'syncs of a node take seconds': slowDown('syncMs', (degree) => 3_000 + degree * 2_000),
  'node is far away': slowDown('distanceMs', (degree) => 300 + degree * 200),
  'a NATS server is slow': ({ nats: { servers } }, { shard, degree }) => {
    const server = shard % servers.syncMs.length
    servers.syncMs[server] = 300 + degree * 4_000
    return () => void (servers.syncMs[server] = 0)
  },
  'service discovery does not answer a node': (world, { who }) => {
    world.unregistered.add(who)
    return () => void world.unregistered.delete(who)
  },
  'a node joins': (world) => {
    // If the nodes are moving to other servers, a new node uses these, and an existing one moves too
    if (world.machine(joiner) === null && world.nodes.some(({ name }) => world.nats.hasMoved(name)))
      world.nats.move(joiner)
    world.startNode(joiner)
    return () => {}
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
    const order = (verb: 'drain' | 'restore'): void => {
      const number = world.node(who)?.membership.number
      const [asked] = world.nodes
      // An order that cannot be carried out now is refused
      if (number !== undefined) asked?.membership[verb](number).catch(() => {})
    }
    order('drain')
    return () => {}
  },
  'shards split': (world, { degree }) => {
    const order = async (): Promise<void> => {
      // An operator repeats an order that cannot be carried out now
      const shards = world.shards * (degree < 0.8 ? 2 : 4)
      const give = (): Promise<boolean> =>
        world.nodes[0]?.membership.reshard(shards).then(
          () => true,
          () => false,
        ) ?? Promise.resolve(false)
      for (let tries = 0; tries < 10 && !(await Promise.race([give(), world.clock.sleep(2_000)])); tries++)
        await world.clock.sleep(1_000)
    }
    void order()
    return () => {}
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
        for (const far of world.names.filter((one) => !pair.includes(one))) {
          world.network.setPartitioned(name, far, isCut)
          world.network.setPartitioned(far, name, isCut)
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
    world.pagerFails = 0.3 + degree * 0.7
    return () => void (world.pagerFails = 0)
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
 * Kinds that were added later. They are drawn separately, so that older seeds still plan the same faults as before,
 * and possibly one of these in addition.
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
/** The kinds that `drawFaults` chooses from by default. */
const basicKinds = (Object.keys(kinds) as FaultKind[]).filter(
  (kind) => ![...laterKinds, ...fencingKinds, ...maintenanceKinds, ...slowKinds, ...machineKinds].includes(kind),
)
export const aboutAlertmanagers: readonly FaultKind[] = [
  'an Alertmanager crashes',
  'Alertmanagers do not hear each other',
]

/**
 * Draws random faults that begin and end between `fromMs` and `untilMs`. A fault lasts up to 15 s or, by chance, up to
 * `longMs`. That chance is higher if `among` is given.
 */
export function drawFaults(
  rng: Rng,
  count: number,
  fromMs: number,
  untilMs: number,
  shards: number,
  among: readonly FaultKind[] = basicKinds,
  longMs = 60_000,
): Fault[] {
  const faults = Array.from({ length: count }, (): Fault => {
    const kind = among[rng.below(among.length)]!
    const machines: readonly string[] = aboutAlertmanagers.includes(kind) ? alertmanagers : nodeNames
    const at = rng.below(machines.length)
    const atMs = Math.round(fromMs + rng.next() * (untilMs - fromMs) * 0.9)
    const mostMs = Math.min(untilMs - atMs, rng.chance(among === basicKinds ? 0.2 : 0.7) ? longMs : 15_000)
    return {
      kind,
      atMs,
      forMs: Math.max(500, Math.round(rng.next() * mostMs)),
      who: machines[at]!,
      // Any machine other than `who`
      other: machines[(at + 1 + rng.below(machines.length - 1)) % machines.length]!,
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
  const open = new Map<string, { count: number; end: () => void }>()
  for (const fault of faults) {
    const { kind, atMs, forMs, who } = fault
    const concernsOther = kind === 'more nodes crash than there are copies' || kind === 'node does not reach another'
    const place = `${kind} ${who} ${concernsOther ? fault.other : fault.shard}`

    world.clock.after(atMs, () => {
      world.addToLog(`---- ${printFault(fault)}`)
      const known = open.get(place) ?? { count: 0, end: () => {} }
      open.set(place, known)
      if (known.count++ === 0) known.end = kinds[kind](world, fault)
      world.clock.after(forMs, () => {
        if (--known.count > 0) return
        world.addToLog(`---- over: ${kind} ${who}`)
        known.end()
      })
    })
  }
}

export function printFault({ kind, forMs, who, other, shard, degree }: Fault): string {
  return `${kind}: ${who}, ${other}, shard ${shard}, degree ${degree.toFixed(2)}, for ${(forMs / 1000).toFixed(1)} s`
}
