// Aligns columns like amtool, which uses Go's tabwriter: a cell ends with a tab, and a column is as wide as its widest
// cell plus two spaces. Consecutive lines share a column. The text after the last tab of a line does not belong to a
// column.
import { largest } from '../../core/base/extremes.ts'

/** `width` is that of the cell's column. It stays 0 for the text after the last tab, which is not padded. */
type Cell = { readonly text: string; width: number }

const padding = 2

export function layOutColumns(text: string): string {
  const lines = text.split('\n').map((line) => line.split('\t').map((cell): Cell => ({ text: cell, width: 0 })))
  setWidths(lines)
  return lines.map((cells) => cells.map(padded).join('')).join('\n')
}

/**
 * Sets the widths of one column, and then those of the columns to its right. Each run of consecutive lines that have
 * the column gets its own width.
 */
function setWidths(lines: readonly Cell[][], column = 0): void {
  const hasColumn = (cells: readonly Cell[]): boolean => column < cells.length - 1

  let start = 0
  while (start < lines.length) {
    let end = start
    while (end < lines.length && hasColumn(lines[end]!)) end++

    const run = lines.slice(start, end)
    if (run.length > 0) {
      const columnCells = run.map((cells) => cells[column]!)
      const width = largest(columnCells.map(({ text }) => characterCount(text))) + padding
      for (const cell of columnCells) cell.width = width
      setWidths(run, column + 1)
    }
    // The line at `end` lacks the column
    start = end + 1
  }
}

const characterCount = (text: string): number => Array.from(text).length

const padded = ({ text, width }: Cell): string => text + ' '.repeat(Math.max(0, width - characterCount(text)))
