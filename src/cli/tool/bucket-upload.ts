// `bucket upload`: brings the blocks of a data directory or a backup into a bucket. The directory is only read.
//
// A bucket can take neither tombstones nor overlapping blocks, such as those of shards. So each group of overlapping
// blocks is merged into one. The merged block lists a source id that is derived from the group's blocks, by which a
// later run recognizes and skips the group.
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { sourceNumber } from '../../storage/bucket/blocks/description.ts'
import { findLocalDamage } from '../../storage/bucket/blocks/local-check.ts'
import { uploadBlock } from '../../storage/bucket/blocks/upload.ts'
import type { Bucket } from '../../storage/bucket/clients/bucket.ts'
import { stayingBlocks, type Catalog } from '../../storage/bucket/catalog.ts'
import { overlap } from '../../storage/bucket/block-choice.ts'
import { deletionsPrefix } from '../../storage/bucket/deletions.ts'
import { FetchedFiles } from '../../storage/bucket/fetched-files.ts'
import { Fetcher } from '../../storage/bucket/fetcher.ts'
import { rangeOf, touches } from '../../storage/bucket/ranges.ts'
import { HistoryReader } from '../../storage/bucket/open-blocks.ts'
import { lineageOf } from '../../storage/bucket/identity/lineage.ts'
import { renamed, withSharedPast } from '../../storage/bucket/identity/renamed-catalog.ts'
import { prepareUpload, type CollectedWindow, type WindowDependencies } from '../../storage/bucket/window.ts'
import { labelsEqual, labelsFrom, printLabels, type Labels } from '../../core/model/labels.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { isDamage } from '../../storage/tsdb/block/corrupt.ts'
import { blockNames, openBlocks } from '../../storage/tsdb/block/directory.ts'
import { byPrecedence, readMeta, type BlockMeta } from '../../storage/tsdb/block/meta.ts'
import { PageCache } from '../../storage/tsdb/block/pages.ts'
import { ulidFrom } from '../../storage/tsdb/block/ulid.ts'
import type { OpenedBucket } from './bucket.ts'
import { exitCodes } from './check/io.ts'
import type { ProgressBar } from './tool-io.ts'

export type UploadFlags = Readonly<{ label: Readonly<Record<string, string>>; dryRun: boolean }>
/** Blocks that overlap, directly or through others, with their total time range and size. */
type Group = { readonly metas: BlockMeta[]; readonly minTime: number; maxTime: number; bytes: number }

export async function uploadDirectory(
  { bucket, catalog: listed, ports }: OpenedBucket,
  from: string,
  flags: UploadFlags,
  { print, progress }: Readonly<{ print: (line: string) => void; progress: ProgressBar }>,
): Promise<number> {
  const { disk, clock, temporary } = ports
  const labels = externalLabels(flags.label, 'upload', 'label')
  // A label set that is pasted from a query, as in --label={a="b",c="d"}, would become one label with the name `{a`
  const wrong = Object.keys(flags.label).find((name) => /^[\s{]|\s$/.test(name))
  if (wrong !== undefined)
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot upload with a label named "${wrong}": give one --label=NAME=VALUE for each label`,
    )

  // The catalog lists the bucket. View it as a server with these labels does: the lineage says which other labels that
  // server had before, and their blocks count as its own
  const lineage = lineageOf(listed, Infinity, labels)
  const catalog = withSharedPast(renamed(listed, lineage), lineage, { externalLabels: labels, replicaLabels: [] })
  const { groups, problems } = groupsIn(disk, from)
  // The source ids, as numbers, of this server's blocks that are not marked for deletion
  const uploadedSources = new Set(
    stayingBlocks(catalog.entries).flatMap((block) => (labelsEqual(block.labels, labels) ? [...block.sources] : [])),
  )

  // The merge reads the bucket's blocks, to find out which samples are there already
  const files = new FetchedFiles(disk, `${temporary}/fetched`, Infinity)
  const reader = new HistoryReader(new Fetcher(bucket, files), { externalLabels: labels, replicaLabels: [] })
  const deps: WindowDependencies = { disk, clock, catalog, labels, node: '', open: (block) => reader.open(block) }

  const totalBytes = groups.reduce((sum, { bytes }) => sum + bytes, 0)
  let doneBytes = 0
  let uploaded = 0
  let skipped = 0
  let damaged = problems.length
  try {
    for (const { metas, minTime, maxTime, bytes } of groups) {
      // The same labels and blocks always give the same source id
      const source = ulidFrom(maxTime, JSON.stringify([labels, metas.map(({ ulid, stats }) => [ulid, stats])]))
      // The order decides which sample is kept if several blocks have one with the same time
      const parts = metas.sort(byPrecedence).map(({ ulid }) => ulid)
      const window = {
        startMs: minTime,
        endMs: maxTime,
        directory: `${temporary}/merged`,
        from,
        parts,
        source,
        deletions: [],
      }

      const ready = `${temporary}/ready`
      const ulid = uploadedSources.has(sourceNumber(source)) ? null : await mergeGroup(window, ready, deps)
      if (ulid instanceof Error) {
        problems.push(`cannot upload ${parts.join(', ')}: ${ulid.message}`)
        damaged += metas.length
      } else if (ulid === null) skipped += metas.length
      else if (flags.dryRun) uploaded += metas.length
      else {
        // The merged block has another size than the group, so its progress is capped until the upload has ended
        const counting = countingBytes(bucket, (sent) => progress(doneBytes + Math.min(sent, bytes - 1), totalBytes))
        // In Thanos' terms: uploaded by a server rather than a compactor, and not downsampled
        const description = { labels, source: 'sidecar', resolutionMs: 0, nowMs: clock.nowMs() } as const
        await uploadBlock(counting, disk, `${ready}/${ulid}`, readMeta(disk, `${ready}/${ulid}`), description)
        uploaded += metas.length
      }

      disk.remove(ready)
      // Keep only the bucket's blocks that later groups can overlap, and free what was fetched of the others
      reader.use(catalog.blocks.filter((block) => block.maxTime > maxTime))
      progress((doneBytes += bytes), totalBytes)
    }
  } finally {
    reader.close()
    files.close()
    disk.remove(temporary)
  }

  print(
    `${uploaded} of ${uploaded + skipped + damaged} blocks ${flags.dryRun ? 'would be ' : ''}uploaded as ${printLabels(labels)}${skipped > 0 && damaged === 0 ? '; the bucket had the samples of the others' : ''}`,
  )

  printWarnings(catalog, { labels, groups, dryRun: flags.dryRun }, print)
  if (problems.length > 0) throw new PromhiveError('STORAGE_CORRUPT', problems.join('\n'))
  return exitCodes.success
}

/**
 * Merges a group into a block in `ready`, and returns its name; null if the bucket has all samples. Damage is returned
 * and not thrown, because it must not stop the upload of other groups.
 */
async function mergeGroup(
  window: CollectedWindow,
  ready: string,
  deps: WindowDependencies,
): Promise<string | null | Error> {
  try {
    await prepareUpload(window, ready, deps)
  } catch (thrown) {
    if (!isDamage(thrown)) throw thrown
    return thrown
  }

  const [ulid] = deps.disk.exists(ready) ? blockNames(deps.disk, ready) : []
  return ulid === undefined ? null : ((await findLocalDamage(ready, ulid, deps)) ?? ulid)
}

/** Warns of labels that may be wrong, and of deletions in the bucket that also hide the uploaded samples. */
function printWarnings(
  catalog: Catalog,
  { labels, groups, dryRun }: Readonly<{ labels: Labels; groups: readonly Group[]; dryRun: boolean }>,
  print: (line: string) => void,
): void {
  const servers = new Set(catalog.entries.map(({ block }) => printLabels(block.labels)))
  // A mistyped or missing label looks like the labels of a new server
  if (dryRun && servers.size > 0 && !servers.has(printLabels(labels)))
    print(`these labels would be those of a new server: the bucket has ${[...servers].sort().join(', ')}`)

  for (const deletion of catalog.deletions)
    if ((deletion.ofAllServers || labelsEqual(deletion.owner, labels)) && touches(groups.map(rangeOf), deletion))
      print(
        `samples that match ${deletionsPrefix}${deletion.id}.json stay deleted: to replace them, backfill the server's data directory`,
      )
}

/**
 * Converts the values of --label or a similar flag. Values may be quoted, as Thanos' tools require. `verb` and `flag`
 * are for the error message.
 */
export function externalLabels(given: UploadFlags['label'], verb: string, flag: string): Labels {
  const pairs = Object.entries(given).map(([name, value]): [string, string] => [name, value.replace(/^"(.*)"$/s, '$1')])
  if (pairs.length === 0 || pairs.some(([, value]) => value === ''))
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot ${verb} without --${flag}=NAME=VALUE for each external label of the server`,
    )
  return labelsFrom(pairs)
}

/** Oldest first. `problems` are those of blocks that cannot be opened. Throws if there are no blocks. */
function groupsIn(disk: Disk, directory: string): Readonly<{ groups: Group[]; problems: string[] }> {
  const { blocks, broken } = openBlocks(disk, new PageCache(0), directory)
  const groups: Group[] = []
  for (const block of blocks) {
    const { meta, sizeBytes } = block
    block.close()
    if (groups.length === 0 || overlap(rangeOf(groups.at(-1)!), rangeOf(meta)) === null)
      groups.push({ metas: [], minTime: meta.minTime, maxTime: meta.maxTime, bytes: 0 })
    const group = groups.at(-1)!
    group.metas.push(meta)
    group.maxTime = Math.max(group.maxTime, meta.maxTime)
    group.bytes += sizeBytes
  }

  const problems = broken.map(({ ulid, error }) => `cannot upload block ${ulid}: ${messageOf(error)}`)
  if (groups.length + problems.length === 0)
    throw new PromhiveError(
      'NOT_FOUND',
      `cannot upload ${directory}: it has no blocks. Name the parent directory of the blocks`,
    )
  return { groups, problems }
}

/** @param onSent gets the bytes that the bucket has read so far. */
function countingBytes(bucket: Bucket, onSent: (bytes: number) => void): Pick<Bucket, 'put' | 'get'> {
  let sent = 0
  return {
    get: (key, range) => bucket.get(key, range),
    async put(key, { sizeBytes, read }) {
      await bucket.put(key, { sizeBytes, read: (offset, length) => (onSent(sent + offset), read(offset, length)) })
      sent += sizeBytes
    },
  }
}
