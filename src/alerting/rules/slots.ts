// The slots (scheduled evaluation times) of a rule group are `phase + k * interval` since the epoch. The phase is a
// hash of file and name, so that groups are spread over the interval, and all nodes, and Prometheus, agree on the
// slots.
// Source: prometheus rules/group.go EvalTimestamp.
import { labelsHash } from '../../core/base/xxhash64.ts'

const nanosPerMs = 1_000_000n

/** The phase of a group in ms, 0 ≤ phase < intervalMs. */
export function groupPhaseMs(file: string, name: string, intervalMs: number): number {
  const hash = labelsHash(['file', file, 'name', name])
  // Prometheus takes the remainder in nanoseconds
  const phaseNanos = hash % (BigInt(intervalMs) * nanosPerMs)
  return Number(phaseNanos / nanosPerMs)
}

/** The base name of a rule file, which is the same on all nodes of a hive even if their directories differ. */
export function sharedFile(file: string): string {
  return file.slice(file.lastIndexOf('/') + 1)
}

/** For `a/b/c`: `c`, `b/c` and `a/b/c`. */
export function pathEndings(file: string): string[] {
  return file.split('/').map((_, i, parts) => parts.slice(-i - 1).join('/'))
}

/** The file name of a group from a PrometheusRule resource is this prefix, followed by `‹namespace›/‹name›`. */
export const resourceFilePrefix = 'prometheusRule/'

/** The last slot at or before `nowMs`. */
export function slotBefore(nowMs: number, intervalMs: number, phaseMs: number): number {
  return Math.floor((nowMs - phaseMs) / intervalMs) * intervalMs + phaseMs
}
