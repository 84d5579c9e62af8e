import { openSync, readSync } from 'node:fs'
import { isShortage } from '../../base/file-errors.ts'

/**
 * The descriptor of /proc/self/statm. It stays open, because opening the file costs more than reading it. Undefined
 * before it is opened, and null if the system has no such file.
 */
let statm: number | null | undefined
/** 0 until the first measurement. */
let pageBytes = 0
let lastBytes = 0
const line = Buffer.alloc(128)

/**
 * The resident memory of this process in bytes. On Linux, without the pages of mapped files, which the kernel can drop.
 * Never throws: while it cannot be measured, the last result stands.
 */
export function residentBytes(): number {
  try {
    lastBytes = statm === null ? process.memoryUsage.rss() : unmappedBytes()
  } catch (thrown) {
    // If the file is unusable for good, Node's own measurement is used from now on
    if (statm !== null && !isShortage(thrown)) {
      statm = null
      return residentBytes()
    }
  }
  return lastBytes
}

function unmappedBytes(): number {
  statm ??= openSync('/proc/self/statm', 'r')
  const fileStart = 0
  const length = readSync(statm, line, 0, line.length, fileStart)
  const [, residentPages, mappedPages] = line.toString('latin1', 0, length).split(' ').map(Number)

  // Node does not tell the size of a page, so it is derived from the resident memory in bytes and in pages
  pageBytes ||= 2 ** Math.round(Math.log2(process.memoryUsage.rss() / residentPages!))
  return (residentPages! - mappedPages!) * pageBytes
}
