// /availability: the report of how available each target was in a period, with its days and outages.
import { CalendarX, Download, Printer, SearchX } from 'lucide'
import { useMemo } from 'preact/hooks'
import {
  availabilityPath,
  type AvailabilityReport,
  type ReportedKind,
  type ReportedTarget,
} from '../../../../protocols/http/availability/reports.ts'
import { reportRecords } from '../../../../protocols/http/availability/records.ts'
import { csvText } from '../../../../protocols/http/csv.ts'
import { manualLink } from '../../../../protocols/http/manual.ts'
import type { RequestObjective } from '../../../../protocols/http/availability/objectives.ts'
import { distinctionsOf, kindNames, minuteText, worstFirst } from '../availability/texts.ts'
import { download } from '../browser/download.ts'
import { Button, LinkButton } from '../design/button.tsx'
import { Choice, Filter } from '../design/choices.tsx'
import { Empty } from '../design/empty.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { useParameter } from '../navigation/address.ts'
import { TeamChoice, useTeam, type Team } from '../parts/team-choice.tsx'
import { isTenant } from '../server/caller.ts'
import { isReliable, useApi } from '../server/load.ts'
import { matches } from '../text.ts'
import { Legend } from './availability/daily-bars.tsx'
import { PeriodChoice, periodTitle, usePeriod, type Period } from './availability/period.tsx'
import { HistoryNotices, Totals } from './availability/report-summary.tsx'
import { RequestObjectives, useRequestObjectives } from './availability/request-objectives.tsx'
import { TargetTable } from './availability/target-table.tsx'

const sections: readonly Readonly<{ title: string; kinds: readonly ReportedKind[] }>[] = [
  { title: 'Sites and checks', kinds: ['site', 'tcp', 'tls', 'ping', 'probe'] },
  { title: 'Cron jobs', kinds: ['cron'] },
  { title: 'Machines and exporters', kinds: ['machine', 'exporter'] },
]

export default function AvailabilityPage() {
  const period = usePeriod()
  const team = useTeam()
  const [search, setSearch] = useParameter('search')
  const [order, setOrder] = useParameter('sort')
  const loaded = useApi<AvailabilityReport>(availabilityPath.slice(1), {
    parameters: { ...period, team: team ?? [] },
    everyMs: 60_000,
  })
  const objectives = useRequestObjectives(period, team, search)
  const report = loaded.answer?.data
  const targets = report?.targets ?? []
  const distinctions = useMemo(() => distinctionsOf(targets), [report])
  const found = targets.filter((target) => matches(search, searchedText(target)))
  const shown = order === 'name' ? found : worstFirst(found)
  const showsBudgets = shown.some(({ objective }) => objective !== null)

  return (
    <>
      <PageHeader title="Availability" about={report && aboutText(report, period, team, search)}>
        {!isTenant && (
          <LinkButton kind="plain" href="status-page">
            Status page
          </LinkButton>
        )}
        <Button
          icon={Download}
          disabled={report === undefined}
          onClick={() => downloadCsv({ ...report!, targets: found }, objectives.shown)}
        >
          CSV
        </Button>
        <Button icon={Printer} disabled={report === undefined} onClick={() => print()}>
          Print
        </Button>
      </PageHeader>
      <div class="bar unprinted">
        <PeriodChoice period={period} />
        <TeamChoice shown={targets.map(({ labels }) => labels)} />
        <Filter value={search} set={setSearch} what="targets" />
        <Choice
          aria-label="Sort by"
          value={order}
          choose={setOrder}
          options={[
            ['', 'Worst first'],
            ['name', 'Name'],
          ]}
        />
      </div>
      {report && <HistoryNotices report={report} />}
      <Totals targets={shown} objectives={objectives.shown} />
      {isReliable(loaded) && shown.length + objectives.shown.length === 0 && (
        <NoTargets isFiltered={team !== null || targets.length > 0} />
      )}
      {sections.map(({ title, kinds }) => {
        const ofKinds = shown.filter(({ kind }) => kinds.includes(kind))
        return (
          ofKinds.length > 0 && (
            <TargetTable
              key={title}
              {...{ title, period, distinctions, showsBudgets }}
              targets={ofKinds}
              days={report!.days}
              changed={loaded.again}
            />
          )
        )
      })}
      <RequestObjectives {...objectives} />
      {shown.length > 0 && (
        <>
          <Legend />
          <p class="hint small">
            Availability is the time up, divided by the time up or down, and rounded down. Maintenance and unknown time
            count as neither. {showsBudgets && 'Budgets are those of the 30 days before the end of the period.'}{' '}
            <a class="unprinted" href={manualLink('availability')}>
              Manual
            </a>
          </p>
        </>
      )}
    </>
  )
}

function downloadCsv(report: AvailabilityReport, objectives: readonly RequestObjective[]): void {
  const name = `availability-${report.days[0]!.date}-to-${report.days.at(-1)!.date}.csv`
  download(csvText(reportRecords(report, objectives)), 'text/csv', name)
}

const searchedText = ({ name, kind, labels }: ReportedTarget): string =>
  [name, kindNames[kind], ...Object.entries(labels).map((pair) => pair.join('='))].join(' ')

/** Names everything that selects the rows, because a printed page has no controls. */
function aboutText(report: AvailabilityReport, period: Period, team: Team, search: string): string {
  const { startMs, endMs, timezone, isUnfinished } = report.period
  const title = periodTitle(period)
  return [
    title !== null && isUnfinished && 'month' in period ? `${title} so far` : title,
    `${minuteText(startMs)} to ${minuteText(endMs)}, ${timezone}`,
    team !== null && `team ${team}`,
    search.trim() !== '' && `filtered by "${search}"`,
  ]
    .filter(Boolean)
    .join(' · ')
}

const NoTargets = ({ isFiltered }: Readonly<{ isFiltered: boolean }>) =>
  isFiltered ? (
    <Empty icon={SearchX} title="No target matches the filter" />
  ) : (
    <Empty icon={CalendarX} title="Nothing was monitored in this period">
      Choose another period, or add a site or a machine under <a href="targets">Targets</a>.
    </Empty>
  )
