// A loss is a time range in which a replica knows that it may lack samples (docs/internals/repair.md). Reads of that
// range go to another replica, or get a warning.
import type { Loss, TimeSpan } from '../../../../protocols/bus/repair-messages.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { dateMsMax } from '../../../core/base/time/units.ts'

const gapPrefix = 'gap after '

/** The id of the loss of a hive's replica that cannot get the records after `offset`. */
export function gapId(offset: number): string {
  return `${gapPrefix}${offset}`
}

/**
 * Whether a loss is a gap in the records of a hive's replica, rather than damage. An in-sync replica has a gap only if
 * the shard had no better one. So it is reported, but rules, uploads and moves of replicas do not wait for a repair.
 */
export function isGap({ id }: Pick<Loss, 'id'>): boolean {
  return id.startsWith(gapPrefix)
}

export function gapsIn(losses: readonly Loss[], shard: number): Loss[] {
  return losses.filter((loss) => loss.shard === shard && isGap(loss))
}

/** Whether a replica with these gaps has begun in the middle of the log, without any older samples. */
export function beginsWithGap(gaps: readonly TimeSpan[]): boolean {
  return gaps.some(({ startMs }) => startMs === -Infinity)
}

export function overlaps(a: TimeSpan, b: TimeSpan): boolean {
  return a.startMs <= b.endMs && b.startMs <= a.endMs
}

/**
 * The time ranges whose samples a request to a storage worker reads. Empty for requests that read no samples, and for a
 * query that has yet to be planned.
 */
export function spansOf(operation: string, request: unknown): readonly TimeSpan[] {
  if (operation === 'runLeaves') return (request as Readonly<{ leaves: readonly TimeSpan[] }>).leaves
  // Unlike the other ranges, a window does not include its end.
  if (operation === 'writeWindow') {
    const window = request as TimeSpan
    return [{ ...window, endMs: window.endMs - 1 }]
  }
  return rangeOperations.has(operation) ? [request as TimeSpan] : []
}

/** The operations (operations.ts) whose requests have `startMs` and `endMs`. */
const rangeOperations = new Set([
  'labelNames',
  'labelValues',
  'series',
  'listed',
  'latest',
  'federate',
  'lastFloats',
  'samples',
  'packedSamples',
  'chunks',
])

/**
 * The losses that make a read of these times incomplete. A covered loss does not: it stands for a block that the
 * replica has yet to import, but that can be read on this node.
 */
export function affecting(losses: readonly Loss[], spans: readonly TimeSpan[]): Loss[] {
  return losses.filter((loss) => loss.isCovered !== true && spans.some((span) => overlaps(loss, span)))
}

/**
 * Throws UNAVAILABLE if there are losses. The caller can get them from `lossesOf`, and read elsewhere or with a
 * warning.
 */
export function refuseLosses(losses: readonly Loss[]): void {
  if (losses.length > 0) throw new PromhiveError('UNAVAILABLE', printLoss(losses[0]!), { losses })
}

/** The losses in an error from `refuseLosses`; none for other errors. */
export function lossesOf(thrown: unknown): readonly Loss[] {
  if (!(thrown instanceof PromhiveError)) return []
  return (thrown.detail['losses'] as readonly Loss[] | undefined) ?? []
}

/** Resolves with null if a read was refused because of losses. */
export function unlessLosses<T>(read: Promise<T>): Promise<T | null> {
  return read.catch((thrown: unknown) => {
    if (lossesOf(thrown).length === 0) throw thrown
    return null
  })
}

export function printLoss(loss: Loss): string {
  return `shard ${loss.shard} may lack samples ${printSpan(loss)}: ${loss.cause}`
}

export function printSpan({ startMs, endMs }: TimeSpan): string {
  const printClamped = (ms: number): string => new Date(Math.max(-dateMsMax, Math.min(ms, dateMsMax))).toISOString()
  const start = startMs === -Infinity ? 'up' : `from ${printClamped(startMs)}`
  return `${start} to ${printClamped(endMs)}`
}
