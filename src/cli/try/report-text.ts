// Formats the report of `promhive try` for the terminal. A trial compares Promhive with a running Prometheus, and gives
// each comparison a verdict. The wording that the web page shares is in protocols/http/trial.ts.
import { manualLink } from '../../../protocols/http/manual.ts'
import { manualTopics } from '../../../protocols/http/manual-topics.ts'
import {
  basisText,
  costRows,
  listsOf,
  nextStepOf,
  readingText,
  scopeText,
  subjects,
  tallyOf,
  verdicts,
  withVerdict,
  type Comparison,
  type Remark,
  type TrialReport,
} from '../../../protocols/http/trial.ts'
import { largest, smallest } from '../../core/base/extremes.ts'
import { oneLine } from '../tool/terminal-text.ts'

/**
 * @param url of the trial's server, for links; null once it has ended.
 * @param shownMax the maximum number of items in each list.
 */
export function reportText(report: TrialReport, url: string | null, shownMax: number): string {
  // `obstacles` are what would not move to Promhive, and `problems` are failures of the trial itself. `progress` says
  // what is still being compared, or is ''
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

  // `version`: a change between Prometheus versions explains the difference. `unknown`: not compared
  const ofVerdicts = (['different', 'version', 'unknown'] as const).flatMap((one) =>
    list(verdicts[one], withVerdict(comparisons, one)),
  )

  return [
    '',
    `Trial report: Promhive beside Prometheus ${prometheus.version} at ${prometheus.url}`,
    readingText(report),
    ...(progress === '' ? problems : [`Incomplete: ${progress}`, ...problems]),
    ...section(
      'Is it the same?',
      [...tally, ...equalLines(report), ...ofVerdicts],
      'There are no rules or panels to compare.',
    ),
    ...section('What would not move?', [...items(obstacles), ...list('Switched off in the trial', report.switchedOff)]),
    ...section('What does it cost?', [
      ...table(['', 'Promhive', 'Prometheus', 'Ratio'], costRows(report)),
      `  ${report.cost.note}`,
    ]),
    ...section(
      'What did it find?',
      listsOf(report).flatMap(([title, all]) => list(title, all)),
    ),
    ...section('Next step', [
      `  ${nextStepOf(report)}`,
      `  See ${url === null ? 'docs/migration.md' : `${url}/${manualLink(manualTopics.migration)}`}`,
    ]),
  ]
    .map(oneLine)
    .join('\n')
}

const timeText = (ms: number): string => `${new Date(ms).toISOString().slice(0, 19).replace('T', ' ')} UTC`

/** A summary of the comparisons with equal results, which are too many to list. */
function equalLines(report: TrialReport): string[] {
  const timesMs = withVerdict(report.comparisons, 'equal').flatMap(({ atMs }) => atMs ?? [])
  return timesMs.length === 0
    ? []
    : ['', `  ${scopeText(report)}`, `  The oldest equal verdict is from ${timeText(smallest(timesMs))}.`]
}

/** One remark or comparison. A difference gets links to the trial (`url`) and to Prometheus (`theirUrl`). */
export function itemLines(item: Remark & Partial<Comparison>, url: string | null, theirUrl: string): string[] {
  const { subject, name, detail, remedy, verdict, links } = item
  const title = subject === undefined ? name : `${subjects[subject]}: ${name}`
  const basis = basisText(item, timeText)

  const lines = [`    ${title}: ${detail}${basis === '' ? '' : ` (${basis})`}`]
  if (remedy !== undefined) lines.push(`      Remedy: ${remedy}`)
  if (links !== undefined && verdict === 'different') {
    if (url !== null) lines.push(`      ${url}/${links.ours}`)
    lines.push(`      ${theirUrl}/${links.theirs}`)
  }
  return lines
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string[] {
  const all = rows.length === 0 ? [] : [head, ...rows]
  const widths = head.map((_, i) => largest(all.map((row) => row[i]!.length)))
  return all.map(
    (row) => `  ${row.map((cell, i) => (i === 0 ? cell.padEnd(widths[i]!) : cell.padStart(widths[i]!))).join('   ')}`,
  )
}
