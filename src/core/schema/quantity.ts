// Parses and prints sizes (`10MB`) of flags and the configuration. src/core/model/go-duration.ts does the same for
// durations.

/** The index of each prefix is its power of 1024. */
const prefixes = ['', 'K', 'M', 'G', 'T', 'P', 'E']
/** Go stores a size as int64. */
const bytesMax = 2 ** 63

/**
 * Bytes from `512MB`, `1GiB512MiB` or `1.5KB`: powers of 1024 with either spelling; a unit is required.
 * @see github.com/alecthomas/units ParseBase2Bytes
 */
export function readSize(text: string): number | { problem: string } {
  const magnitude = text.replace(/^[-+]/, '')
  if (magnitude === '0') return 0
  if (magnitude === '') return { problem: `units: invalid ${text}` }

  // The pattern is sticky, so each match must begin where the previous one has ended
  const numberWithUnit = /(\d+(?:\.\d*)?|\.\d+)([^\d.]*)/y
  let bytes = 0
  while (numberWithUnit.lastIndex < magnitude.length) {
    const match = numberWithUnit.exec(magnitude)
    if (match === null) return { problem: `units: invalid ${text}` }
    const [, count, unit] = match
    const unitBytes = bytesPerUnit(unit!)
    if (unitBytes === null) return { problem: `units: unknown unit ${unit} in ${text}` }
    bytes += Number(count) * unitBytes
  }

  if (bytes > bytesMax) return { problem: 'units: overflow parsing unit' }
  return text.startsWith('-') ? -Math.trunc(bytes) : Math.trunc(bytes)
}

/** Reads `B`, `KB`, `KiB` and so on. Null for an unknown unit. */
function bytesPerUnit(unit: string): number | null {
  if (unit === 'B') return 1
  const [, prefix] = /^([KMGTPE])i?B$/.exec(unit) ?? []
  return prefix === undefined ? null : 1024 ** prefixes.indexOf(prefix)
}

/** `1GiB512MiB`, `0B`. @see github.com/alecthomas/units Base2Bytes.String */
export function printSize(bytes: number): string {
  let remaining = Math.abs(bytes)
  if (remaining === 0) return '0B'

  let text = ''
  for (let power = 0; power < prefixes.length && remaining > 0; power++) {
    const count = remaining % 1024
    const unit = power === 0 ? 'B' : `${prefixes[power]}iB`
    if (count !== 0) text = `${count}${unit}${text}`
    remaining = Math.floor(remaining / 1024)
  }
  return bytes < 0 ? `-${text}` : text
}
