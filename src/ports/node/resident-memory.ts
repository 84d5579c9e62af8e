import { readFileSync } from 'node:fs'

/** The resident memory of this process in bytes. On Linux, without the pages of mapped files, which the kernel can drop. */
export function residentBytes(): number {
  const all = process.memoryUsage.rss()
  try {
    const [, resident, mapped] = readFileSync('/proc/self/statm', 'latin1').split(' ').map(Number)
    return all * (1 - mapped! / resident!)
  } catch {
    return all
  }
}
