// The events of the paging simulation: what each does to a site, and which allowances it earns.
import { seededRng } from '../../../src/core/base/rng.ts'
import type { Edits, Span } from './rules.ts'
import type { Site } from './site.ts'

export type PagingEvent = Span & {
  kind: keyof typeof eventKinds
  /** Selects the node that the event concerns, or the size of a step of the clock. */
  pick: number
  /** Whether the hive may still be recovering from the loss of a node. */
  isSecond: boolean
}

/**
 * What a span of time excuses:
 * - `down`: no server runs, so nothing is observed and the time must not count towards `for`.
 * - `gap`: samples may be missing or unreadable.
 * - `move`: a scrape or evaluation may be skipped, because work gets another node or other slots.
 * - `mute`: notifications may wait.
 * - `abrupt`: a notification that was just sent may not be on record, and is then sent again.
 * - `forgotten`: the only server has lost all that it learned in this time.
 * - `crippled`: too few nodes run to do the work, and the heartbeat has to show that.
 * - `skipped`: the wall clock skips ten minutes, which a separate Alertmanager takes for time without a sender.
 */
export type Allowance = Span & {
  kind: 'down' | 'gap' | 'move' | 'mute' | 'abrupt' | 'forgotten' | 'crippled' | 'skipped'
}

export type Stage = { site: Site; edit: (what: keyof Edits) => void; slowPagerMs: number }
type Shape = { isHive: boolean; isSeparate: boolean; intervalMs: number }
type EventKind = {
  /** Least and greatest duration in seconds. */
  seconds: [number, number]
  /** Time that is inserted in its middle, in which no host changes. */
  insertedMs?: number
  /** `machines`: a hive whose two or three machines each have all shards, and also run NATS. */
  only?: 'hive' | 'lone' | 'machines'
  /** Such an event could leave a node without some shards. */
  changesMembers?: boolean
  /** Whether it may also happen during another event. */
  overlaps?: boolean
  /** Begins the event, and returns a function that ends it. */
  begin: (stage: Stage, node: string, event: PagingEvent) => (() => void) | void
  allowances: (event: PagingEvent, shape: Shape) => Allowance[]
}

/** The default of --rules.alert.resend-delay. An alert is valid for four of them. */
export const resendDelayMs = 60_000
/** Until service discovery has passed on the targets. */
const discoveryMs = 5_000
/** Nodes start 1.5 s apart, and there are at most four. */
const staggerMs = 4_500
/** A node counts as dead after five seconds. Then its work is assigned, and its shards get new leaders. */
const takeoverMs = 8_000
/** NATS elects new leaders within this time. Without NATS, nodes need less to notice that, and to poll each other. */
const electionMs = 9_000
/** The default of --cluster.peer-timeout. It is also how long a node that starts waits for the state of the others. */
const peerTimeoutMs = 15_000
/** The longest pause between two attempts to notify, which is also the least time after which a flush is given up. */
export const retryMs = 10_000
/**
 * The longer step exceeds the lookback of queries. The shorter one, if it goes back, always lands among earlier
 * samples.
 */
const stepsMs = [600_000, 100_000]
/** The age of the copy when its server is stopped. */
const copyAgeMs = 60_000
const powerCutMs = 30_000

const span = (kind: Allowance['kind'], fromMs: number, toMs = fromMs): Allowance => ({ kind, fromMs, toMs })

export function downtime({ fromMs, toMs }: Span, { isHive }: Pick<Shape, 'isHive'>): Allowance[] {
  const startedMs = toMs + discoveryMs + (isHive ? staggerMs + takeoverMs : 0)
  return [
    span('down', fromMs, toMs),
    span('gap', fromMs, startedMs),
    span('mute', fromMs, isHive ? toMs + staggerMs + peerTimeoutMs : toMs),
  ]
}

/**
 * One node of a hive is away. If another is still catching up, some shards may have no replica until this one returns.
 */
function absence({ fromMs, toMs, isSecond }: PagingEvent): Allowance[] {
  const backMs = toMs + discoveryMs + takeoverMs
  if (isSecond) return [span('gap', fromMs, backMs), span('mute', fromMs, toMs + peerTimeoutMs)]
  return [
    span('gap', fromMs, fromMs + takeoverMs),
    span('mute', fromMs, fromMs + peerTimeoutMs),
    span('move', toMs, backMs),
  ]
}

const killed = (event: PagingEvent, shape: Shape) => [...downtime(event, shape), span('abrupt', event.fromMs)]
const lost = (event: PagingEvent) => [...absence(event), span('abrupt', event.fromMs)]

/**
 * Only the takeover is excused, however long the machines stay dead. A survivor that is still recovering may have no
 * in-sync replica.
 */
function survival(event: PagingEvent): Allowance[] {
  const { fromMs, toMs, isSecond } = event
  return [
    ...lost(event),
    isSecond ? span('crippled', fromMs, toMs) : span('gap', fromMs, fromMs + electionMs + takeoverMs),
  ]
}

/** Kills nodes with their Alertmanagers and NATS servers. NATS runs on the first of two machines, or on all three. */
function killMachines(site: Site, names: string[]) {
  const { nats, shards } = site.world
  const servers = site.names.length < 3 ? site.names.slice(0, 1) : site.names
  const lostServers = servers.filter((name) => names.includes(name)).length

  site.kill(names)
  if (2 * lostServers > servers.length) nats.setDown(true)
  else if (lostServers > 0) for (const stream of [null, ...Array(shards).keys()]) nats.loseLeader(stream, electionMs)

  return () => {
    nats.setDown(false)
    site.start(names)
  }
}

function stop({ world }: Site, names: string[]) {
  const stopped = Promise.all(
    names.map((name) => world.stopNode(name).then((wasRunning) => wasRunning || world.crash(name))),
  )
  return (start: () => void) => void stopped.then(start)
}

const stopAll = ({ site }: Stage) => {
  const afterwards = stop(site, site.names)
  return () => afterwards(() => site.start())
}
const killAll = ({ site }: Stage) => (site.kill(), () => site.start())

function freeze({ site }: Stage, node: string) {
  const machine = site.world.machine(node)
  machine.pause()
  return () => machine.resume()
}

/** Drains a node if at least two others remain. Returns whether the order was given. */
function drain(site: Site, node: string): boolean {
  const membership = site.world.node(node)?.membership
  if (membership === undefined || site.names.length < 3) return false
  site.names = site.names.filter((name) => name !== node)
  void membership.leave()
  return true
}

function restore({ site }: Stage, node: string) {
  const { world } = site
  const copy = world.disk(node).copy(seededRng(1))
  copy.crash()
  world.clock.after(copyAgeMs, () => site.kill([node]))
  return () => {
    world.replaceDisk(node, copy)
    site.start([node])
  }
}

const stepClock = (sign: 1 | -1): EventKind => ({
  seconds: [0, 0],
  overlaps: true,
  begin: ({ site }, _, { pick }) => site.world.clock.jumpWall(sign * stepsMs[pick % 2]),
  // After a step back, the slots until the former time have their samples already, and new scrapes are refused
  allowances: ({ fromMs, pick }) => [
    span('gap', fromMs, fromMs + (sign < 0 ? stepsMs[pick % 2] : 0)),
    ...(sign > 0 && pick % 2 === 0 ? [span('skipped', fromMs)] : []),
  ],
})

const editRules = (what: keyof Edits): EventKind => ({
  seconds: [0, 0],
  overlaps: true,
  begin: ({ edit }) => edit(what),
  // The slots of a group follow from its file and name
  allowances: ({ fromMs }, { isHive }) =>
    what === 'annotations' ? [] : [span('move', fromMs, fromMs + (isHive ? takeoverMs : 0))],
})

export const eventKinds = {
  'all restart': { seconds: [1, 20], begin: stopAll, allowances: downtime },
  'all are killed': { seconds: [1, 20], begin: killAll, allowances: killed },
  'all are down for a minute': { seconds: [35, 90], begin: stopAll, allowances: downtime },
  'all are down for a day': { seconds: [60, 60], insertedMs: 86_400_000, begin: killAll, allowances: killed },
  'the server freezes': { only: 'lone', seconds: [10, 90], begin: freeze, allowances: killed },
  'the server freezes for two hours': {
    only: 'lone',
    seconds: [60, 60],
    insertedMs: 7_200_000,
    begin: freeze,
    allowances: killed,
  },
  'the server gets an old disk': {
    only: 'lone',
    seconds: [70, 120],
    insertedMs: 7_200_000,
    begin: restore,
    allowances: (event, shape) => [
      ...killed({ ...event, fromMs: event.fromMs + copyAgeMs }, shape),
      span('forgotten', event.fromMs, event.toMs),
    ],
  },
  'a node restarts': {
    only: 'hive',
    seconds: [1, 60],
    begin: ({ site }, node) => {
      const afterwards = stop(site, [node])
      return () => afterwards(() => site.start([node]))
    },
    allowances: absence,
  },
  'a node is killed': {
    only: 'hive',
    seconds: [1, 90],
    begin: ({ site }, node) => (site.kill([node]), () => site.start([node])),
    allowances: lost,
  },
  'a node freezes': { only: 'hive', seconds: [10, 150], begin: freeze, allowances: lost },
  'a node gets an old disk': {
    only: 'hive',
    seconds: [70, 120],
    begin: restore,
    allowances: (event) => lost({ ...event, fromMs: event.fromMs + copyAgeMs, isSecond: false }),
  },
  'a node joins': {
    changesMembers: true,
    only: 'hive',
    seconds: [10, 10],
    begin: ({ site }) => {
      if (site.world.machine('d') !== null) return
      site.names = [...site.names, 'd']
      site.start(['d'])
    },
    allowances: ({ fromMs }) => [span('move', fromMs, fromMs + discoveryMs + takeoverMs)],
  },
  'a node is drained': {
    changesMembers: true,
    only: 'hive',
    seconds: [30, 30],
    begin: ({ site }, node) => (drain(site, node) ? () => site.kill([node]) : undefined),
    allowances: ({ fromMs, toMs }) => [span('move', fromMs, toMs), span('mute', fromMs, toMs)],
  },
  'a node is drained, freezes and returns': {
    changesMembers: true,
    only: 'hive',
    seconds: [120, 200],
    begin: (stage, node) => {
      const { site } = stage
      if (!drain(site, node)) return
      let resume = () => {}
      site.world.clock.after(30_000, () => (resume = freeze(stage, node)))
      return () => {
        resume()
        site.world.clock.after(20_000, () => site.kill([node]))
      }
    },
    allowances: ({ fromMs }) => [span('move', fromMs, fromMs + 30_000), span('mute', fromMs, fromMs + 30_000)],
  },
  'NATS and all nodes but one are dead': {
    only: 'hive',
    seconds: [30, 420],
    begin: ({ site }, survivor) => {
      const others = site.names.filter((name) => name !== survivor)
      site.world.nats.setDown(true)
      site.kill(others)
      return () => {
        site.world.nats.setDown(false)
        site.start(others)
      }
    },
    allowances: (event, shape) => [
      ...killed(event, shape).filter(({ kind }) => kind !== 'down'),
      span('crippled', event.fromMs, event.toMs),
    ],
  },
  'the machine of a node dies': {
    only: 'machines',
    seconds: [60, 420],
    begin: ({ site }, node) => killMachines(site, [node]),
    allowances: survival,
  },
  'only the machine of one node survives': {
    only: 'machines',
    seconds: [60, 420],
    begin: ({ site }, survivor) => killMachines(site, site.names.toSpliced(site.names.indexOf(survivor), 1)),
    allowances: survival,
  },
  'only one node returns after a power cut': {
    only: 'machines',
    seconds: [120, 420],
    begin: ({ site }, survivor) => {
      site.world.clock.after(powerCutMs, () => site.start([survivor]))
      return killMachines(site, site.names)
    },
    allowances: (event, shape) => {
      const backMs = event.fromMs + powerCutMs
      return [...killed({ ...event, toMs: backMs }, shape), ...survival({ ...event, fromMs: backMs })]
    },
  },
  'a disk is full': {
    seconds: [3, 15],
    begin: ({ site }, node) => {
      const disk = site.world.disk(node)
      disk.setFree(0)
      return () => disk.setFree(2 ** 40)
    },
    allowances: ({ fromMs, toMs }, { isHive }) => [span('gap', fromMs, toMs + (isHive ? takeoverMs : 0))],
  },
  'rules are reloaded': editRules('annotations'),
  'files are renamed': editRules('files'),
  'groups are renamed': editRules('groups'),
  'the clock is set back': stepClock(-1),
  'the clock is set ahead': stepClock(1),
  'the clock of a node is two seconds ahead': {
    only: 'hive',
    seconds: [30, 90],
    begin: ({ site }, node) => {
      site.world.machine(node).skewMs = 2_000
      return () => void (site.world.machine(node).skewMs = 0)
    },
    // Any separate Alertmanager takes an end in its future for a renewal, and so needs the next resend to resolve the
    // alert
    allowances: ({ fromMs, toMs }, { isSeparate, intervalMs }) => [
      span('move', fromMs),
      span('move', toMs),
      ...(isSeparate ? [span('mute', fromMs, toMs + resendDelayMs + intervalMs)] : []),
    ],
  },
  'the clock of a node is two minutes wrong': {
    only: 'hive',
    seconds: [30, 150],
    begin: ({ site }, node, { pick }) => {
      // Two nodes cannot tell whose clock is wrong
      if (site.names.length < 3) return
      site.world.machine(node).skewMs = pick < 8 ? 120_000 : -120_000
      return () => void (site.world.machine(node).skewMs = 0)
    },
    allowances: absence,
  },
  'the pager is slow': {
    seconds: [40, 120],
    overlaps: true,
    begin: ({ site, slowPagerMs }) => ((site.pager.delayMs = slowPagerMs), () => void (site.pager.delayMs = 0)),
    // It responds within a group interval, or within the least timeout of a flush
    allowances: () => [],
  },
  'the pager refuses': {
    seconds: [10, 60],
    overlaps: true,
    begin: ({ site }) => ((site.pager.isRefusing = true), () => void (site.pager.isRefusing = false)),
    allowances: ({ fromMs, toMs }) => [span('mute', fromMs, toMs + retryMs)],
  },
} satisfies Record<string, EventKind>
