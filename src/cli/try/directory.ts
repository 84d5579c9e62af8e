// Creates the temporary directory of `promhive try`, the only one to which a trial writes, and limits its size.
import { mkdtempSync, readdirSync, rmSync, statfsSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { measureSpace } from '../../core/ports/node/disk-space.ts'

const mebibyte = 2 ** 20
const gibibyte = 2 ** 30

/** The size to which the directory may grow on any file system. */
const bytesAlwaysAllowed = 2 * gibibyte
/** On a large disk, a trial may also take this share of the free space, so that it lasts for days. */
const freeShareMax = 0.1
/** Linux's magic number of tmpfs. Its files take memory, so a trial gets only `bytesAlwaysAllowed` there. */
const tmpfsType = 0x01021994
/** The trial leaves this much free, because the production Prometheus may use the same file system. */
const freeBytesMin = 256 * mebibyte

/** Only its owner can read it. It is removed when the process exits, also after an uncaught error. */
export function makeTrialDirectory(): string {
  const directory = mkdtempSync(resolve(tmpdir(), 'promhive-try-'))
  process.on('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 3 }))
  return directory
}

/** Why the trial must not write any more; null if it may. */
export function whyFull(directory: string): string | null {
  try {
    const space = measureSpace(directory)
    if (space !== null && space.freeBytes < freeBytesMin)
      return `less than ${freeBytesMin / mebibyte} MiB are free in ${tmpdir()}: set TMPDIR to another directory`

    const usedBytes = directoryBytes(directory)
    const mayUseFreeShare = space !== null && statfsSync(directory).type !== tmpfsType
    const bytesMax = Math.max(bytesAlwaysAllowed, mayUseFreeShare ? freeShareMax * space.freeBytes : 0)
    return usedBytes > bytesMax
      ? `its samples have reached ${Math.round(bytesMax / gibibyte)} GiB: set TMPDIR to a larger disk`
      : null
  } catch {
    // The storage has removed a directory meanwhile. The next check follows soon
    return null
  }
}

function directoryBytes(directory: string): number {
  let bytes = 0
  for (const path of readdirSync(directory, { recursive: true, encoding: 'utf8' }))
    bytes += statSync(join(directory, path), { throwIfNoEntry: false })?.size ?? 0
  return bytes
}
