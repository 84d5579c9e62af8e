// Profiles its own thread with V8's inspector. Each worker thread has one too (thread.ts), which the main thread
// controls.
import {
  Session,
  type HeapProfiler as V8Heap,
  type Profiler as V8Profiler,
  type Runtime,
} from 'node:inspector/promises'
import { sourcePlace } from './source-places.ts'
import { cpuSampleUs, heapSampleBytes, type ProfileNode } from '../profiler.ts'

/**
 * Orders to a thread. `watch` samples allocations from now on, as Go programs always do. `heap` reports those that are
 * still alive, and `heap collected` collects the garbage first. `cpu` and `allocations` start a profile, which the
 * matching `… end` stops and returns.
 */
export type ProfileOrder = 'watch' | 'cpu' | 'cpu end' | 'heap' | 'heap collected' | 'allocations' | 'allocations end'
export type ProfileResponse = Readonly<{ nodes: readonly ProfileNode[]; durationMs: number }>

const emptyResponse: ProfileResponse = { nodes: [], durationMs: 0 }

/** The `parent` of the root of a call tree. */
const noParent = -1
/** A profile of allocations lasts only a short time, so it takes samples more often than `watch`. */
const allocationSampleBytes = heapSampleBytes / 16

export class ThreadProfiler {
  #session: Session | null = null
  #isSamplingHeap = false

  async do(order: ProfileOrder): Promise<ProfileResponse> {
    const session = this.#getSession()
    switch (order) {
      case 'watch':
        await this.#startHeapSampling(session)
        return emptyResponse
      case 'cpu':
        await session.post('Profiler.enable')
        await session.post('Profiler.setSamplingInterval', { interval: cpuSampleUs })
        await session.post('Profiler.start')
        return emptyResponse
      case 'cpu end': {
        const { profile } = await session.post('Profiler.stop')
        // While the profiler is enabled, V8 records all code that it compiles
        await session.post('Profiler.disable')
        return cpuResponse(profile)
      }
      case 'heap collected':
        await this.#startHeapSampling(session)
        await session.post('HeapProfiler.collectGarbage')
        return heapResponse((await session.post('HeapProfiler.getSamplingProfile')).profile)
      case 'heap':
        await this.#startHeapSampling(session)
        return heapResponse((await session.post('HeapProfiler.getSamplingProfile')).profile)
      case 'allocations':
        if (this.#isSamplingHeap) await session.post('HeapProfiler.stopSampling')
        this.#isSamplingHeap = true
        await session.post('HeapProfiler.startSampling', {
          samplingInterval: allocationSampleBytes,
          includeObjectsCollectedByMajorGC: true,
          includeObjectsCollectedByMinorGC: true,
        })
        return emptyResponse
      case 'allocations end': {
        const { profile } = await session.post('HeapProfiler.stopSampling')
        this.#isSamplingHeap = false
        await this.#startHeapSampling(session)
        return heapResponse(profile)
      }
    }
  }

  async #startHeapSampling(session: Session): Promise<void> {
    if (this.#isSamplingHeap) return
    this.#isSamplingHeap = true
    await session.post('HeapProfiler.startSampling', { samplingInterval: heapSampleBytes })
  }

  #getSession(): Session {
    if (this.#session === null) {
      this.#session = new Session()
      this.#session.connect()
    }
    return this.#session
  }
}

function cpuResponse({
  nodes,
  samples = [],
  timeDeltas = [],
  startTime,
  endTime,
}: V8Profiler.Profile): ProfileResponse {
  const indexById = new Map(nodes.map(({ id }, index) => [id, index]))
  const parents = new Int32Array(nodes.length).fill(noParent)
  nodes.forEach(({ children }, index) => {
    for (const child of children ?? []) parents[indexById.get(child)!] = index
  })

  const counts = new Float64Array(nodes.length)
  const nanoseconds = new Float64Array(nodes.length)
  samples.forEach((id, i) => {
    const index = indexById.get(id)!
    counts[index]!++
    // A sample stands for the time until the next one
    nanoseconds[index]! += Math.max(0, timeDeltas[i + 1] ?? cpuSampleUs) * 1000
  })

  return {
    durationMs: (endTime - startTime) / 1000,
    nodes: nodes.map(({ callFrame }, i) => ({
      parent: parents[i]!,
      ...functionOf(callFrame),
      count: counts[i]!,
      amount: nanoseconds[i]!,
    })),
  }
}

function functionOf({
  functionName,
  url,
  lineNumber,
  columnNumber,
}: Runtime.CallFrame): Pick<ProfileNode, 'name' | 'url' | 'line'> {
  // The inspector counts lines and columns from 0
  const place = sourcePlace(url, lineNumber + 1, columnNumber + 1)
  return { name: functionName, url: place?.path ?? url, line: place?.line ?? lineNumber + 1 }
}

/**
 * A node of V8's heap profile, including members that are missing in the inspector's types.
 * Each sample stands for the half mebibyte of allocations around it.
 */
type HeapNode = Pick<V8Heap.SamplingHeapProfileNode, 'callFrame' | 'selfSize'> &
  Readonly<{ id: number; children: readonly HeapNode[] }>
type HeapProfile = Readonly<{ head: HeapNode; samples: readonly Readonly<{ nodeId: number }>[] }>

function heapResponse(profile: V8Heap.SamplingHeapProfile): ProfileResponse {
  const { head, samples } = profile as unknown as HeapProfile
  const counts = new Map<number, number>()
  for (const { nodeId } of samples) counts.set(nodeId, (counts.get(nodeId) ?? 0) + 1)

  const nodes: ProfileNode[] = []
  const stack: { node: HeapNode; parent: number }[] = [{ node: head, parent: noParent }]
  for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
    const { callFrame, selfSize, id, children } = next.node
    nodes.push({ parent: next.parent, ...functionOf(callFrame), count: counts.get(id) ?? 0, amount: selfSize })
    const parent = nodes.length - 1
    for (const node of children) stack.push({ node, parent })
  }
  return { nodes, durationMs: 0 }
}
