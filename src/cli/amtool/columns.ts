// Aligns columns like amtool, which uses Go's tabwriter: a cell ends with a tab, and a column is as wide as its widest
// cell plus two spaces. Consecutive lines share a column. The text after the last tab of a line does not belong to a
// column.
import { largest } from '../../core/base/extremes.ts'

const padding = 2

export function layOutColumns(text: string): string {
  const lines = text.split('\n').map((line) => line.split('\t').map((cell) => ({ cell, width: 0 })))
  // Sets the widths of one column in the lines from `from` up to `to`, and then those of the columns to its right. Each
  // run of consecutive lines that have the column gets its own width
  const widen = (from: number, to: number, column: number): void => {
    for (let start = from; start < to; start++) {
      let end = start
      while (end < to && column < lines[end]!.length - 1) end++
      if (end === start) continue
      const block = lines.slice(start, end).map((line) => line[column]!)
      const width = largest(block.map(({ cell }) => Array.from(cell).length)) + padding
      for (const cell of block) cell.width = width
      widen(start, end, column + 1)
      start = end
    }
  }
  widen(0, lines.length, 0)
  return lines
    .map((line) =>
      line.map(({ cell, width }) => cell + ' '.repeat(Math.max(0, width - Array.from(cell).length))).join(''),
    )
    .join('\n')
}
