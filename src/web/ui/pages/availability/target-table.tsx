// The rows of the report. Each opens the outages of its target.
import { ChevronDown, ChevronRight } from 'lucide'
import type {
  ReportDay,
  TargetAvailability,
  TargetObjective,
} from '../../../../../protocols/http/availability/reports.ts'
import { printBudget } from '../../../../../protocols/http/availability/objectives.ts'
import { figureNotes, figureText, kindNames, shortName } from '../../availability/texts.ts'
import { Icon } from '../../design/icon.tsx'
import { State } from '../../design/state.tsx'
import { lengthText } from '../../incidents/incident-text.ts'
import { useChoices } from '../../navigation/address.ts'
import { LoadBoundary } from '../../parts/load-boundary.tsx'
import { ShareBar } from '../../parts/share-bar.tsx'
import { counted } from '../overview/headline.ts'
import { DailyBars } from './daily-bars.tsx'
import { Outages } from './outages.tsx'
import type { Period } from './period.tsx'
import styles from './target-table.module.css'

type Props = Readonly<{
  title: string
  targets: readonly TargetAvailability[]
  days: readonly ReportDay[]
  period: Period
  /** By id: the labels that tell targets of one name apart. */
  distinctions: ReadonlyMap<string, string>
  /** The same for all tables, so that their days line up. */
  showsBudgets: boolean
  /** Called after a change of maintenance. */
  changed: () => void
}>

/** `24 Dec`. */
const dayText = ({ date }: ReportDay): string =>
  new Date(date).toLocaleDateString('en-GB', { day: 'numeric', month: 'short', timeZone: 'UTC' })

export function TargetTable({ title, targets, days, period, distinctions, showsBudgets, changed }: Props) {
  const [openIds, toggle] = useChoices('open')
  const areCronJobs = targets.every(({ runs }) => runs !== null)
  return (
    <div class={styles.frame}>
      <table class={styles.table} aria-label={title}>
        <thead>
          <tr>
            <th class={styles.name}>{title}</th>
            <th class={styles.days}>
              <span>
                <span>{dayText(days[0]!)}</span> <span>{days.length > 1 && dayText(days.at(-1)!)}</span>
              </span>
            </th>
            <th class={styles.figure}>{areCronJobs ? 'Runs' : 'Availability'}</th>
            <th class={styles.longest}>Longest outage</th>
            {showsBudgets && <th class={styles.budget}>Error budget</th>}
          </tr>
        </thead>
        {targets.map((target) => {
          const isOpen = openIds.includes(target.id)
          return (
            <tbody key={target.id}>
              <tr>
                <th scope="row" class={styles.name}>
                  <button type="button" aria-expanded={isOpen} onClick={() => toggle(target.id)}>
                    <Icon of={isOpen ? ChevronDown : ChevronRight} /> <span>{shortName(target)}</span>
                  </button>
                  <small>{aboutText(target, distinctions.get(target.id) ?? '')}</small>
                </th>
                <td class={styles.days}>
                  <DailyBars target={target} days={days} />
                  <small>{figureNotes(target).join(' · ')}</small>
                </td>
                <td class={styles.figure}>
                  <Figure target={target} />
                </td>
                <td class={styles.longest}>
                  <LongestOutage target={target} />
                </td>
                {showsBudgets && <td class={styles.budget}>{target.objective && <Budget {...target.objective} />}</td>}
              </tr>
              {isOpen && (
                <tr>
                  <td class={styles.outages} colSpan={showsBudgets ? 5 : 4}>
                    <LoadBoundary>
                      <Outages target={target} period={period} changed={changed} />
                    </LoadBoundary>
                  </td>
                </tr>
              )}
            </tbody>
          )
        })}
      </table>
    </div>
  )
}

function aboutText({ kind, team, labels, isRemoved }: TargetAvailability, distinction: string): string {
  const detail = distinction || (kind === 'exporter' && labels['job'])
  return [kindNames[kind], detail, team && `team ${team}`, isRemoved && 'removed'].filter(Boolean).join(' · ')
}

const Figure = ({ target }: Readonly<{ target: TargetAvailability }>) => (
  <>
    <b>{figureText(target)}</b>
    {target.objective?.isMet === false && (
      <small>
        <State of="bad">below {target.objective.percent} %</State>
      </small>
    )}
  </>
)

function LongestOutage({ target: { longestOutage, outageCount } }: Readonly<{ target: TargetAvailability }>) {
  if (longestOutage === null) return <small>No outages</small>
  return (
    <>
      <span data-label="Longest">{lengthText(longestOutage.endMs - longestOutage.startMs)}</span>
      <small>{counted(outageCount, 'outage')}</small>
    </>
  )
}

/** Below this share, the bar of a budget warns. */
const lowBudget = 0.25

export function Budget({ percent, remainingBudget }: Pick<TargetObjective, 'percent' | 'remainingBudget'>) {
  const left = remainingBudget ?? 0
  const text = printBudget(remainingBudget)
  return (
    <>
      <span data-label="Budget">{left < 0 ? <State of="bad">{text}</State> : text}</span>
      {left > 0 && <ShareBar shares={[[left < lowBudget ? 'warning' : 'good', left]]} total={1} />}
      <small>objective {percent} %</small>
    </>
  )
}
