// Runs a hive in virtual time, through everything that makes it use its disks, and judges it by the simulator's
// guarantees. A run is a function of its seed, so the number of a disk operation identifies it.
import { diskError } from '../../../src/core/ports/node/disk.ts'
import { liveHive } from '../../../src/simulation/hive-life.ts'
import { honest } from '../../../src/simulation/mistakes.ts'
import { parseScript } from '../../../src/simulation/script.ts'
import { HiveBucket } from '../hive/bucket.ts'
import { root } from '../server.ts'
import { placeFrame } from './places.ts'
import { namesCause, systemError } from './system-errors.cjs'

export type Place = Readonly<{ name: string; source: string; script: keyof typeof scripts; operation: number }>
export type Outcome = Readonly<{ problem: string | null; places: readonly Place[] }>

/**
 * Each is short, because it runs once for each of its places. Periodic tasks repeat a failed attempt after a minute.
 */
const scripts = {
  'blocks and a crash': `start a b shards=1 blocks=20s snapshots=15s
    advance 50s; crash a; advance 1s; start a; advance 75s; expect a answers in full; expect b answers in full; advance 5s`,
  'an outage of NATS, a split, a join and a drain': `start a b shards=1 blocks=20s snapshots=15s
    advance 20s; stop NATS; advance 8s; start NATS; advance 7s; split the shards; advance 5s; add a node; advance 10s; drain a; advance 75s
    expect 2 shards; expect b answers in full; expect writes succeed; advance 5s`,
  'alerts and remote write': `start a b with embedded alerts and remote write shards=1
    fail h0; advance 15s; crash a; advance 1s; start a; advance 15s; repair h0; advance 45s
    expect rules run; expect the last page of h0: resolved; advance 5s`,
  'a bucket': `start a shards=1 blocks=20s
    advance 90s; crash a; advance 1s; start a; advance 90s; expect a answers in full; advance 5s`,
}

const isAsync = /^(writeSynced|sync|syncNames)$/

/** @param place fails once; null for an undisturbed run, which lists the places. */
export async function runInSimulator(script: Place['script'], place: Place | null): Promise<Outcome> {
  const places = new Map<string, Place>()
  let count = 0
  let failedAt = ''
  const failing = (target, file?: string) => {
    const wrap =
      (verb) =>
      (...args) => {
        const path = file ?? args[0]
        if (++count === place?.operation) {
          failedAt = caller()
          const error = diskError(verb, path, systemError(verb, path))
          if (isAsync.test(verb)) return Promise.reject(error)
          throw error
        }
        if (place === null) {
          const source = caller()
          // What a failure does to a start depends on whether there is a file to miss
          const name = `${verb} ${file !== undefined || target.exists(path) ? 'an existing' : 'a missing'} file at ${source}`
          if (!places.has(name)) places.set(name, { name, source, script, operation: count })
        }
        const result = target[verb](...args)
        return verb === 'open' ? failing(result, path) : result
      }
    return new Proxy(target, {
      get: (_, key) =>
        typeof target[key] !== 'function' ? target[key] : key === 'close' ? () => target.close() : wrap(key),
    })
  }
  const store = new HiveBucket()
  store.disk = failing(store.disk)
  const openHistory = ({ machine, ...node }) => {
    const disk = failing(machine.disk)
    return store.open({
      ...node,
      machine: new Proxy(machine, { get: (_, key) => (key === 'disk' ? disk : machine[key]) }),
    })
  }
  const plan = { ...parseScript(scripts[script]), ...(script === 'a bucket' && { openHistory, retentionMs: 60_000 }) }
  // A real process would end with a stack
  const problems: string[] = []
  const others = process.listeners('unhandledRejection')
  process
    .removeAllListeners('unhandledRejection')
    .on('unhandledRejection', (thrown) => problems.push(`unhandled: ${thrown.stack}`))
  const { violations, events } = await liveHive(plan, { ...honest, disk: failing })
  await new Promise(setImmediate)
  process.removeAllListeners('unhandledRejection')
  for (const listener of others) process.on('unhandledRejection', listener)

  // The log of active queries is never synced, so a crash may damage it
  const alarms = events.filter((line) => /BUG|damaged/.test(line) && !line.includes('queries.active'))
  problems.push(...violations.map(({ description }) => description), ...alarms)
  if (place !== null && failedAt !== place.source)
    problems.push(`the run has not repeated itself: the failure was at "${failedAt}"`)
  const reported = events.filter((line) => namesCause.test(line))
  return {
    problem: problems.length === 0 ? null : [...problems.slice(0, 3), ...reported.slice(0, 3)].join('\n'),
    places: [...places.values()],
  }
}

/**
 * The places of all scripts, each with the first script that reaches it. Throws if an undisturbed run has a problem.
 */
export async function simulatedPlaces(): Promise<Place[]> {
  const all = new Map<string, Place>()
  for (const script of Object.keys(scripts)) {
    const { problem, places } = await runInSimulator(script, null)
    if (problem !== null) throw new Error(`${script}: ${problem}`)
    for (const place of places) if (!all.has(place.name)) all.set(place.name, place)
  }
  return [...all.values()]
}

function caller(): string {
  const { stackTraceLimit } = Error
  Error.stackTraceLimit = 20
  const frames = Array.from(new Error().stack!.matchAll(/(\/[^\s():]+:\d+):\d+/g), ([, frame]) =>
    frame.slice(frame.indexOf(root) + root.length),
  )
  Error.stackTraceLimit = stackTraceLimit
  return frames[placeFrame(frames)]
}
