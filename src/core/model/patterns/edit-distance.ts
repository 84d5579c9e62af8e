// Measures how similar two names are, for suggestions after a typing error.

/**
 * The Levenshtein distance: the number of letters that must be inserted, removed or changed to turn `a` into `b`. If it
 * exceeds `distanceMax`, the result is some number above that. A server may compare thousands of rules with thousands
 * of names, so only the cells of the usual matrix within `distanceMax` of the diagonal are computed.
 * @param row scratch space for one row of the matrix, one longer than `b`.
 */
export function editDistance(a: string, b: string, distanceMax: number, row = new Int32Array(b.length + 1)): number {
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
