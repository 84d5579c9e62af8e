// Uploads a block as Thanos does: chunks, index, and meta.json last, because readers ignore a block without this file.
// Source: thanos pkg/block/block.go, Upload.
import { utf8Bytes, utf8Text } from '../../../core/base/bytes.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { labelsToObject, type Labels } from '../../../core/model/labels.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { listNumbered } from '../../../core/ports/foreign-files.ts'
import { encodeMeta, type BlockMeta } from '../../tsdb/block/meta.ts'
import { uploadOf, type Bucket, type UploadSource } from '../clients/bucket.ts'

export type UploadedAs = Readonly<{
  /** The external labels. */
  labels: Labels
  /** Which program wrote the block: Thanos distinguishes blocks of a sidecar from those of its compactor. */
  source: 'sidecar' | 'compactor'
  /** The distance of downsampled points; 0 for raw samples. */
  resolutionMs: number
  nowMs: number
}>

const comparedAtOnceBytes = 4 << 20

/**
 * A block that is already complete in the bucket is overwritten with the same bytes. Throws as the bucket and the disk
 * do.
 */
export async function uploadBlock(
  bucket: Pick<Bucket, 'put' | 'get'>,
  disk: Disk,
  directory: string,
  meta: BlockMeta,
  uploadedAs: UploadedAs,
): Promise<void> {
  const segments = listNumbered(disk, `${directory}/chunks`).map((name) => `chunks/${name}`)
  const files = [...segments, 'index'].map((path) => ({
    rel_path: path,
    size_bytes: disk.stat(`${directory}/${path}`).sizeBytes,
  }))

  for (const { rel_path: path, size_bytes: sizeBytes } of files) {
    const file = disk.open(`${directory}/${path}`, 'read')
    const source: UploadSource = {
      sizeBytes,
      read(offset, length) {
        const bytes = new Uint8Array(length)
        if (file.read(bytes, offset) < length)
          throw new PromhiveError('STORAGE_CORRUPT', `cannot upload ${file.path}: it no longer has ${sizeBytes} bytes`)
        return bytes
      },
    }
    try {
      await bucket.put(`${meta.ulid}/${path}`, source)
    } catch (thrown) {
      // Some buckets refuse to overwrite objects. That is no failure if an interrupted upload has left the same bytes
      const isAlreadyStored = await isStored(bucket, `${meta.ulid}/${path}`, source).catch(() => false)
      if (!isAlreadyStored) throw thrown
    } finally {
      file.close()
    }
  }
  await bucket.put(`${meta.ulid}/meta.json`, uploadOf(encodeThanosMeta(meta, files, uploadedAs)))
}

/** Whether the bucket's object begins with the bytes of the source. */
async function isStored(bucket: Pick<Bucket, 'get'>, key: string, { sizeBytes, read }: UploadSource): Promise<boolean> {
  for (let offset = 0; offset < sizeBytes; offset += comparedAtOnceBytes) {
    const length = Math.min(comparedAtOnceBytes, sizeBytes - offset)
    const storedBytes = await bucket.get(key, { offset, length })
    if (Buffer.compare(storedBytes, read(offset, length)) !== 0) return false
  }
  // For an empty source no request was made, so the object may not exist
  return sizeBytes > 0
}

function encodeThanosMeta(
  meta: BlockMeta,
  files: readonly Readonly<{ rel_path: string; size_bytes: number }>[],
  { labels, source, resolutionMs, nowMs }: UploadedAs,
): Uint8Array {
  // `shard` is Promhive's own key for local blocks. With null, it is left out of the uploaded meta.json
  const localMeta = JSON.parse(utf8Text(encodeMeta({ ...meta, shard: null }))) as Record<string, unknown>
  const thanos = {
    version: 1,
    labels: labelsToObject(labels),
    downsample: { resolution: resolutionMs },
    source,
    files: [...files, { rel_path: 'meta.json' }],
    index_stats: {},
    upload_time: new Date(nowMs).toISOString(),
  }
  return utf8Bytes(JSON.stringify({ ...localMeta, thanos }, null, '\t') + '\n')
}
