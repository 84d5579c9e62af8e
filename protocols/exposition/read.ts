// Reads an exposition of any format as entries.
import type { ReusedBuckets } from '../../src/core/model/bucket-pool.ts'
import { convertClassicHistograms } from './classic.ts'
import { EntryCursor, type ExpositionCursor } from './cursor.ts'
import { readTextEntries, type MetricEntry, type ReadOptions } from './entries.ts'
import type { ExpositionFormat } from './formats.ts'
import { readOpenMetrics2Entries } from './openmetrics2.ts'
import { ProtobufCursor, readProtobufEntries } from './protobuf.ts'

/** Throws PromhiveError SCRAPE with a position where the body is broken; entries before that are yielded. */
export function readEntries(body: Uint8Array, format: ExpositionFormat, options: ReadOptions): Iterable<MetricEntry> {
  if (format === 'protobuf') return readProtobufEntries(body, options)
  if (format === 'openmetrics2') return readOpenMetrics2Entries(body, options)
  const entries = readTextEntries(body, format, options)
  return options.convertClassic ? convertClassicHistograms(entries, options.keepClassic) : entries
}

/**
 * @param seed for the hashes that identify series (fingerprint.ts).
 * @param buckets reusable memory for the buckets of native histograms. Only the protobuf format uses it.
 */
export function openCursor(
  body: Uint8Array,
  format: ExpositionFormat,
  options: ReadOptions,
  seed: number,
  buckets: ReusedBuckets | null = null,
): ExpositionCursor {
  return format === 'protobuf'
    ? new ProtobufCursor(body, options, seed, buckets)
    : new EntryCursor(readEntries(body, format, options), seed)
}
