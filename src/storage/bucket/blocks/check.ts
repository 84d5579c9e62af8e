// Checks a block in the bucket (checksums.ts), and stores the outcome beside it. There it outlasts restarts, reaches
// all nodes of a hive, and is removed with the block. Thanos ignores both files.
//
//   ULID/promhive-check.json   when the last check began, and whether it has passed. It only saves downloads, so it
//                              need not be written
//   ULID/damage-mark.json      makes the block count as damaged in every listing, so that its local samples are
//                              uploaded again
import { utf8Bytes, utf8Text } from '../../../core/base/bytes.ts'
import { isDamage } from '../../tsdb/block/corrupt.ts'
import { uploadOf, type Bucket } from '../clients/bucket.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import { findDamage } from './checksums.ts'
import type { HistoryBlock } from './description.ts'
import { markAsDamaged, marks, removeMark } from './marks.ts'
import { lacksDescription } from './remove.ts'

/** `ageMsMax`: the result of an earlier check is reused if it is younger. With 0, the block is always downloaded. */
export type CheckRequest = Readonly<{ ulid: string; ageMsMax: number }>
/** `unknown`: another node is checking the block, or it has left the bucket. */
export type CheckResult = Readonly<{ kind: 'intact'; checkedMs: number } | { kind: 'damaged' | 'unknown' }>
/** The content of promhive-check.json. `hasPassed` is false while the check runs, and after it has failed. */
type CheckRecord = Readonly<{ bucket: string; startedMs: number; hasPassed: boolean }>

/** A check that has not ended after a minute plus the time for a download at this speed was interrupted. */
const bytesPerMsMin = 10_000
const startMsMax = 60_000

const recordKey = (ulid: string): string => `${ulid}/promhive-check.json`

/**
 * Throws as the bucket does.
 * @param isOwn false for the block of another server. It gets no promhive-check.json, but may get a damage mark.
 */
export async function checkBlock(
  block: HistoryBlock,
  { ageMsMax, isOwn }: Readonly<{ ageMsMax: number; isOwn: boolean }>,
  { bucket, clock }: Readonly<{ bucket: Bucket; clock: Pick<Clock, 'nowMs'> }>,
): Promise<CheckResult> {
  const { ulid, indexBytes, segmentBytes } = block
  const key = recordKey(ulid)
  const lastCheck = ageMsMax === 0 ? null : await readRecord(bucket, key)
  const startedMs = Math.floor(clock.nowMs())
  if (lastCheck !== null) {
    const ageMs = Math.abs(startedMs - lastCheck.startedMs)
    const sizeBytes = segmentBytes.reduce((sum, bytes) => sum + bytes, indexBytes)
    if (lastCheck.hasPassed && ageMs < ageMsMax) return { kind: 'intact', checkedMs: lastCheck.startedMs }
    const checkMsMax = startMsMax + sizeBytes / bytesPerMsMin
    const mayStillRun = !lastCheck.hasPassed && ageMs < checkMsMax
    if (mayStillRun) return { kind: 'unknown' }
  }

  /**
   * Stores the state of the check. Returns false if the block is gone: a file that is written after its removal would
   * look like an abandoned upload.
   */
  const storeState = async ({ hasPassed }: Readonly<{ hasPassed: boolean }>): Promise<boolean> => {
    // A block without its meta.json (its description) is being removed
    if (await lacksDescription(bucket, ulid)) return false
    // Errors are ignored: local blocks wait for this check before they expire, and a full bucket must not stop that
    if (isOwn) await writeRecord(bucket, key, { startedMs, hasPassed }).catch(() => {})
    return true
  }

  const existsBefore = await storeState({ hasPassed: false })
  if (!existsBefore) return { kind: 'unknown' }

  // The bytes may have changed on their way here, so damage is confirmed by a second download
  let damage = await findDamage(bucket, block)
  if (damage) damage = await findDamage(bucket, block)

  const existsAfter = await storeState({ hasPassed: damage === null })
  if (!existsAfter) return { kind: 'unknown' }
  if (damage === null) return { kind: 'intact', checkedMs: startedMs }
  await markAsDamaged(bucket, ulid, damage, clock.nowMs())
  return { kind: 'damaged' }
}

/** Voids the outcome of earlier checks, after the block's files were replaced. Throws as the bucket does. */
export async function forgetChecks(bucket: Bucket, ulid: string): Promise<void> {
  // This reads as a check that was interrupted long ago, so the next one downloads the block
  await writeRecord(bucket, recordKey(ulid), { startedMs: 0, hasPassed: false })
  await removeMark(bucket, ulid, marks.damage)
}

function writeRecord(bucket: Bucket, key: string, outcome: Omit<CheckRecord, 'bucket'>): Promise<void> {
  return bucket.put(key, uploadOf(utf8Bytes(JSON.stringify({ bucket: bucket.name, ...outcome }))))
}

/** Null if there is none, or it cannot be understood, or it was copied here from another bucket. */
async function readRecord(bucket: Bucket, key: string): Promise<CheckRecord | null> {
  try {
    const text = utf8Text(await bucket.get(key))
    const { bucket: name, startedMs, hasPassed } = (JSON.parse(text) ?? {}) as Record<string, unknown>
    if (name !== bucket.name || typeof startedMs !== 'number') return null
    return { bucket: name, startedMs, hasPassed: hasPassed === true }
  } catch (thrown) {
    if (!(thrown instanceof SyntaxError) && !isDamage(thrown)) throw thrown
    return null
  }
}
