import { openSync, readSync } from 'node:fs'

/** Stays open, because opening the file costs more than reading it. Null where there is none. */
let statm: number | null | undefined
let pageBytes = 0
const line = Buffer.alloc(128)

/** The resident memory of this process in bytes. On Linux, without the pages of mapped files, which the kernel can drop. */
export function residentBytes(): number {
  if (statm === null) return process.memoryUsage.rss()
  try {
    statm ??= openSync('/proc/self/statm', 'r')
    const [, resident, mapped] = line
      .toString('latin1', 0, readSync(statm, line, 0, line.length, 0))
      .split(' ')
      .map(Number)
    pageBytes ||= 2 ** Math.round(Math.log2(process.memoryUsage.rss() / resident!))
    return (resident! - mapped!) * pageBytes
  } catch {
    statm = null
    return process.memoryUsage.rss()
  }
}
