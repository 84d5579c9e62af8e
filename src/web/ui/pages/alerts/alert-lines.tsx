// The entries of the list on /alerts. Each is one alert, or a group of alerts of the same name that a click expands.
//
// A row is one alert. Its `sent` is the same alert in the Alertmanager, and its `fate` is why notifications are
// suppressed, or `active` if they are not.
import { ChevronDown, ChevronRight } from 'lucide'
import { useMemo, useState } from 'preact/hooks'
import type { DecisionResponse } from '../../../../../protocols/http/decision-responses.ts'
import { largest, smallest } from '../../../../core/base/extremes.ts'
import { RunbookButton, SilenceButton } from '../../alerts/alert-buttons.tsx'
import { linkAnnotationNames } from '../../alerts/annotation-text.ts'
import { AlertList, AlertRow, MoreRows, Receivers, summaryOf, Suppression } from '../../alerts/alert-row.tsx'
import { isOn, shownMax } from '../../browser/settings.ts'
import { Button } from '../../design/button.tsx'
import { Labels } from '../../design/labels.tsx'
import { useUnit } from '../../graphs/use-unit.ts'
import { valueText } from '../../graphs/values.ts'
import { AcknowledgeButton } from '../../parts/acknowledge-button.tsx'
import { Unreached, type Known } from '../../parts/decisions.tsx'
import { setsSilences, useFlags } from '../../server/flags.ts'
import { alertLink, clockText, countText } from '../../text.ts'
import { alertValue, compareLabels, differencesText, lineKeyOf, linesOf, type Row } from './alert-rows.ts'

type SharedProps = Readonly<{
  /** By the fingerprint of an alert: its last notification, if that failed. Leaves out unreachable receivers. */
  lost: ReadonlyMap<string, DecisionResponse>
  /** By the fingerprint of an alert: the time of its last notification. */
  notifiedMs?: ReadonlyMap<string, number>
  /** The Alertmanager's alerts and silences, which explain a suppression. */
  known: Known
  reload: () => void
}>

/** More receivers are counted instead of named. */
const namedReceiversMax = 3

const keyOf = ({ alert }: Row): string => JSON.stringify(alert.labels)
const statusOf = ({ alert: { state, labels }, fate }: Row) => ({ state, fate, labels })
const moreText = (count: number): string => `${countText(count)} more: filter to see them.`

export function AlertLines({
  rows,
  isGrouped,
  ...shared
}: SharedProps & Readonly<{ rows: readonly Row[]; isGrouped: boolean }>) {
  const lines = useMemo(() => linesOf(rows, { isGrouped }), [rows, isGrouped])
  const linesMax = shownMax()
  return (
    <AlertList>
      {lines.slice(0, linesMax).map((line) => {
        const first = line[0]!
        return line.length === 1 ? (
          <OneAlert key={keyOf(first)} row={first} {...shared} />
        ) : (
          <AlertGroup key={lineKeyOf(first)} rows={line} {...shared} />
        )
      })}
      {lines.length > linesMax && <MoreRows>{moreText(lines.length - linesMax)}</MoreRows>}
    </AlertList>
  )
}

function AlertGroup({ rows, ...shared }: SharedProps & Readonly<{ rows: readonly Row[] }>) {
  const [isOpen, setOpen] = useState(false)
  const maySilence = setsSilences(useFlags())
  const linesMax = shownMax()
  const first = rows[0]!
  // `common` has the labels that all these alerts share. `differences` is a text such as `zone: north, south`
  const { common, differences } = useMemo(() => {
    const labelSets = rows.map(({ alert }) => alert.labels)
    return { common: compareLabels(labelSets).common, differences: differencesText(labelSets) }
  }, [rows])
  const haveSameRunbook = new Set(rows.map(({ alert }) => alert.annotations['runbook_url'])).size === 1

  return (
    <>
      <AlertRow
        status={statusOf(first)}
        title={
          <Button
            kind="link"
            icon={isOpen ? ChevronDown : ChevronRight}
            aria-expanded={isOpen}
            onClick={() => setOpen(!isOpen)}
          >
            {first.alert.labels['alertname']}
          </Button>
        }
        summary={
          <>
            <b>{countText(rows.length)} alerts</b> <span class="quiet">{differences}</span>
          </>
        }
        delivery={<Delivery rows={rows} {...shared} />}
        sinceMs={smallest(rows.map(({ sinceMs }) => sinceMs))}
        actions={
          <>
            {haveSameRunbook && <RunbookButton annotations={first.alert.annotations} isSmall />}
            {maySilence && first.fate === 'active' && <SilenceButton labels={common} isSmall changed={shared.reload} />}
          </>
        }
      >
        <Labels labels={common} without={['alertname', 'severity']} />
      </AlertRow>
      {isOpen &&
        rows
          .slice(0, linesMax)
          .map((row) => <OneAlert key={keyOf(row)} row={row} common={Object.keys(common)} {...shared} />)}
      {isOpen && rows.length > linesMax && <MoreRows>{moreText(rows.length - linesMax)}</MoreRows>}
    </>
  )
}

/** @param common for an alert within a group, the names of the labels that the group's own line already shows. */
function OneAlert({ row, common, ...shared }: SharedProps & Readonly<{ row: Row; common?: readonly string[] }>) {
  // `quotesValue`: the summary already contains the value
  const { alert, expr, sent, fate, sinceMs, quotesValue } = row
  const { labels, annotations } = alert
  const unit = useUnit(expr === null ? [] : [expr])
  const maySilence = setsSilences(useFlags())
  return (
    <AlertRow
      status={statusOf(row)}
      title={<a href={alertLink(labels)}>{labels['alertname']}</a>}
      summary={summaryOf(annotations)}
      delivery={<Delivery rows={[row]} {...shared} />}
      sinceMs={sinceMs}
      value={quotesValue || expr === null ? undefined : valueText(alertValue(alert.value), unit)}
      isNested={common !== undefined}
      actions={
        <>
          <RunbookButton annotations={annotations} isSmall />
          {sent !== undefined && alert.state === 'firing' && (
            <AcknowledgeButton alert={sent} isAcknowledged={fate === 'acknowledged'} isSmall changed={shared.reload} />
          )}
          {maySilence && <SilenceButton labels={labels} isSmall changed={shared.reload} />}
        </>
      }
    >
      <Labels labels={labels} without={['alertname', 'severity', ...(common ?? [])]} />{' '}
      {isOn('annotations') && <Labels labels={annotations} without={['summary', ...linkAnnotationNames]} />}
    </AlertRow>
  )
}

/** The receivers of these alerts, or why they are not notified. All rows must be suppressed for the same reason. */
function Delivery({ rows, lost, notifiedMs, known }: SharedProps & Readonly<{ rows: readonly Row[] }>) {
  const { fate, muting } = rows[0]!
  if (fate !== 'active') return <Suppression alert={muting!} known={known} />
  const sent = rows.flatMap((row) => row.sent ?? [])
  if (sent.length === 0) return null

  const names = [...new Set(sent.flatMap(({ receivers }) => receivers.map(({ name }) => name)))]
  const failure = sent.map(({ fingerprint }) => lost.get(fingerprint)).find((decision) => decision !== undefined)
  // Ignores notifications from before the alert's start, which were about an earlier incident
  const notificationTimesMs = sent.flatMap(({ fingerprint, startsAt }) => {
    const lastNotifiedMs = notifiedMs?.get(fingerprint) ?? 0
    return lastNotifiedMs >= Date.parse(startsAt) ? [lastNotifiedMs] : []
  })
  return (
    <>
      <Receivers
        names={names.length > namedReceiversMax ? `${names.length} receivers` : names.join(', ')}
        note={notificationTimesMs.length > 0 ? `notified ${clockText(largest(notificationTimesMs))}` : undefined}
      />
      {failure !== undefined && <Unreached decision={failure} />}
    </>
  )
}
