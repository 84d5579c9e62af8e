// Finds the metric names that a misspelt or outdated one may stand for. The server and the web application suggest the
// same.

/** The names that differ in at most a sixth of the letters, nearest first. */
export function nearNames(name: string, names: readonly string[]): string[] {
  const most = Math.ceil(name.length / 6)
  const row = new Int32Array(name.length + 1)
  return names
    .filter((one) => one !== name && Math.abs(one.length - name.length) <= most)
    .map((one) => [distanceOf(one, name, most, row), one] as const)
    .filter(([distance]) => distance <= most)
    .sort((a, b) => a[0] - b[0])
    .map(([, one]) => one)
}

/**
 * Number of letters that have to be inserted, removed or changed to make one text from the other; any larger number if
 * that exceeds `most`. A server may compare thousands of rules with thousands of names, so only the cells within `most`
 * of the diagonal are computed.
 * @param row scratch space, one longer than `b`.
 */
function distanceOf(a: string, b: string, most: number, row: Int32Array): number {
  for (let j = 0; j <= b.length; j++) row[j] = j
  for (let i = 1; i <= a.length; i++) {
    const first = Math.max(1, i - most)
    let diagonal = row[first - 1]!
    let least = (row[first - 1] = i)
    for (let j = first; j <= Math.min(b.length, i + most); j++) {
      const changed = diagonal + (a.charCodeAt(i - 1) === b.charCodeAt(j - 1) ? 0 : 1)
      diagonal = row[j]!
      row[j] = Math.min(row[j - 1]! + 1, diagonal + 1, changed)
      least = Math.min(least, row[j]!)
    }
    if (least > most) return least
  }
  return row[b.length]!
}

/** A sentence with up to three of the names, after a space; '' if there are none. */
export function suggestionOf(names: readonly string[]): string {
  return names.length === 0 ? '' : ` Did you mean ${names.slice(0, 3).join(' or ')}?`
}
