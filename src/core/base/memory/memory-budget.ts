// Divides the memory limit of the process among the parts whose size depends on input. Each part keeps to its own
// share, so that a flood of series cannot starve queries, and a large query cannot stop scrapes.
//
//   limit ┬ runtime   code, stacks and young generations of the threads
//         └ the rest ┬ head 60 %   ┬ scrapes 10 %   ┬ queries 20 %   ┬ caches 10 %
import { singleMetric, type MetricFamily } from '../metrics.ts'

/** All in bytes, for the whole process. Without a limit, all but `runtimeBytes` are Infinity. */
export type MemoryBudget = Readonly<{
  limitBytes: number
  runtimeBytes: number
  /** Series: their labels, index and open chunks, and what scrapes and receivers keep for each of them. */
  headBytes: number
  /** Responses of targets and bodies of write requests, until their samples are applied. */
  scrapeBytes: number
  /** Running queries, and responses that are being sent. */
  queryBytes: number
  /** Copies of what is on a disk or in a bucket; see `cacheBytes`. Some caches borrow more (cache-loan.ts). */
  cacheBytes: number
}>

/** The memory of an idle server, which does not depend on its data. */
const runtimeBytes = 120 << 20

/** @param limitBytes Infinity: no limit. */
export function memoryBudget(limitBytes: number): MemoryBudget {
  // A limit below twice the runtime's size cannot be met anyway. Leave half of it for data, so that work can go on
  const runtime = Math.min(runtimeBytes, Math.floor(limitBytes / 2))
  const share = (fraction: number): number => Math.floor((limitBytes - runtime) * fraction)
  return {
    limitBytes,
    runtimeBytes: runtime,
    headBytes: share(0.6),
    scrapeBytes: share(0.1),
    queryBytes: share(0.2),
    cacheBytes: share(0.1),
  }
}

const natsShare = 0.1
const natsBytesMin = 64 << 20

/**
 * Divides the limit of a node between its process and the NATS server that it runs, which is in the same control group.
 * All nodes leave this room, because any node may have to run NATS later, and cannot shrink its head then.
 */
export function divideWithNats(limitBytes: number): Readonly<{ nodeBytes: number; natsBytes: number }> {
  if (limitBytes === Infinity) return { nodeBytes: Infinity, natsBytes: Infinity }

  const wantedBytes = Math.max(natsBytesMin, limitBytes * natsShare)
  // A tiny limit must still leave most of the memory to the node
  const natsBytes = Math.floor(Math.min(wantedBytes, limitBytes / 4))
  return { nodeBytes: limitBytes - natsBytes, natsBytes }
}

const limitBytesPerWorker = 512 << 20

/**
 * The number of storage workers that the limit allows. The runtime's share includes one. Each further worker takes tens
 * of megabytes, which only a larger limit can spare.
 */
export function workersWithin({ limitBytes }: MemoryBudget): number {
  return Math.max(1, Math.round(limitBytes / limitBytesPerWorker))
}

/**
 * The memory for the alerts of rules. They have no share of their own, because there are usually few. Instead, queries
 * give up to half of theirs when the measured memory is short.
 */
export const alertBytes = ({ queryBytes }: MemoryBudget): number => queryBytes / 2

/** The parts of `MemoryBudget.cacheBytes`. */
const cacheShares = {
  /** The chunks that heads keep in memory. */
  headChunks: 0.25,
  /** The strings that heads have decoded from their label values. */
  labelValues: 0.1,
  /** Compiled queries and regular expressions, and what they have matched. */
  patterns: 0.05,
  /** Pages of the files of local blocks. */
  blockPages: 0.2,
  /** The label sets and chunks that queries have read. */
  queries: 0.2,
  /** Pages of the blocks in an object storage bucket. */
  history: 0.15,
  /** The results of range queries, whose steps later queries reuse. */
  keptSteps: 0.05,
} as const

/** The size of one kind of cache in all threads together: `wantedBytes`, or less if the budget is small. */
export function cacheBytes(budget: MemoryBudget, cache: keyof typeof cacheShares, wantedBytes: number): number {
  return Math.min(wantedBytes, Math.floor(budget.cacheBytes * cacheShares[cache]))
}

export function budgetMetrics(budget: MemoryBudget): MetricFamily[] {
  if (budget.limitBytes === Infinity) return []
  const parts = {
    runtime: budget.runtimeBytes,
    head: budget.headBytes,
    scrapes: budget.scrapeBytes,
    queries: budget.queryBytes,
    caches: budget.cacheBytes,
  }
  return [
    singleMetric(
      'gauge',
      'promhive_memory_limit_bytes',
      'Memory that the process may use, from GOMEMLIMIT or the limit of the container.',
      budget.limitBytes,
    ),
    {
      name: 'promhive_memory_budget_bytes',
      help: 'Shares of the memory limit.',
      kind: 'gauge',
      samples: Object.entries(parts).map(([part, value]) => ({ suffix: '', labels: ['part', part], value })),
    },
  ]
}
