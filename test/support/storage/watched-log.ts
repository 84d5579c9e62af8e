// The embedded log on a simulated disk whose reads are counted, and whose asynchronous operations a test can hold open.
import { openEmbeddedLog, type EmbeddedLog, type EmbeddedLogOptions } from '../../../cluster/embedded/log.ts'
import { readFailureOf } from '../../../cluster/read-failure.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import type { Disk, DiskFile } from '../../../src/core/ports/disk.ts'
import { simulatedDisk, type SimulatedDisk } from '../../../src/core/ports/simulated/disk.ts'

type Operation = 'writeSynced' | 'sync' | 'syncNames'

export function watchedDisk() {
  const disk = simulatedDisk(seededRng(1))
  const open = disk.open.bind(disk)
  const syncNames = disk.syncNames.bind(disk)
  const held = new Map<Operation, Promise<void>>()
  const openFiles = new Set<DiskFile>()
  /** The size of each read. */
  const reads: number[] = []
  return Object.assign(disk, {
    openFiles,
    reads,
    /** Delays all operations of a kind until the returned function is called. */
    hold(operation: Operation): () => void {
      const { promise, resolve } = Promise.withResolvers<void>()
      held.set(operation, promise)
      return resolve
    },
    syncNames: async (path) => (await held.get('syncNames'), syncNames(path)),
    open(path, mode): DiskFile {
      const file = open(path, mode)
      openFiles.add(file)
      return {
        ...file,
        read: (into, position) => (reads.push(into.length), file.read(into, position)),
        writeSynced: async (parts, position) => (await held.get('writeSynced'), file.writeSynced(parts, position)),
        sync: async () => (await held.get('sync'), file.sync()),
        close: () => (openFiles.delete(file), file.close()),
      }
    },
  })
}

/** The states in which a power failure at this moment may leave a disk. */
export function afterCrashes(disk: SimulatedDisk): SimulatedDisk[] {
  const copies = Array.from({ length: 16 }, (_, seed) => disk.copy(seededRng(seed)))
  for (const copy of copies) copy.crash()
  return copies
}

/** With one shard, a segment holds four records of `append`. */
export const openSmallLog = (disk: Disk, options: Partial<EmbeddedLogOptions> = {}): Promise<EmbeddedLog> =>
  openEmbeddedLog({ disk, directory: '/wal', segmentBytes: 120 + 4 * 72, ...options })

export const segmentPath = (number: number): string => `/wal/0000000${number}.log`

/** Eight bytes, so the record takes 72 in its file. */
export const bodyOf = (sequence: number): Buffer => Buffer.from(`body ${sequence}`.padEnd(8))

export const append = (log: EmbeddedLog, sequence: number, shard = 0) =>
  log.append(shard, bodyOf(sequence), { publisher: 1, sequence })

/** Appends the records 1 to `count`, each in a commit of its own. */
export async function filledLog(count: number, options: Partial<EmbeddedLogOptions> = {}) {
  const disk = watchedDisk()
  const log = await openSmallLog(disk, options)
  for (let sequence = 1; sequence <= count; sequence++) await append(log, sequence)
  return { disk, log }
}

/** A character for each offset of a shard: `+` is readable, `x` is damaged, and `-` is trimmed. */
export async function contentsOf(log: EmbeddedLog, shard = 0): Promise<string> {
  let contents = ''
  for (let offset = 1; offset <= log.end(shard); offset++) {
    try {
      const { value } = await log.read(shard, offset)[Symbol.asyncIterator]().next()
      contents += value.offset === offset && bodyOf(value.sequence).equals(value.bytes) ? '+' : '?'
    } catch (thrown) {
      contents += { corrupt: 'x', truncated: '-' }[readFailureOf(thrown).kind]
    }
  }
  return contents
}
