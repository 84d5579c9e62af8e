// Checks the checksums of a block on the local disk.
import { unlessUnusable } from '../../../core/base/file-errors.ts'
import { finishSteps, type Steps } from '../../../core/base/steps.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { SeriesEntry } from '../index/reader.ts'
import { PageCache } from './pages.ts'
import { BlockReader } from './reader.ts'

const cacheBytes = 1 << 20
/** The generator yields after about this many bytes, so that its thread can do other work. */
const bytesPerStep = 256 << 10
/** Finding a series, chunk or posting list takes about as long as checking this many bytes. */
const lookupBytes = 256

/**
 * Checks every checksum of a block that a query could meet, without decoding samples. It opens the block again, because
 * a reader in use has parts of it in memory. Throws an error for which `damagedFileOf` names the file.
 */
export function* verifyBlock(disk: Disk, path: string): Steps {
  const block = BlockReader.open(disk, new PageCache(cacheBytes), path)
  const { index, chunks } = block
  let bytesSinceYield = 0
  try {
    // Each part of the index is checked when it is read. This getter reads the symbols
    void index.symbols
    yield

    for (const name of index.table.names()) {
      for (const [, offset] of index.table.values(name)) {
        bytesSinceYield += lookupBytes + index.postings(offset).byteLength
        for (; bytesSinceYield >= bytesPerStep; bytesSinceYield -= bytesPerStep) yield
      }
    }

    const entry = new SeriesEntry()
    for (const ref of index.allPostings()) {
      index.series(ref, entry)
      for (let i = 0; i < entry.chunkCount; i++) bytesSinceYield += lookupBytes + chunks.verify(entry.chunkRefs[i]!)
      for (; bytesSinceYield >= bytesPerStep; bytesSinceYield -= bytesPerStep) yield
    }
  } finally {
    block.close()
  }
}

/** Runs `verifyBlock` without pauses. Throws only if the system lacks resources, such as file descriptors. */
export function isIntactBlock(disk: Disk, path: string): boolean {
  // `unlessUnusable` returns null for files that are missing or damaged
  return unlessUnusable(() => finishSteps(verifyBlock(disk, path))) !== null
}
