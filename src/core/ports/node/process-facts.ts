// Figures of this process from the operating system; NaN if they are not available.
import { readdirSync, readFileSync } from 'node:fs'

function read<T>(get: () => T): T | number {
  try {
    return get()
  } catch {
    return NaN
  }
}

/** All figures are NaN without a free file descriptor, because Node reads a file for the resident memory. */
export function memoryUsage(): Pick<NodeJS.MemoryUsage, 'rss' | 'arrayBuffers'> {
  const usage = read(() => process.memoryUsage())
  return typeof usage === 'number' ? { rss: NaN, arrayBuffers: NaN } : usage
}
/** Size of the address space. statm counts pages, which are taken to have 4,096 bytes. */
export const virtualBytes = (): number =>
  read(() => Number(readFileSync('/proc/self/statm', 'utf8').split(' ')[0]) * 4096)
/** Size of data and heap in bytes. */
export const dataBytes = (): number => read(() => Number(readFileSync('/proc/self/statm', 'utf8').split(' ')[5]) * 4096)
export const openFiles = (): number => read(() => readdirSync('/proc/self/fd').length)
/** A limit of the operating system; a limit that is not set counts as the largest number that Go can hold. */
const limitOf = (name: string): number =>
  read(() => {
    const found = new RegExp(`${name} +(\\d+|unlimited)`).exec(readFileSync('/proc/self/limits', 'utf8'))?.[1]
    return found === 'unlimited' ? 2 ** 64 : Number(found ?? NaN)
  })
export const openFilesMax = (): number => limitOf('Max open files')
export const virtualBytesMax = (): number => limitOf('Max address space')

/** Bytes received and sent in this process' network namespace, which may be that of the whole machine. */
export function networkBytes(): readonly [received: number, sent: number] {
  const none = [NaN, NaN] as const
  const found = read(() => readFileSync('/proc/self/net/netstat', 'utf8'))
  if (typeof found === 'number') return none
  const [names = [], values = []] = found
    .split('\n')
    .filter((line) => line.startsWith('IpExt:'))
    .map((line) => line.split(' '))
  return [Number(values[names.indexOf('InOctets')]), Number(values[names.indexOf('OutOctets')])]
}
