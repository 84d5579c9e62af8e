// Figures of this process from the operating system; NaN if they are not available.
import { readdirSync, readFileSync } from 'node:fs'

/** Null if `read` throws. */
function tryRead<T>(read: () => T): T | null {
  try {
    return read()
  } catch {
    return null
  }
}

/** All figures are NaN without a free file descriptor, because Node reads a file for the resident memory. */
export function memoryUsage(): Pick<NodeJS.MemoryUsage, 'rss' | 'arrayBuffers'> {
  return tryRead(() => process.memoryUsage()) ?? { rss: NaN, arrayBuffers: NaN }
}

/** The positions of fields in /proc/self/statm. The fields count pages, which are taken to have `pageBytes`. */
const statmFields = { size: 0, data: 5 }
const pageBytes = 4096

function statmBytes(field: number): number {
  const text = tryRead(() => readFileSync('/proc/self/statm', 'utf8'))
  return text === null ? NaN : Number(text.split(' ')[field]) * pageBytes
}

/** Size of the address space. */
export const virtualBytes = (): number => statmBytes(statmFields.size)
/** Size of data and heap. */
export const dataBytes = (): number => statmBytes(statmFields.data)
export const openFiles = (): number => tryRead(() => readdirSync('/proc/self/fd').length) ?? NaN

/** A limit of the operating system; a limit that is not set counts as the largest number that Go can hold. */
function readLimit(name: string): number {
  const text = tryRead(() => readFileSync('/proc/self/limits', 'utf8'))
  if (text === null) return NaN
  const [, softLimit] = new RegExp(`${name} +(\\d+|unlimited)`).exec(text) ?? []
  return softLimit === 'unlimited' ? 2 ** 64 : Number(softLimit ?? NaN)
}

export const openFilesMax = (): number => readLimit('Max open files')
export const virtualBytesMax = (): number => readLimit('Max address space')

/** Bytes received and sent in this process' network namespace, which may be that of the whole machine. */
export function networkBytes(): readonly [received: number, sent: number] {
  const text = tryRead(() => readFileSync('/proc/self/net/netstat', 'utf8'))
  if (text === null) return [NaN, NaN]

  // Two lines begin with this prefix: the first has the names of the counters, and the second their values
  const lines = text.split('\n').filter((line) => line.startsWith('IpExt:'))
  const [names = [], values = []] = lines.map((line) => line.split(' '))
  const counter = (name: string): number => Number(values[names.indexOf(name)])
  return [counter('InOctets'), counter('OutOctets')]
}
