// Finds the values that some series of an index have for a label. Reads either the series or the posting lists of the
// label's values, whichever is less work.
import { type IndexReader, SeriesEntry } from './reader.ts'

/** Reading a series, or opening a posting list, costs about as much as reading this many entries of a list. */
export const entriesPerRead = 100

const entry = new SeriesEntry()

/** The values, sorted by their bytes. @param series references, ascending. */
export function valuesOfSeries(index: IndexReader, name: string, series: Uint32Array): string[] {
  // The postings table of version 1 is not sorted, so it cannot give sorted values
  if (index.version === 1 || !hasShortLists(index, name, series.length)) return valuesInEntries(index, name, series)
  const out: string[] = []
  for (const [value, offset] of index.table.values(name)) if (index.postingsContainAny(offset, series)) out.push(value)
  return out
}

/** Whether all posting lists of a label cost less to read than this number of series. */
function hasShortLists(index: IndexReader, name: string, seriesCount: number): boolean {
  let entriesLeft = (seriesCount - index.table.valueCount(name)) * entriesPerRead
  if (entriesLeft < 0) return false
  for (const [, offset] of index.table.values(name)) {
    entriesLeft -= index.postingsCount(offset)
    if (entriesLeft < 0) return false
  }
  return true
}

/** Reads the labels of each series. A symbol is the index's number for a label name or value. */
function valuesInEntries(index: IndexReader, name: string, series: Uint32Array): string[] {
  const found = new Set<number>()
  // Null until a series with this label has been read
  let nameSymbol: number | null = null
  for (const ref of series) {
    index.seriesLabels(ref, entry)
    const { symbols, labelCount } = entry
    // `symbols` has two numbers for each label: its name and its value
    for (let k = 0; k < labelCount * 2; k += 2) {
      if (nameSymbol === null && index.symbols.lookup(symbols[k]!) === name) nameSymbol = symbols[k]!
      if (symbols[k] === nameSymbol) found.add(symbols[k + 1]!)
    }
  }
  return index.symbols.sortedTexts(found)
}
