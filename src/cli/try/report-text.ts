// The report of a trial for the terminal.
import {
  costRows,
  listsOf,
  migrationGuidePath,
  nextStepOf,
  readingText,
  subjects,
  tallyOf,
  verdicts,
  withVerdict,
  type Comparison,
  type Remark,
  type TrialReport,
} from '../../../protocols/http/trial.ts'
import { largest } from '../../base/extremes.ts'
import { oneLine } from '../tool/terminal-text.ts'

/** @param url of the trial; null once it has ended. @param shownMax items of each list. */
export function reportText(report: TrialReport, url: string | null, shownMax: number): string {
  const { prometheus, comparisons, obstacles, problems, progress } = report
  const items = (all: readonly (Remark | Comparison)[]): string[] => [
    ...all.slice(0, shownMax).flatMap((one) => itemLines(one, url, prometheus.url)),
    ...(all.length > shownMax ? [`    … and ${all.length - shownMax} more`] : []),
  ]
  const list = (title: string, all: readonly Remark[]): string[] =>
    all.length === 0 ? [] : ['', `  ${title} (${all.length})`, ...items(all)]
  const tally = table(
    ['', ...Object.values(verdicts)],
    tallyOf(report).map(({ title, counts }) => [title, ...counts.map(String)]),
  )
  const section = (title: string, lines: readonly string[], otherwise = 'Nothing was found.'): string[] => [
    '',
    title,
    ...(lines.length > 0 ? lines : [`  ${otherwise}`]),
  ]
  const ofVerdicts = (['different', 'version', 'unknown'] as const).flatMap((one) => list(verdicts[one], withVerdict(comparisons, one)))
  return [
    '',
    `Trial report: Promhive beside Prometheus ${prometheus.version} at ${prometheus.url}`,
    readingText(report),
    ...(progress === '' ? problems : [`Incomplete: ${progress}`, ...problems]),
    ...section('Is it the same?', [...tally, ...ofVerdicts], 'There are no rules or panels to compare.'),
    ...section('What would not move?', [...items(obstacles), ...list('Switched off in the trial', report.switchedOff)]),
    ...section('What does it cost?', [...table(['', 'Promhive', 'Prometheus', 'Ratio'], costRows(report)), `  ${report.cost.note}`]),
    ...section(
      'What did it find?',
      listsOf(report).flatMap(([title, all]) => list(title, all)),
    ),
    ...section('Next step', [`  ${nextStepOf(report)}`, `  See ${url === null ? 'docs/migration.md' : url + migrationGuidePath}`]),
  ]
    .map(oneLine)
    .join('\n')
}

export function itemLines(item: Remark | Comparison, url: string | null, theirUrl: string): string[] {
  if (!('subject' in item)) return [`    ${item.name}: ${item.detail}`]
  const { subject, name, detail, verdict, links } = item
  const both =
    links === undefined || verdict !== 'different' ? [] : [...(url === null ? [] : [`${url}/${links.ours}`]), `${theirUrl}/${links.theirs}`]
  return [`    ${subjects[subject]}: ${name}: ${detail}`, ...both.map((link) => `      ${link}`)]
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string[] {
  const all = rows.length === 0 ? [] : [head, ...rows]
  const widths = head.map((_, i) => largest(all.map((row) => row[i]!.length)))
  return all.map((row) => `  ${row.map((cell, i) => (i === 0 ? cell.padEnd(widths[i]!) : cell.padStart(widths[i]!))).join('   ')}`)
}
