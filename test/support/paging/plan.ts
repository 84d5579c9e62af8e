// Draws a run of the paging simulation from a seed: the site, the outages of its hosts, and the events that disturb it.
import { seededRng, type Rng } from '../../../src/core/base/rng.ts'
import { eventKinds, type PagingEvent } from './events.ts'
import { causes, modelsOf, type Outages, type Span } from './rules.ts'

export type PagingPlan = {
  seed: number
  isHive: boolean
  isSeparate: boolean
  /** Given in hives in which whole machines fail. Each of them has all shards. */
  names?: string[]
  intervalMs: number
  groupIntervalMs: number
  slowPagerMs: number
  events: PagingEvent[]
  outages: Outages
  endMs: number
}

const firstOutageMs = 45_000
const firstEventMs = 120_000
const lastEventMs = 480_000
/** Long enough for the slowest chain of rules to recover from the last event. */
const quietMs = 240_000
/** An event that follows within this time meets the recovery from the previous one. */
const recoveryMs = 20_000
const machinesEvery = 5

const between = (rng: Rng, least: number, most: number) => Math.round(least + rng.next() * (most - least))
const oneOf = <T>(rng: Rng, choices: readonly T[]) => choices[rng.below(choices.length)]

export function planOf(seed: number): PagingPlan {
  const rng = seededRng(seed)
  const hasMachines = seed % machinesEvery === 0
  const isHive = rng.chance(0.55) || hasMachines
  const isSeparate = rng.chance(0.3) && !hasMachines
  const intervalMs = oneOf(rng, [10_000, 15_000])
  // A receiver that is slower than the group interval, and than ten seconds, times out in any Alertmanager
  const [groupIntervalMs, slowPagerMs] = rng.chance(0.25) ? [30_000, 20_000] : [5_000, 4_000]
  const events = drawEvents(rng.fork(), kindsFor(isHive, hasMachines))
  const endMs = Math.max(...events.map(({ toMs }) => toMs)) + quietMs
  const outages = drawOutages(rng.fork(), intervalMs, groupIntervalMs, endMs)
  const names = hasMachines ? ['a', 'b', 'c'].slice(0, 2 + rng.below(2)) : undefined

  // Long absences are inserted last, so that hosts change as often around them as at other times
  const insertions = events.map(({ kind, toMs }) => ({ atMs: toMs - 5_000, byMs: eventKinds[kind]['insertedMs'] ?? 0 }))
  const shift = (ms: number) => insertions.reduce((sum, { atMs, byMs }) => sum + (atMs < ms ? byMs : 0), ms)
  const shifted = <T extends Span>(spans: T[]) =>
    spans.map((one) => ({ ...one, fromMs: shift(one.fromMs), toMs: shift(one.toMs) }))
  for (const cause of causes) outages[cause] = shifted(outages[cause])
  return {
    seed,
    isHive,
    isSeparate,
    names,
    intervalMs,
    groupIntervalMs,
    slowPagerMs,
    events: shifted(events),
    outages,
    endMs: shift(endMs),
  }
}

function kindsFor(isHive: boolean, hasMachines: boolean): string[] {
  return Object.keys(eventKinds).filter((kind) => {
    const { only, changesMembers } = eventKinds[kind]
    if (hasMachines) return only !== 'lone' && !changesMembers
    return only === undefined || only === (isHive ? 'hive' : 'lone')
  })
}

/** Where machines can fail, the first event is such a failure. */
function drawEvents(rng: Rng, kinds: string[]): PagingEvent[] {
  const ofMachines = kinds.filter((kind) => eventKinds[kind].only === 'machines')
  const draw = (among: string[], fromMs: number, isSecond: boolean) => {
    const kind = oneOf(rng, among)
    const [least, most] = eventKinds[kind].seconds
    return {
      kind,
      fromMs,
      toMs: fromMs + between(rng, least * 1000, most * 1000),
      pick: rng.below(12),
      isSecond,
    } as PagingEvent
  }
  const events: PagingEvent[] = []
  let isSecond = false
  for (let atMs = firstEventMs + rng.below(60_000); atMs < lastEventMs;) {
    const event = draw(events.length === 0 && ofMachines.length > 0 ? ofMachines : kinds, atMs, isSecond)
    events.push(event)
    if (event.toMs > atMs && rng.chance(0.2)) {
      const instant = kinds.filter((kind) => eventKinds[kind].overlaps && eventKinds[kind].seconds[1] === 0)
      events.push(draw(instant, between(rng, atMs, event.toMs), false))
    }
    isSecond = rng.chance(0.4)
    // All nodes have been started after five seconds
    atMs = event.toMs + (isSecond ? between(rng, 5_000, recoveryMs) : between(rng, 90_000, 200_000))
  }
  return events
}

function drawOutages(rng: Rng, intervalMs: number, groupIntervalMs: number, endMs: number): Outages {
  const lengthMs = () =>
    between(
      rng,
      ...oneOf<[number, number]>(rng, [
        [25_000, 40_000],
        [60_000, 150_000],
        [200_000, 450_000],
      ]),
    )
  const outages = Object.fromEntries(causes.map((cause) => [cause, []])) as Outages
  for (const cause of causes.filter((one) => one !== 'd2 full')) {
    // An undisturbed server resolves each outage before the next one begins
    const models = modelsOf(intervalMs).filter((model) => model.cause === cause)
    const apartMs =
      Math.max(...models.map(({ fallMs, keepFiringForMs }) => fallMs[1] + keepFiringForMs)) + 2 * groupIntervalMs
    for (let fromMs = firstOutageMs + rng.below(120_000); fromMs < endMs;) {
      const toMs = fromMs + lengthMs()
      outages[cause].push({ fromMs, toMs })
      fromMs = toMs + apartMs + rng.below(120_000)
    }
  }
  // The third disk is full whenever the first is not, so the rule is often at its limit of two, and never above it
  outages['d2 full'] = outages['d0 full']
    .slice(1)
    .map(({ fromMs }, i) => ({ fromMs: outages['d0 full'][i].toMs, toMs: fromMs }))
  return outages
}
