// `tsdb analyze --estimate-dense`: estimates the space that dense blocks, Promhive's own smaller block format, would
// save, and lists the metrics and jobs that take the most bytes. Plain blocks are those in Prometheus' format.
import { PromhiveError } from '../../../core/base/errors.ts'
import { unlessAbsent } from '../../../core/base/file-errors.ts'
import { finishSteps } from '../../../core/base/steps.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { sampleBlock } from '../../../storage/tsdb/sampling/block-sample.ts'
import {
  estimateContents,
  factsOf,
  type BlockFacts,
  type Contents,
  type NamedBytes,
} from '../../../storage/tsdb/sampling/contents.ts'
import { sumOfBytes } from '../../../storage/tsdb/sampling/draw.ts'
import { oneLine, sizeText } from '../terminal-text.ts'
import type { AnalyzeOptions } from './analyze.ts'
import { openAllBlocks, openOneBlock, readSelector } from '../../../storage/offline/database.ts'

/** Covers all blocks unless one is named. Only reads, so a Prometheus or Promhive may be running on the directory. */
export async function estimateDense(
  disk: Disk,
  path: string,
  { blockId, limit, match }: Omit<AnalyzeOptions, 'extended'>,
  print: (line: string) => void,
): Promise<void> {
  const matchers = match === '' ? [] : readSelector(match)
  const readers = blockId === '' ? openAllBlocks(disk, path) : [openOneBlock(disk, path, blockId)]
  if (readers.length === 0) throw new PromhiveError('NOT_FOUND', 'no blocks found')

  try {
    const blocks = readers.map(({ meta, sizeBytes }) => factsOf(meta, sizeBytes))
    // The estimate comes from a sample of each block's series. A block that a server has removed meanwhile gives null
    const contents = await estimateContents(
      blocks,
      { matchers, limit, estimatesDense: true },
      async (ulid, options) => {
        const reader = readers.find(({ meta }) => meta.ulid === ulid)!
        return unlessAbsent(() => finishSteps(sampleBlock(reader, options)))
      },
    )
    for (const line of reportLines(blocks, contents, match)) print(line)
  } finally {
    for (const reader of readers) reader.close()
  }
}

function* reportLines(blocks: readonly BlockFacts[], contents: Contents, match: string): Iterable<string> {
  const { plain = [], dense = [] } = Object.groupBy(blocks, ({ isDense }) => (isDense ? 'dense' : 'plain'))
  yield `Plain blocks: ${plain.length}, ${sizeText(sumOfBytes(plain))}`
  yield `Dense blocks: ${dense.length}, ${sizeText(sumOfBytes(dense))}`
  if (match !== '') yield `Matcher: ${match}`
  yield `Sampled series: ${contents.sampledSeries}`
  if (contents.skippedBlocks > 0) yield `Blocks that were removed meanwhile: ${contents.skippedBlocks}`

  if (contents.dense === null) {
    yield `No estimate for dense blocks: ${plain.length === 0 ? 'all blocks are dense' : 'too few samples'}`
  } else {
    const { plainBytes, denseBytes } = contents.dense
    const percent = Math.round(100 * (1 - denseBytes / plainBytes))
    yield `Estimated size as dense blocks: ${sizeText(denseBytes)} instead of ${sizeText(plainBytes)} (${percent}% less)`
  }

  yield* rankingLines('Metrics', contents.metrics)
  yield* rankingLines('Jobs', contents.jobs)
}

function* rankingLines(title: string, rows: readonly NamedBytes[]): Iterable<string> {
  yield ''
  yield `${title} with the most bytes (estimated):`
  for (const { name, bytes } of rows) yield `${sizeText(bytes).padStart(8)}  ${oneLine(name) || '(none)'}`
}
