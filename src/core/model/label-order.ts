// Sorts many label sets, like a radix sort on their names and values: groups them by their first text, sorts the
// groups, and continues within each group with the next text. Texts repeat, so only a few have to be compared.
import { pushTo } from '../base/multi-map.ts'
import { labelTexts } from './label-texts.ts'
import { compareLabels, compareText, type Labels } from './labels.ts'

/** Groups of up to this size are sorted by comparing label sets. */
const insertionSortMax = 24

/**
 * Caches the order of the last few lists. A repeated query returns the same label objects again (label-texts.ts), so
 * lists are compared by identity. A list is cached only if its first label set is expected to recur (`isExpected`).
 */
const cachedOrders: { labels: readonly Labels[]; rows: Int32Array }[] = []
/** The number of cached lists. */
const cachedOrdersMax = 4
/** Shorter lists are not cached, because sorting them is cheap. */
const cachedLengthMin = 64

/**
 * Indexes of the label sets, sorted with `compareLabels`. Equal ones keep their order. The list and the result must not
 * be changed.
 */
export function orderOf(labels: readonly Labels[]): Int32Array {
  const cached = cachedOrders.find((entry) => areSameObjects(entry.labels, labels))
  if (cached !== undefined) return cached.rows

  const rows = new Int32Array(labels.length)
  for (let i = 0; i < rows.length; i++) rows[i] = i
  if (rows.length > 1) sortRange(labels, rows, 0, rows.length)

  if (rows.length >= cachedLengthMin && labelTexts.isExpected(labels[0]!)) {
    if (cachedOrders.length === cachedOrdersMax) cachedOrders.shift()
    cachedOrders.push({ labels, rows })
  }
  return rows
}

function areSameObjects(a: readonly Labels[], b: readonly Labels[]): boolean {
  if (a.length !== b.length) return false
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false
  return true
}

/**
 * Sorts rows[from, to), which are indexes into `labels`. A label set is a flat array of names and values, and those of
 * these rows are equal before the index `depth`.
 */
function sortRange(labels: readonly Labels[], rows: Int32Array, from: number, to: number, depth = 0): void {
  let position = depth
  // Texts that all label sets have in common need no groups
  for (;;) {
    if (to - from <= insertionSortMax) return insertionSort(labels, rows, from, to)
    const firstLabels = labels[rows[from]!]!
    const text = firstLabels[position]
    let firstDifferent = from + 1
    while (firstDifferent < to && labels[rows[firstDifferent]!]![position] === text) firstDifferent++
    if (firstDifferent < to) break
    // All label sets have ended, so they are equal
    if (text === undefined) return
    position++
  }

  // The rows by their text at `position`. The key is undefined for label sets that are shorter
  const groups = new Map<string | undefined, number[]>()
  for (let i = from; i < to; i++) {
    const row = rows[i]!
    const text = labels[row]![position]
    pushTo(groups, text, row)
  }
  const texts: string[] = []
  for (const text of groups.keys()) if (text !== undefined) texts.push(text)
  texts.sort(compareText)

  let next = from
  // A label set that ends here comes before those that continue
  for (const row of groups.get(undefined) ?? []) rows[next++] = row
  for (const text of texts) {
    const start = next
    for (const row of groups.get(text)!) rows[next++] = row
    if (next - start > 1) sortRange(labels, rows, start, next, position + 1)
  }
}

function insertionSort(labels: readonly Labels[], rows: Int32Array, from: number, to: number): void {
  for (let i = from + 1; i < to; i++) {
    const row = rows[i]!
    const rowLabels = labels[row]!
    let j = i
    while (j > from && compareLabels(labels[rows[j - 1]!]!, rowLabels) > 0) {
      rows[j] = rows[j - 1]!
      j--
    }
    rows[j] = row
  }
}
