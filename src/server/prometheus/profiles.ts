// The profiles of /debug/pprof, in the format of Go's. CPU and heap profiles come from V8, for each thread.
// The goroutine profile lists the actors, and the resources that the event loop waits for. The profiles of blocking
// are empty, because there are no locks.
import { posix } from 'node:path'
import type { ProfilesBackend } from '../../web/api/edge/profiles.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { cpuSampleUs, heapSampleBytes, type Profiler, type ThreadProfile } from '../../core/ports/profiler.ts'
import type { ActorStatusLine } from '../../../actors/runtime/runtime.ts'
import type { Frame, PprofProfile, ProfileSample, ValueType } from '../../../protocols/pprof/profile.ts'

export type ProfileDependencies = Readonly<{
  profiler: Profiler
  clock: Clock
  /** Name and version of the program, for the comment in profiles. */
  version: string
  actors: () => readonly ActorStatusLine[]
  /** What the event loop waits for, such as sockets, timers and requests to the operating system. */
  resources: () => readonly string[]
  commandLine: readonly string[]
}>

const countType = (type: string): ValueType => ({ type, unit: 'count' })
const bytesType = (type: string): ValueType => ({ type, unit: 'bytes' })
/** V8's name for the time in which a thread does nothing. */
const idle = '(idle)'

export function profilesBackend({
  profiler,
  clock,
  version,
  actors,
  resources,
  commandLine,
}: ProfileDependencies): ProfilesBackend {
  // Completes a profile with defaults. As in pprof, the last type of samples is the default one
  const profile = (fields: Pick<PprofProfile, 'sampleTypes' | 'samples'> & Partial<PprofProfile>): PprofProfile => ({
    defaultType: fields.sampleTypes.at(-1)!.type,
    periodType: fields.sampleTypes.at(-1)!,
    period: 1,
    timeMs: clock.nowMs(),
    durationMs: 0,
    comments: [`promhive ${version}`],
    ...fields,
  })
  // V8 gives one count of objects and one `amount` of bytes, so they fill both the allocated and the in-use columns
  const heapProfile = (threads: readonly ThreadProfile[], defaultType: string): PprofProfile =>
    profile({
      sampleTypes: [
        countType('alloc_objects'),
        bytesType('alloc_space'),
        countType('inuse_objects'),
        bytesType('inuse_space'),
      ],
      samples: samplesOf(threads, ({ count: objects, amount }) =>
        amount > 0 ? [objects, amount, objects, amount] : null,
      ),
      defaultType,
      periodType: bytesType('space'),
      period: heapSampleBytes,
    })
  return {
    // Each sample has the number of times that V8 found the function running, and its nanoseconds (`amount`)
    async cpu(seconds, withIdle, signal) {
      const timeMs = clock.nowMs()
      const startedMs = clock.monotonicMs()
      const threads = await profiler.cpu(seconds * 1000, signal)
      return profile({
        sampleTypes: [countType('samples'), { type: 'cpu', unit: 'nanoseconds' }],
        samples: samplesOf(threads, ({ name, count: samples, amount }) => {
          const isShown = withIdle || name !== idle
          return isShown && samples > 0 ? [samples, amount] : null
        }),
        period: cpuSampleUs * 1000,
        timeMs,
        durationMs: clock.monotonicMs() - startedMs,
      })
    },
    heap: async (collectsGarbage) => heapProfile(await profiler.heap(collectsGarbage), 'inuse_space'),
    allocations: async (seconds, signal) =>
      heapProfile(await profiler.allocations(seconds * 1000, signal), 'alloc_space'),
    goroutines() {
      const samples: ProfileSample[] = actors().map(({ id, kind, status, state, restarts, waitingMessages }) => ({
        values: [1],
        // An actor whose state machine has no state at present is listed by its status
        stack: [frame(state === '' ? status : state), frame(`actor ${kind}`)],
        labels: { id, status, restarts: String(restarts), waiting_messages: String(waitingMessages) },
      }))
      for (const name of resources())
        samples.push({ values: [1], stack: [frame(name), frame('event loop')], labels: {} })
      return profile({ sampleTypes: [countType('goroutine')], samples })
    },
    threads: () =>
      profile({
        sampleTypes: [countType('threadcreate')],
        samples: profiler.threads().map((thread) => ({ values: [1], stack: [frame(thread)], labels: { thread } })),
      }),
    commandLine: () => commandLine,
    contentions: () =>
      profile({ sampleTypes: [countType('contentions'), { type: 'delay', unit: 'nanoseconds' }], samples: [] }),
  }
}

function frame(name: string): Frame {
  return { name, file: '', line: 0 }
}

/** Makes a sample for each node of V8's call trees, except where `values` returns null. */
function samplesOf(
  threads: readonly ThreadProfile[],
  values: (node: ThreadProfile['nodes'][number]) => readonly number[] | null,
): ProfileSample[] {
  const samples: ProfileSample[] = []
  for (const { thread, nodes } of threads) {
    const frames = nodes.map(({ name, url, line }): Frame => {
      const file = url.replace(/^file:\/\//, '')
      // Many classes have methods with the same name, so the file and line are added
      const place = file === '' ? '' : ` ${posix.basename(file)}:${line}`
      return { name: `${name === '' ? '(anonymous)' : name}${place}`, file, line }
    })
    nodes.forEach((node, index) => {
      const nodeValues = values(node)
      if (nodeValues === null) return

      const stack: Frame[] = []
      // Walks from the node up to the root, which has the index 0 and is left out
      for (let i = index; i > 0; i = nodes[i]!.parent) stack.push(frames[i]!)
      if (stack.length > 0) samples.push({ values: nodeValues, stack, labels: { thread } })
    })
  }
  return samples
}
