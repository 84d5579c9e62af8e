// A random life of one storage with retention rules, beside a model of which samples may and must be gone.
import { seededRng } from '../../../src/core/base/rng.ts'
import { parseDuration } from '../../../src/core/model/duration.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { ulidFrom } from '../../../src/storage/tsdb/block/ulid.ts'
import { writeBlock } from '../tsdb/blocks.ts'
import { openSeries, readAll, StorageModel } from './model.ts'
import { rulesOf, timesInBlocks } from './retention-rules.ts'
import { smallWorld, StorageWorld } from './world.ts'

const hourMs = 3_600_000
const dayMs = 24 * hourMs
const tickMs = 3 * hourMs
const delayMs = 2 * dayMs
const names = ['a', 'b', 'cc', 'dd', 'eee']
/** Each selector with the series that it matches. */
const selectors = { a: ['a'], '{__name__=~"a|b"}': ['a', 'b'], '{__name__!~"."}': ['cc', 'dd', 'eee'], '': names }

type Times = Record<string, string>

function timeMsOf(times: Times, name: string) {
  const found = Object.entries(times).find(([selector]) => selectors[selector].includes(name))
  return found === undefined ? Infinity : parseDuration(found[1]).ms
}

/** Returns the broken promises, how many samples the rules have removed, and at how many times of imports. */
export async function liveWithRules(seed: number, days: number) {
  const rng = seededRng(seed)
  const pick = (list) => list[rng.below(list.length)]
  const drawRules = (): Times =>
    Object.fromEntries(
      Object.keys(selectors)
        .filter(() => rng.chance(0.6))
        .map((selector) => [selector, pick(['1d', '3d', '8d', '20d'])]),
    )

  let times = drawRules()
  const options = {
    ...smallWorld,
    workers: 1 + rng.below(2),
    chunkRangeMs: 2 * tickMs,
    snapshotEveryMs: dayMs,
    outOfOrderTimeWindowMs: 30 * dayMs,
    denseAfterMs: pick([0, 2 * dayMs]),
    blocks: { ...smallWorld.blocks, maxBlockMs: 31 * dayMs },
    retentionRules: rulesOf(times, '2d'),
  }
  const disk = simulatedDisk(rng.fork())
  const world = new StorageWorld(disk, 1_700_006_400_000, options)
  /** The file of rules is missing until this time. */
  let missingUntilMs = -Infinity
  world.readRules = () => (now() < missingUntilMs ? null : options.retentionRules)
  const now = () => world.clock.nowMs()
  const model = new StorageModel()
  let storage = await world.open()
  let handles = openSeries(storage, names)

  /** The rules that must all remove a sample, and when they last changed. */
  let required: Times[] = [{}, times]
  let editedMs = now()
  /** From this time on, nothing excuses a sample that stays. */
  let dueMs = now() + delayMs + tickMs
  /** By series: the samples before this time may be gone. */
  const mayGoMs = new Map(names.map((name) => [name, -Infinity]))
  const excuse = (ms: number) => (dueMs = Math.max(dueMs, now() + ms))
  /** Each has the times of its samples, for how long its notice has been shown, and when no excuse is left. */
  const arrivals: { times: Set<number>; startMs: number; endMs: number; announcedMs: number; dueMs: number }[] = []
  const arrivalOf = (time: number) => arrivals.find(({ times }) => times.has(time))
  const problems: string[] = []
  const removed = new Set<string>()
  const removedArrivals = new Set<number>()

  function advanceModel() {
    if (now() - editedMs >= delayMs && now() >= missingUntilMs) required = [times]
    for (const name of names) {
      const keptMs = Math.max(...required.map((one) => timeMsOf(one, name)))
      mayGoMs.set(name, Math.max(mayGoMs.get(name), now() - keptMs))
    }
  }

  async function reopen() {
    storage = await world.open()
    handles = openSeries(storage, names)
  }

  async function maintain() {
    await world.run(storage.maintain()).catch(() => {})
    for (let i = 0; i < 40 && disk.operations < world.stopAt; i++) await world.clock.advance(250)
  }

  function postpone(ms: number) {
    if (now() < dueMs) dueMs += ms
    for (const arrival of arrivals) if (now() < arrival.dueMs) arrival.dueMs += ms
  }

  function arrive(blocks: number) {
    const endMs = now() - dayMs - rng.below(dayMs)
    const all = Array.from({ length: 20 }, (_, i) => endMs - (20 - i) * dayMs)
    for (const part of Map.groupBy(all, (_, i) => Math.floor((i * blocks) / all.length)).values()) {
      const rows = names.map((name) => ({
        labels: { __name__: name, job: 'test' },
        samples: part.map((time) => [time, StorageModel.value(name, time)]),
        perChunk: 7,
      }))
      writeBlock(disk, '/data', rows, { ulid: ulidFrom(part[0], 'backfill') })
    }
    disk.syncDirectory('/data')
    for (const name of names) for (const time of all) model.series.get(name).set(time, 'kept')
    const dueMs = Math.max(now(), missingUntilMs) + 1.1 * delayMs + 3 * tickMs
    arrivals.push({ times: new Set(all), startMs: all[0], endMs: all.at(-1), announcedMs: 0, dueMs })
  }

  /** Counts a tick for each arrival of which the status tells, or from which no rule would remove anything. */
  function countAnnouncements() {
    const { arrivals: announced, waiting, isDelayPaused } = storage.retentionRules.status()
    if (isDelayPaused) return
    for (const arrival of arrivals) {
      const isShown = announced.some(({ startMs, endMs }) => startMs <= arrival.startMs && endMs >= arrival.endMs)
      if (isShown || waiting !== null || Object.keys(times).length === 0) arrival.announcedMs += tickMs
    }
  }

  const events = {
    async edit() {
      advanceModel()
      const next = rng.chance(0.3) ? required[0] : drawRules()
      if (JSON.stringify(next) === JSON.stringify(times) || now() < missingUntilMs) return
      const isCancelled = JSON.stringify(next) === JSON.stringify(required[0])
      times = next
      required = isCancelled || Object.keys(next).length === 0 ? [next] : [...required, next]
      editedMs = now()
      excuse(1.1 * delayMs + 2 * tickMs)
      options.retentionRules = rulesOf(times, '2d')
      await world.run(storage.configure(options))
    },
    async late() {
      const name = pick(names)
      await model.appendLate(world, storage, [name, handles.get(name)], now() - rng.below(25 * dayMs))
      // Late samples stay in the head until the next cut
      excuse(3 * tickMs)
    },
    async deletion() {
      const startMs = now() - rng.below(20 * dayMs)
      await model.delete(world, storage, pick(names), startMs, Math.min(now(), startMs + dayMs))
    },
    /** One long block, as a Prometheus leaves it. */
    backfill: () => arrive(1),
    /** Several blocks that are merged, and overlap those of earlier imports. */
    import: () => arrive(5),
    /** The delays pause for a day. */
    missingFile() {
      advanceModel()
      if (now() < missingUntilMs) return
      missingUntilMs = now() + dayMs
      editedMs += dayMs
      postpone(dayMs + 2 * tickMs)
    },
    async crash() {
      world.stopAfter(rng.below(60))
      await maintain()
      advanceModel()
      world.crash()
      await reopen()
      // The time since the last record of the delay is lost
      postpone(tickMs)
    },
    async fullDisk() {
      disk.setFree(rng.below(1_000))
      await maintain()
      disk.setFree(1e12)
    },
    /** As after a restore, the blocks are there and the record of the delay is not. */
    async restore() {
      advanceModel()
      await world.run(storage.close())
      disk.remove('/data/promhive/retention-rules.json')
      required = [{}, times]
      // The new delay begins only once the file of rules is back
      const pausedMs = Math.max(0, missingUntilMs - now())
      editedMs = now() + pausedMs
      excuse(pausedMs + delayMs + tickMs)
      await reopen()
    },
  }
  const chances = {
    edit: 0.02,
    late: 0.03,
    deletion: 0.02,
    backfill: 0.03,
    import: 0.03,
    missingFile: 0.01,
    crash: 0.05,
    fullDisk: 0.05,
    restore: 0.005,
  }

  async function check() {
    advanceModel()
    const found = await world.run(readAll(storage))
    for (const [name, samples] of model.series) {
      for (const [time, state] of samples) {
        const value = found.get(name)?.get(time)
        const about = `${name} at ${time}, ${((now() - time) / dayMs).toFixed(2)} days old,`
        if (value !== undefined && state === 'deleted') problems.push(`${about} is back`)
        if (value !== undefined && value !== StorageModel.value(name, time)) problems.push(`${about} has changed`)
        if (value !== undefined || state !== 'kept') continue
        if (time >= mayGoMs.get(name)) problems.push(`${about} is missing`)
        const { announcedMs = Infinity } = arrivalOf(time) ?? {}
        if (announcedMs < delayMs) problems.push(`${about} is missing after a notice of ${announcedMs / hourMs} hours`)
        if (announcedMs < Infinity) removedArrivals.add(time)
        removed.add(`${name} ${time}`)
      }
    }

    if (now() < dueMs) return
    for (const [series, stored] of timesInBlocks(disk)) {
      const timeMs = timeMsOf(times, /"(\w+)"/.exec(series)[1])
      const ageMs = now() - Math.min(...stored.filter((time) => now() >= (arrivalOf(time)?.dueMs ?? 0)))
      if (ageMs > timeMs + Math.max(timeMs / 4, dayMs)) problems.push(`${series} stays for ${ageMs / dayMs} days`)
    }
  }

  for (let tick = 0; tick < (days * dayMs) / tickMs && problems.length === 0; tick++) {
    await world.clock.advance(tickMs - (now() % tickMs))
    await model.append(world, storage, handles, now())
    for (const [event, chance] of Object.entries(chances)) if (rng.chance(chance)) await events[event]()
    await maintain()
    if (tick % 3 === 0) await check()
    countAnnouncements()
  }
  return { problems: problems.slice(0, 5), removed: removed.size, removedArrivals: removedArrivals.size }
}
