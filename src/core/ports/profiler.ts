/**
 * Profiles the CPU time and the heap of all threads. Adapter: node/profiler.ts. Only one profile of a kind at a time.
 */
export interface Profiler {
  /**
   * Samples all threads for this time. If the signal aborts, returns the samples so far. Throws UNAVAILABLE if another
   * profile is running.
   */
  cpu(durationMs: number, signal: AbortSignal): Promise<readonly ThreadProfile[]>
  /** Starts sampling allocations in all threads, for `heap`. Costs almost nothing. */
  watch(): Promise<void>
  /** Objects that were allocated since `watch` and still exist. @param collect collects garbage first. */
  heap(collect: boolean): Promise<readonly ThreadProfile[]>
  /**
   * Allocations within this time, including garbage. Afterwards, `heap` starts again. Throws UNAVAILABLE if another
   * profile is running.
   */
  allocations(durationMs: number, signal: AbortSignal): Promise<readonly ThreadProfile[]>
  /** Names of the threads that run JavaScript. */
  threads(): readonly string[]
}

/** A call tree: node 0 is the root, and parents come before their children. */
export type ThreadProfile = Readonly<{ thread: string; nodes: readonly ProfileNode[]; durationMs: number }>
export type ProfileNode = Readonly<{
  /** Index of the caller; -1 for the root. */
  parent: number
  /** '' = anonymous. */
  name: string
  url: string
  /** From 1. */
  line: number
  /** In a CPU profile, the samples in this function itself. In a heap profile, the objects that it allocated. */
  count: number
  /** In a CPU profile, the nanoseconds of those samples. In a heap profile, the allocated bytes. */
  amount: number
}>

/** Sampling intervals: microseconds for the CPU, bytes for the heap. */
export const cpuSampleUs = 2_000
export const heapSampleBytes = 512 << 10
