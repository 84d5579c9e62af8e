// `bucket mark` and `cleanup`, with the flags of `thanos tools bucket`. They work on the list of files, not on the
// catalog, so that damaged blocks can be marked and removed too. Source: thanos cmd/thanos/tools_bucket.go,
// pkg/compact/clean.go.
import { PromhiveError } from '../../core/base/errors.ts'
import { silentLogger } from '../../core/base/logger.ts'
import {
  abandonedAfterMs,
  markAsDamaged,
  markForNoCompaction,
  markForNoDownsampling,
  marks,
  removeMark,
  type Mark,
} from '../../storage/bucket/blocks/marks.ts'
import { lacksDescription, removeBlocks, type BucketRemoval } from '../../storage/bucket/blocks/remove.ts'
import type { Bucket, BucketObject } from '../../storage/bucket/clients/bucket.ts'
import { CatalogReader, readDeletionMark, stayingBlocks } from '../../storage/bucket/catalog.ts'
import { mergedFrom, SuccessorChecks } from '../../storage/bucket/successors.ts'
import { isUlid } from '../../storage/tsdb/block/ulid.ts'
import { exitCodes } from './check/io.ts'
import { bytesText, timeText } from './tsdb/table.ts'

export type MarkFlags = Readonly<{
  id: readonly string[]
  marker: Mark
  details: string
  remove: boolean
  dryRun: boolean
}>
export type CleanupFlags = Readonly<{ deleteDelay: number; dryRun: boolean }>
type Print = (line: string) => void

/** The output of a tool is its log. */
function removeBlock(bucket: Bucket, block: BucketRemoval, nowMs: number): Promise<void> {
  return removeBlocks({ bucket, clock: { nowMs: () => nowMs }, logger: silentLogger }, [block])
}

const writers: Record<Mark, (bucket: Bucket, ulid: string, details: string, nowMs: number) => Promise<void>> = {
  [marks.deletion]: (bucket, ulid, details, nowMs) =>
    removeBlock(bucket, { ulid, reason: 'requested', details }, nowMs),
  [marks.damage]: markAsDamaged,
  [marks.noCompaction]: markForNoCompaction,
  [marks.noDownsampling]: markForNoDownsampling,
}

/** Changes nothing unless all blocks exist. An existing mark is kept, so that its delete delay does not start again. */
export async function markBlocks(
  bucket: Bucket,
  { id, marker, details, remove, dryRun }: MarkFlags,
  nowMs: number,
  print: Print,
): Promise<number> {
  if (!remove && details === '')
    throw new PromhiveError('CONFIG_INVALID', 'cannot mark blocks without --details, which says why')
  const blocks = await filesByBlock(bucket)
  const ulids = new Set(id.map((ulid) => ulid.toUpperCase()))
  for (const ulid of ulids)
    if (!blocks.has(ulid)) throw new PromhiveError('NOT_FOUND', `cannot mark ${ulid}: ${bucket.name} has no such block`)
  for (const ulid of ulids) {
    const isMarked = blocks.get(ulid)!.some(({ key }) => key === `${ulid}/${marker}`)
    if (isMarked !== remove) print(`${ulid} has ${isMarked ? `${marker} already` : `no ${marker}`}`)
    else {
      if (!dryRun) await (remove ? removeMark(bucket, ulid, marker) : writers[marker](bucket, ulid, details, nowMs))
      print(`${ulid}: ${marker} ${dryRun ? 'would be' : 'is'} ${remove ? 'removed' : 'written'}`)
    }
  }
  return exitCodes.success
}

/** Removes blocks whose delete delay is over, and uploads that have not been continued for two days. */
export async function cleanBucket(
  bucket: Bucket,
  { deleteDelay, dryRun }: CleanupFlags,
  nowMs: number,
  print: Print,
): Promise<number> {
  if (deleteDelay < 0) throw new PromhiveError('CONFIG_INVALID', 'cannot use a negative --delete-delay')
  const done = dryRun ? 'would be removed' : 'removed'
  let count = 0
  let bytes = 0
  const mayBeLastCopy = await lastCopyTest(bucket, nowMs, dryRun)
  for (const [ulid, files] of await filesByBlock(bucket)) {
    const has = (name: string): boolean => files.some(({ key }) => key === `${ulid}/${name}`)
    const markedMs = has(marks.deletion) ? await readDeletionMark(bucket, ulid) : null
    if (markedMs === null && has('meta.json')) continue
    const state = markedMs === null ? 'half uploaded' : 'marked for deletion'
    // The name of a block does not tell its age, because Promhive names blocks by the end of their samples
    const writtenMs = files.reduce((newest, { modifiedMs = NaN }) => Math.max(newest, modifiedMs), -Infinity)
    const dueMs = markedMs === null ? writtenMs + abandonedAfterMs : markedMs + deleteDelay
    if (Number.isNaN(dueMs)) print(`${ulid}: ${state}, stays because the bucket does not say since when`)
    else if (dueMs > nowMs) print(`${ulid}: ${state}, stays until ${timeText(dueMs, true)}`)
    else if (markedMs === null && !(await lacksDescription(bucket, ulid)))
      print(`${ulid}: stays because it has a meta.json, which the bucket did not list`)
    else if (await mayBeLastCopy(ulid))
      print(`${ulid}: ${state}, stays because the block that replaces it has not passed its check`)
    else {
      const block: BucketRemoval =
        markedMs === null ? { ulid, reason: 'partial', cause: 'abandoned' } : { ulid, reason: 'marked', markedMs }
      if (!dryRun) await removeBlock(bucket, block, nowMs)
      print(`${ulid}: ${state}, ${done}`)
      count++
      for (const { sizeBytes } of files) bytes += sizeBytes
    }
  }
  print(`${count} ${count === 1 ? 'block' : 'blocks'} ${done}, ${bytesText(bytes, true)}`)
  return exitCodes.success
}

/** Tests whether a block was merged into one that may be damaged. A dry run knows only damage that is recorded. */
async function lastCopyTest(
  bucket: Bucket,
  nowMs: number,
  dryRun: boolean,
): Promise<(ulid: string) => Promise<boolean>> {
  const clock = { nowMs: () => nowMs }
  const catalog = await new CatalogReader(bucket, clock).read()
  const blocks = new Map(catalog.entries.map(({ block }) => [block.ulid, block]))
  const damaged = catalog.damaged.map(({ block }) => block)
  const staying = stayingBlocks(catalog.entries)
  const checks = new SuccessorChecks({ bucket, clock, passed: new Set() })

  return async (ulid) => {
    const block = blocks.get(ulid)
    if (block === undefined) return false
    if (mergedFrom(block, damaged).length > 0) return true
    return !dryRun && !(await checks.areIntact(mergedFrom(block, staying)))
  }
}

async function filesByBlock(bucket: Bucket): Promise<Map<string, BucketObject[]>> {
  const pages: (readonly BucketObject[])[] = []
  for await (const page of bucket.list('')) pages.push(page)
  const files = pages.flat().filter(({ key }) => key[26] === '/' && isUlid(key.slice(0, 26)))
  return Map.groupBy(files, ({ key }) => key.slice(0, 26))
}
