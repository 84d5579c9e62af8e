// The report of `promhive chaos` as text: a row of figures for each scenario, and then the violated guarantees.
import { appendAll } from '../../core/base/append-all.ts'
import { largest } from '../../core/base/extremes.ts'
import type { Figures } from '../../simulation/chaos/findings.ts'
import type { Result } from '../../simulation/chaos/scenario.ts'

/**
 * The figures that the report shows, with their titles. `silent` counts responses that lacked samples without a
 * warning. `pages` are notifications.
 */
const names: readonly (readonly [name: keyof Figures, title: string])[] = [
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
export const titles: readonly string[] = names.map(([, title]) => title)
/** One text for each column. A figure that is missing is shown as a dash. */
export function cells(figures: Partial<Figures> | null): string[] {
  return names.map(([name]) => {
    const figure = figures?.[name]
    return figure === undefined ? '-' : name.endsWith('Seconds') ? `${figure.toFixed(1)} s` : String(figure)
  })
}

export function printReport(results: readonly Result[]): string {
  const rows = [
    ['scenario', '', ...titles],
    ...results.map(({ name, broken, figures }) => [name, broken.length === 0 ? 'held' : 'BROKEN', ...cells(figures)]),
  ]
  const widths = rows[0]!.map((_, column) => largest(rows.map((row) => row[column]!.length)))
  const lines = rows.map((row) =>
    row.map((cell, column) => (column < 2 ? cell.padEnd(widths[column]!) : cell.padStart(widths[column]!))).join('  '),
  )
  // `broken` lists the violated guarantees. `kept` is the directory that --keep has preserved, or ''
  for (const { name, broken, kept } of results) {
    if (broken.length === 0) continue
    appendAll(lines, ['', `${name}:`, ...broken.map((problem) => `  ${problem}`)])
    if (kept !== '') lines.push(`  logs and data: ${kept}`)
  }
  return lines.join('\n')
}
