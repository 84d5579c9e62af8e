// The report of `promhive chaos` as text: a row of figures for each scenario, and then the violated guarantees.
import { appendAll } from '../../core/base/append-all.ts'
import { largest } from '../../core/base/extremes.ts'
import type { Figures } from '../../simulation/chaos/findings.ts'
import type { Result } from '../../simulation/chaos/scenario.ts'

/**
 * The figures that the report shows, with their titles. `silent` counts responses that lacked samples without a
 * warning. `pages` are notifications.
 */
const columns: readonly (readonly [name: keyof Figures, title: string])[] = [
  ['acknowledged', 'acknowledged'],
  ['lost', 'lost'],
  ['wrong', 'wrong'],
  ['silent', 'silently less'],
  ['partial', 'partial answers'],
  ['slowestWriteSeconds', 'slowest write'],
  ['gapSeconds', 'gaps'],
  ['longestGapSeconds', 'longest gap'],
  ['ruleSlotsMissed', 'rule slots missed'],
  ['pages', 'pages'],
  ['doublePages', 'twice'],
  ['missedPages', 'never'],
  ['catchUpSeconds', 'caught up in'],
]
/** Titles of the columns, here and on the HTML page. */
export const titles: readonly string[] = columns.map(([, title]) => title)
/** One text for each column. A figure that is missing is shown as a dash. */
export function cells(figures: Partial<Figures> | null): string[] {
  return columns.map(([name]) => {
    const figure = figures?.[name]
    if (figure === undefined) return '-'
    return name.endsWith('Seconds') ? `${figure.toFixed(1)} s` : String(figure)
  })
}

export function printReport(results: readonly Result[]): string {
  const rows = [
    ['scenario', '', ...titles],
    ...results.map(({ name, broken, figures }) => [name, broken.length === 0 ? 'held' : 'BROKEN', ...cells(figures)]),
  ]
  const widths = rows[0]!.map((_, column) => largest(rows.map((row) => row[column]!.length)))
  // The scenario and its verdict are aligned to the left, and the figures to the right
  const leftAlignedColumns = 2
  const pad = (cell: string, column: number): string =>
    column < leftAlignedColumns ? cell.padEnd(widths[column]!) : cell.padStart(widths[column]!)
  const lines = rows.map((row) => row.map(pad).join('  '))

  // `broken` lists the violated guarantees. `kept` is the directory that --keep has preserved, or ''
  for (const { name, broken, kept: keptDirectory } of results) {
    if (broken.length === 0) continue
    appendAll(lines, ['', `${name}:`, ...broken.map((problem) => `  ${problem}`)])
    if (keptDirectory !== '') lines.push(`  logs and data: ${keptDirectory}`)
  }
  return lines.join('\n')
}
