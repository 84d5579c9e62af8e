// Parses and prints sizes (`10MB`) of flags and the configuration. src/core/model/go-duration.ts does the same for
// durations.

const prefixes = ['', 'K', 'M', 'G', 'T', 'P', 'E']

/**
 * Bytes from `512MB`, `1GiB512MiB` or `1.5KB`: powers of 1024 with either spelling; a unit is required.
 * @see github.com/alecthomas/units ParseBase2Bytes
 */
export function readSize(text: string): number | { problem: string } {
  const match = /^([-+]?)(.*)$/s.exec(text)!
  if (match[2] === '0') return 0
  let bytes = 0
  const part = /(\d+(?:\.\d*)?|\.\d+)([^\d.]*)/y
  let at = 0
  const rest = match[2]!
  if (rest === '') return { problem: `units: invalid ${text}` }
  while (at < rest.length) {
    part.lastIndex = at
    const found = part.exec(rest)
    if (found === null) return { problem: `units: invalid ${text}` }
    const unit = /^([KMGTPE]?)(i?)B$/.exec(found[2]!)
    if (unit === null || (unit[1] === '' && unit[2] === 'i'))
      return { problem: `units: unknown unit ${found[2]} in ${text}` }
    bytes += Number(found[1]) * 1024 ** prefixes.indexOf(unit[1]!)
    at = part.lastIndex
  }
  if (bytes > 2 ** 63) return { problem: 'units: overflow parsing unit' }
  return match[1] === '-' ? -Math.trunc(bytes) : Math.trunc(bytes)
}

/** `1GiB512MiB`, `0B`. @see github.com/alecthomas/units Base2Bytes.String */
export function printSize(bytes: number): string {
  let rest = Math.abs(bytes)
  if (rest === 0) return '0B'
  let out = ''
  for (let i = 0; i < prefixes.length && rest > 0; i++) {
    const count = rest % 1024
    if (count !== 0) out = `${count}${prefixes[i]}${i === 0 ? 'B' : 'iB'}${out}`
    rest = Math.floor(rest / 1024)
  }
  return bytes < 0 ? `-${out}` : out
}
