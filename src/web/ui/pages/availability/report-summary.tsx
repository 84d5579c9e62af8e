// What stands above the rows of the report: where its data begins, and the numbers that sum it up.
import type { AvailabilityReport, TargetAvailability } from '../../../../../protocols/http/availability/reports.ts'
import type { RequestObjective } from '../../../../../protocols/http/availability/objectives.ts'
import { minuteText, shortName } from '../../availability/texts.ts'
import { Notice } from '../../design/notice.tsx'
import { lengthText } from '../../incidents/incident-text.ts'
import { CopyButton } from '../../parts/copy-button.tsx'
import { KeyFigure, KeyFigures } from '../../parts/key-figures.tsx'
import { isTenant } from '../../server/caller.ts'
import { countText } from '../../text.ts'

export const HistoryNotices = ({ report: { period, dataStartMs, historyCommand } }: { report: AvailabilityReport }) => (
  <>
    {dataStartMs !== null && dataStartMs > period.startMs && (
      <Notice>
        <b>The data begins at {minuteText(dataStartMs)}.</b> The figures cover only the part of the period since then.
      </Notice>
    )}
    {historyCommand !== null && !isTenant && (
      <Notice kind="info" class="unprinted">
        This server does not keep availability for 400 days yet. To keep it from now on, run{' '}
        <code class="name">{historyCommand}</code> <CopyButton text={historyCommand} label="Copy the command" />
      </Notice>
    )}
  </>
)

const longestMs = ({ longestOutage }: TargetAvailability): number =>
  longestOutage === null ? 0 : longestOutage.endMs - longestOutage.startMs

type TotalsProps = Readonly<{ targets: readonly TargetAvailability[]; objectives: readonly RequestObjective[] }>

/** Leaves out cron jobs: one failed run of a daily job would count as an outage of a day. */
export function Totals({ targets: all, objectives }: TotalsProps) {
  const targets = all.filter(({ runs }) => runs === null)
  // A target without data is not known to be free of downtime
  const known = targets.filter(({ dataStartMs }) => dataStartMs !== null)
  const verdicts = [...targets.flatMap(({ objective }) => objective ?? []), ...objectives].flatMap(
    ({ isMet }) => isMet ?? [],
  )
  const objectivesMet = verdicts.length > 0 && (
    <KeyFigure
      name="Objectives met"
      value={countText(verdicts.filter(Boolean).length)}
      suffix={`of ${countText(verdicts.length)}`}
    />
  )
  if (known.length === 0) return objectivesMet && <KeyFigures>{objectivesMet}</KeyFigures>

  const withoutData = targets.length > known.length && `${countText(targets.length - known.length)} more without data`
  const withoutCronJobs = all.length > targets.length && 'cron jobs not counted'
  const withoutOutages = known.filter(({ outageCount }) => outageCount === 0)
  const [worst] = known.toSorted((a, b) => longestMs(b) - longestMs(a)) as [TargetAvailability]
  return (
    <KeyFigures>
      <KeyFigure
        name="Without an outage"
        value={countText(withoutOutages.length)}
        suffix={`of ${countText(known.length)}`}
      >
        {[withoutData, withoutCronJobs].filter(Boolean).join(', ')}
      </KeyFigure>
      <KeyFigure name="Outages" value={countText(known.reduce((sum, { outageCount }) => sum + outageCount, 0))}>
        {withoutCronJobs}
      </KeyFigure>
      <KeyFigure name="Longest outage" value={longestMs(worst) > 0 ? lengthText(longestMs(worst)) : '–'}>
        {longestMs(worst) > 0 && shortName(worst)}
      </KeyFigure>
      {objectivesMet}
    </KeyFigures>
  )
}
