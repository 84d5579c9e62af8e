// Finds the metric names that a misspelt or outdated one may stand for. The server and the web application share this
// file, so that they make the same suggestions.

/** A name is near if at most one in this many letters differs. */
const lettersPerDifference = 6
const suggestionsMax = 3

/** The names that differ in at most a sixth of the letters, nearest first. */
export function nearNames(name: string, names: readonly string[]): string[] {
  const distanceMax = Math.ceil(name.length / lettersPerDifference)
  const row = new Int32Array(name.length + 1)
  return names
    .filter((candidate) => candidate !== name && Math.abs(candidate.length - name.length) <= distanceMax)
    .map((candidate) => ({ candidate, distance: editDistance(candidate, name, distanceMax, row) }))
    .filter(({ distance }) => distance <= distanceMax)
    .sort((a, b) => a.distance - b.distance)
    .map(({ candidate }) => candidate)
}

/**
 * The Levenshtein distance: the number of letters that must be inserted, removed or changed to turn `a` into `b`. If it
 * exceeds `distanceMax`, the result is some number above that. A server may compare thousands of rules with thousands
 * of names, so only the cells of the usual matrix within `distanceMax` of the diagonal are computed.
 * @param row scratch space for one row of the matrix, one longer than `b`.
 */
function editDistance(a: string, b: string, distanceMax: number, row: Int32Array): number {
  for (let j = 0; j <= b.length; j++) row[j] = j
  for (let i = 1; i <= a.length; i++) {
    const firstColumn = Math.max(1, i - distanceMax)
    // The cell above and to the left of the current one
    let diagonal = row[firstColumn - 1]!
    row[firstColumn - 1] = i
    let rowMinimum = i
    for (let j = firstColumn; j <= Math.min(b.length, i + distanceMax); j++) {
      const substitutionCost = diagonal + (a.charCodeAt(i - 1) === b.charCodeAt(j - 1) ? 0 : 1)
      const above = row[j]!
      const left = row[j - 1]!
      row[j] = Math.min(left + 1, above + 1, substitutionCost)
      diagonal = above
      rowMinimum = Math.min(rowMinimum, row[j]!)
    }
    if (rowMinimum > distanceMax) return rowMinimum
  }
  return row[b.length]!
}

/** A sentence with up to three of the names, after a space; '' if there are none. */
export function suggestionOf(names: readonly string[]): string {
  return names.length === 0 ? '' : ` Did you mean ${names.slice(0, suggestionsMax).join(' or ')}?`
}
