// /trial: the report of `promhive try`, which runs Promhive beside a Prometheus and compares the two. Each comparison
// has a verdict. The verdict `version` is a difference that an upgrade of that Prometheus would also bring.
//
// `obstacles` are the things that a migration would not carry over, and `problems` says why the report is incomplete.
// `progress` describes the first round of comparisons, and is '' once that is complete.
import { manualLink } from '../../../../protocols/http/manual.ts'
import { manualTopics } from '../../../../protocols/http/manual-topics.ts'
import {
  costRows,
  listsOf,
  nextStepOf,
  readingText,
  scopeText,
  tallyOf,
  trialPath,
  verdicts,
  withVerdict,
  type TrialReport,
  type Verdict,
} from '../../../../protocols/http/trial.ts'
import { Notice } from '../design/notice.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { State } from '../design/state.tsx'
import { Table } from '../design/table.tsx'
import { WebLink } from '../design/web-link.tsx'
import { KeyFigure, KeyFigures } from '../parts/key-figures.tsx'
import { useApi } from '../server/load.ts'
import { countText } from '../text.ts'
import { RemarkCard } from './trial/remark-card.tsx'
import styles from './trial/trial.module.css'

/** Without its leading slash, the path is relative to the page, and so works behind a prefix. */
const reportPath = trialPath.slice(1)

export default function TrialPage() {
  const report = useApi<TrialReport>(reportPath, { everyMs: 5_000 }).answer?.data
  if (report === undefined) return <PageHeader title="Trial report" />
  const { prometheus, problems, obstacles, cost, progress } = report
  const nothingFound = <p class="quiet">{progress === '' ? 'Nothing was found.' : 'Nothing was found yet.'}</p>
  return (
    <div class={styles.report}>
      <PageHeader
        title="Trial report"
        aside={<Headline {...report} />}
        about={`Beside Prometheus ${prometheus.version} at ${prometheus.url}. ${readingText(report)}`}
      >
        <WebLink to={new URL(reportPath, location.href).href} button={{}}>
          JSON
        </WebLink>
      </PageHeader>
      {problems.map((text) => (
        <Notice key={text} kind="bad">
          {text}
        </Notice>
      ))}
      <h2>Is it the same?</h2>
      <p class="quiet">{scopeText(report)}</p>
      <Comparisons {...report} />
      <h2>What would not move?</h2>
      {obstacles.length === 0 && nothingFound}
      <RemarkCard title="Needs attention" all={obstacles} opens />
      <RemarkCard title="Switched off in the trial" all={report.switchedOff} />
      <h2>What does it cost?</h2>
      <Numbers columns={['Resource', '#Promhive', '#Prometheus', '#Ratio']} rows={costRows(report)} />
      <p class="quiet">{cost.note}</p>
      <h2>What did it find?</h2>
      {listsOf(report).length === 0 && nothingFound}
      {listsOf(report).map(([title, remarks]) => (
        <RemarkCard key={title} title={title} all={remarks} opens />
      ))}
      <h2>Next step</h2>
      <p>
        {nextStepOf(report)} See <a href={manualLink(manualTopics.migration)}>Migration</a> in the manual.
      </p>
    </div>
  )
}

function summaryOf({ comparisons, progress, problems, obstacles, scrapes }: TrialReport) {
  const has = (verdict: Verdict): boolean => withVerdict(comparisons, verdict).length > 0
  if (progress !== '') return { kind: 'waiting', text: progress } as const
  if (has('different')) return { kind: 'bad', text: 'differences found' } as const
  if (problems.length > 0 || !has('equal')) return { kind: 'warning', text: 'incomplete' } as const
  if (has('version') || obstacles.length > 0) return { kind: 'warning', text: 'needs attention' } as const
  // `scrapes` is true if the trial also scrapes the targets itself
  return { kind: 'good', text: scrapes ? 'no difference found' : 'the engines agree' } as const
}

function Headline(report: TrialReport) {
  const { kind, text } = summaryOf(report)
  return (
    <State of={kind} isBadge>
      {text}
    </State>
  )
}

const meanings: Readonly<Record<Verdict, string>> = {
  equal: 'apart from rounding',
  different: 'without a known cause',
  version: 'as after an upgrade',
  unknown: 'never counted as equal',
}

function Comparisons(report: TrialReport) {
  const { comparisons, prometheus } = report
  return (
    <>
      <KeyFigures>
        {(Object.keys(verdicts) as Verdict[]).map((verdict) => (
          <KeyFigure key={verdict} name={verdicts[verdict]} value={countText(withVerdict(comparisons, verdict).length)}>
            {meanings[verdict]}
          </KeyFigure>
        ))}
      </KeyFigures>
      <Numbers
        columns={['Subject', ...Object.values(verdicts).map((title) => `#${title}`)]}
        rows={tallyOf(report).map(({ title, counts }) => [title, ...counts.map(countText)])}
      />
      {(['different', 'version', 'unknown', 'equal'] as const).map((verdict) => (
        <RemarkCard
          key={verdict}
          title={verdicts[verdict]}
          all={withVerdict(comparisons, verdict)}
          theirUrl={prometheus.url}
          opens={verdict === 'different' || verdict === 'version'}
        />
      ))}
    </>
  )
}

/** A table with a name and numbers in each row. A title that begins with `#` marks a column of numbers. */
const Numbers = ({ columns, rows }: Readonly<{ columns: readonly string[]; rows: readonly (readonly string[])[] }>) =>
  rows.length === 0 ? null : (
    <Table columns={columns}>
      {rows.map(([name, ...cells]) => (
        <tr key={name}>
          <td>{name}</td>
          {cells.map((cell, i) => (
            <td key={i} class={cell === '0' ? 'number quiet' : 'number'}>
              {cell}
            </td>
          ))}
        </tr>
      ))}
    </Table>
  )
