// Predicts how the blocks grow, and which limit they reach first. Each group of series has its own growth (growth.ts)
// and its own lifetime (lifetimes.ts). There is a group for each retention rule, whose index is its key, and a last one
// for all other series, which have the general retention. A lifetime keeps samples for `timeMs`, and removes them in
// steps of `stepMs`. A dense block is in Promhive's own, smaller format, and a plain one in that of Prometheus.
//
// Blocks are removed whole, so space and history oscillate. A disk must have room for the peaks of the space, and a
// user can rely only on the troughs of the history:
//
//   space under a time limit     /|/|/|/|   time + one block        history under a size limit   /|/|/|   what fits
//                               /           time                                                /         less one block
import type { StorageForecast } from '../../../../protocols/http/storage-responses.ts'
import { largest } from '../../../core/base/extremes.ts'
import { sumOfBytes } from '../../tsdb/sampling/draw.ts'
import { partOf, type StoredGroups } from '../../tsdb/sampling/stored-groups.ts'
import { measureGrowth, type Growth } from './growth.ts'
import { blockCounter, blockLengthAt, lifetimesOf, type Lifetime, type RetentionPolicy } from './lifetimes.ts'

export type ForecastFacts = Readonly<{
  nowMs: number
  /** Grouped by the policy's rules. */
  stored: StoredGroups
  policy: RetentionPolicy
  /** The retention's limit; 0 for none. */
  sizeBytes: number
  /** 0 if new blocks stay plain. */
  denseAfterMs: number
  /** The whole data directory. */
  usedBytes: number
  /** The part of the blocks that stays on the disk after they expire, because it has other hard links. */
  linkedBytes: number
  /** What counts for the size limit besides the blocks. */
  headAndLogBytes: number
  /** The free space beyond the disk's reserve; Infinity if it is unknown. */
  spareBytes: number
}>

const dayMs = 86_400_000
/** Later times are all reported as this one. */
const horizonMs = 1000 * 365 * dayMs
/** The time that the head and the log hold at most, as multiples of the shortest block's length. */
const inHeadBlocks = 1.5
const inLogBlocks = 1 / 3
const logBytesPerSample = 4

/** Null if no series gets samples, and no block is recent. */
export function forecast(facts: ForecastFacts): StorageForecast | null {
  const { stored, policy, sizeBytes, usedBytes, linkedBytes, spareBytes } = facts
  const model = new DiskModel(facts)
  const samplesPerMs = model.sum(({ samplesPerMs }) => samplesPerMs)
  if (samplesPerMs === 0) return null

  // The head and the log of a new server have yet to reach their size
  const shortestBlockMs = policy.blockLengthsFor(policy.generalMs)[0]!
  const usualHeadAndLogBytes =
    shortestBlockMs *
    (inHeadBlocks * model.sum(({ bytesPerMs }) => bytesPerMs) + inLogBlocks * samplesPerMs * logBytesPerSample)
  const headGrowthBytes = stored.blocks.length === 0 ? Math.max(0, usualHeadAndLogBytes - facts.headAndLogBytes) : 0

  // The size of the blocks at each limit
  const reusableBytes = Math.max(0, sumOfBytes(stored.blocks) - linkedBytes)
  const atLimit = {
    time: model.bytesOfHistory(policy, Infinity),
    size: sizeBytes > 0 ? Math.max(0, sizeBytes - facts.headAndLogBytes - headGrowthBytes) : Infinity,
    disk: Math.max(0, reusableBytes + spareBytes - headGrowthBytes),
  }
  const roomBytes = Math.min(atLimit.size, atLimit.disk)
  const otherBytes = Math.max(0, usedBytes - reusableBytes) + headGrowthBytes

  // The disk may also fill on the way to a size that fits, such as while new rules wait for their delay
  const fullInMs = model.timeUntilFull(atLimit.size)
  const first = atLimit.size < atLimit.time ? 'size' : 'time'
  const withoutDisk = atLimit[first] === Infinity ? 'none' : first
  const limit = fullInMs === null ? withoutDisk : 'disk'

  const sizeKeeps = limit === 'size' ? model.historyWithin(roomBytes) : null
  const fittingTimeMs = roomBytes === Infinity ? null : model.retentionWithin(roomBytes)
  const bytesPerMs = model.finalBytesPerMs()
  return {
    bytesPerDay: Math.round(bytesPerMs * dayMs),
    bytesPerSample: bytesPerMs / samplesPerMs,
    neededBytes: roundedOrNull(atLimit.time + otherBytes),
    roomBytes: roundedOrNull(roomBytes + otherBytes),
    limit,
    fitsMs: sizeKeeps?.leastMs ?? fittingTimeMs,
    keepsMsMax: sizeKeeps?.mostMs ?? null,
    fullInMs,
  }
}

/** What each group's blocks will take at most, by its key; Infinity if they grow without a limit. */
export function neededBytesByGroup(facts: ForecastFacts): number[] {
  return new DiskModel(facts).bytesByGroup(lifetimesOf(facts.policy), Infinity)
}

const roundedOrNull = (value: number): number | null => (Number.isFinite(value) ? Math.round(value) : null)

/** The stored samples of one group that expire together. */
type Piece = { readonly lifetime: Lifetime; readonly isDense: boolean; startMs: number; endMs: number; bytes: number }

class DiskModel {
  readonly #facts: ForecastFacts
  /** By the key of the group. */
  readonly #growths: readonly Growth[]

  constructor(facts: ForecastFacts) {
    this.#facts = facts
    this.#growths = lifetimesOf(facts.policy).map(({ key }) => measureGrowth(facts.stored, key, facts.nowMs))
  }

  sum(of: (growth: Growth) => number): number {
    return this.#growths.reduce((sum, growth) => sum + of(growth), 0)
  }

  /** The growth once blocks are merged and converted. */
  finalBytesPerMs(): number {
    const { policy, denseAfterMs } = this.#facts
    return lifetimesOf(policy).reduce((sum, { key, timeMs, stepMs }) => {
      const { bytesPerMs, bytesPerBlock, denseShare } = this.#growths[key]!
      const becomesDense = denseAfterMs > 0 && denseAfterMs < timeMs
      return sum + bytesPerMs * (becomesDense ? denseShare : 1) + bytesPerBlock / stepMs
    }, 0)
  }

  /** The most that blocks take when they reach back so far, at the present growth. */
  bytesOfHistory(policy: RetentionPolicy, historyMs: number): number {
    return this.bytesByGroup(lifetimesOf(policy), historyMs).reduce((sum, bytes) => sum + bytes)
  }

  bytesByGroup(lifetimes: readonly Lifetime[], historyMs: number): number[] {
    const { denseAfterMs, policy } = this.#facts
    const countBlocks = blockCounter(lifetimes, policy.blockLengthsFor(policy.generalMs)[0]!)
    return lifetimes.map(({ key, timeMs, stepMs }) => {
      const { bytesPerMs, bytesPerBlock, denseShare } = this.#growths[key]!
      const keptMs = Math.min(historyMs, timeMs + stepMs)
      if (bytesPerMs === 0) return 0
      if (keptMs === Infinity) return Infinity

      const plainMs = Math.min(keptMs, denseAfterMs || Infinity)
      const sampleBytes = bytesPerMs * (plainMs + denseShare * (keptMs - plainMs))
      return sampleBytes + bytesPerBlock * countBlocks(keptMs)
    })
  }

  /** The longest general retention whose blocks fit. Rules of the same length change with it. */
  retentionWithin(roomBytes: number): number {
    const { policy } = this.#facts
    const rules = policy.rules.map((rule) => (rule.timeMs === policy.generalMs ? { ...rule, timeMs: Infinity } : rule))
    return longestTime((generalMs) => this.bytesOfHistory({ ...policy, rules, generalMs }, Infinity) <= roomBytes)
  }

  /** How far back a size limit keeps samples: just after it has removed a block, and just before. */
  historyWithin(roomBytes: number): Readonly<{ leastMs: number; mostMs: number }> {
    const { policy, stored } = this.#facts
    const inBlocksMs = longestTime((historyMs) => this.bytesOfHistory(policy, historyMs) <= roomBytes)
    const lengths = policy.blockLengthsFor(policy.generalMs)
    const lifetimes = lifetimesOf(policy)
    const merged = lengths.filter((ms) => ms <= blockLengthAt(lifetimes, inBlocksMs - ms))
    // An imported block may be longer than any that a merge makes
    const removedMs = largest([...merged, ...stored.blocks.map(({ startMs, endMs }) => endMs - startMs)])
    // The head always has at least half of the shortest block
    const inHeadMs = lengths[0]! / 2
    return { leastMs: Math.max(0, inBlocksMs - removedMs) + inHeadMs, mostMs: inBlocksMs + inHeadMs }
  }

  /**
   * The time until only the disk's reserve is left; null if that never happens.
   * @param blockBytesMax what the size limit leaves for blocks.
   */
  timeUntilFull(blockBytesMax: number): number | null {
    const { nowMs, stored, policy, spareBytes, linkedBytes } = this.#facts
    if (spareBytes === Infinity) return null
    const lifetimes = lifetimesOf(policy)
    const general = lifetimes.at(-1)!
    const pieces = piecesOf(stored, lifetimes)
    const storedBytes = sumOfBytes(stored.blocks)

    const isFullAfter = (elapsedMs: number): boolean => {
      const atMs = nowMs + elapsedMs
      // While a rule waits for its delay, its series have the general retention
      const actual = (lifetime: Lifetime): Lifetime =>
        atMs < lifetime.fromMs ? { ...general, key: lifetime.key } : lifetime
      const oldBytes = pieces.reduce((sum, piece) => sum + this.#bytesLeft(piece, actual(piece.lifetime), atMs), 0)
      const newBytes = this.bytesByGroup(lifetimes.map(actual), elapsedMs).reduce((sum, bytes) => sum + bytes)
      const keptOldBytes = Math.min(oldBytes, Math.max(0, blockBytesMax - newBytes))
      // Blocks with other links are the oldest ones, and their removal frees nothing
      const freedBytes = Math.max(0, storedBytes - keptOldBytes - linkedBytes)
      return Math.min(newBytes, blockBytesMax) - freedBytes > spareBytes
    }

    // The space does not grow steadily, so the search goes forward, in steps that are small beside their time
    if (isFullAfter(0)) return 0
    for (let elapsedMs = 60_000; elapsedMs < horizonMs; elapsedMs *= 1.03)
      if (isFullAfter(elapsedMs)) return Math.round(elapsedMs)
    return null
  }

  /** The most that a piece takes at a later time. */
  #bytesLeft({ startMs, endMs, bytes, isDense }: Piece, lifetime: Lifetime, atMs: number): number {
    const { key, timeMs, stepMs, isByRule } = lifetime
    const { denseAfterMs } = this.#facts
    const isKeptWhole = !isByRule && atMs < endMs + timeMs
    const keptMs = endMs - (atMs - timeMs - stepMs)
    const keptShare = isKeptWhole ? 1 : Math.max(0, Math.min(1, keptMs / Math.max(1, endMs - startMs)))
    const becomesDense = !isDense && denseAfterMs > 0 && atMs >= endMs + denseAfterMs
    return bytes * keptShare * (becomesDense ? this.#growths[key]!.denseShare : 1)
  }
}

/** A server may have tens of thousands of blocks, so those that end at about the same time are joined. */
function piecesOf({ blocks }: StoredGroups, lifetimes: readonly Lifetime[]): Piece[] {
  const piecesMax = 200
  const spanMs = largest(blocks.map(({ endMs }) => endMs)) - (blocks[0]?.startMs ?? 0)
  const pieces = new Map<string, Piece>()
  for (const block of blocks) {
    const { startMs, endMs, isDense } = block
    for (const lifetime of lifetimes) {
      const bytes = partOf(block, lifetime.key)?.bytes
      if (bytes === undefined) continue
      const name = [lifetime.key, isDense, Math.floor((endMs * piecesMax) / spanMs)].join()
      const piece = pieces.get(name) ?? { lifetime, isDense, startMs, endMs, bytes: 0 }
      piece.endMs = Math.max(piece.endMs, endMs)
      piece.bytes += bytes
      pieces.set(name, piece)
    }
  }
  return [...pieces.values()]
}

/** Searches for the longest time that fits. */
function longestTime(fits: (ms: number) => boolean): number {
  let low = 0
  let high = horizonMs
  while (high - low > 1000) {
    const middle = (low + high) / 2
    if (fits(middle)) low = middle
    else high = middle
  }
  return Math.round(low)
}
