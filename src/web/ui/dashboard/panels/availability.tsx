// A panel with the figures of the report of availability, for the checks that a variable chooses.
import {
  availabilityPath,
  reportedKinds,
  type AvailabilityReport,
} from '../../../../../protocols/http/availability/reports.ts'
import { distinctionsOf, figureNotes, figureText, minuteText, worstFirst } from '../../availability/texts.ts'
import { ShareBar } from '../../parts/share-bar.tsx'
import { callApi, formOf } from '../../server/api.ts'
import { isReliable, useLoad } from '../../server/load.ts'
import { allValue } from '../variables/variables.ts'
import { Message } from './message.tsx'
import styles from './panel-availability.module.css'
import type { PanelProps } from './props.ts'

const checkedKinds = reportedKinds.filter((kind) => kind !== 'machine' && kind !== 'exporter')

/** As in the legends of the other panels. */
const withoutScheme = (name: string): string => name.replace(/^https?:\/\//, '')

export default function AvailabilityPanel({ panel, shown, scope, time }: PanelProps) {
  const variable = scope[panel.options.checksVariable ?? ''] ?? allValue
  const chosen = typeof variable === 'string' ? [variable] : variable.chosen
  const period = { since: new Date(shown.startMs).toISOString(), until: new Date(shown.endMs).toISOString() }
  // A refresh keeps the previous answer in view, while another choice of the user does not
  const parameters = { kind: checkedKinds, target: chosen.includes(allValue) ? [] : chosen }
  const loaded = useLoad(
    JSON.stringify([parameters, time]),
    (signal) => callApi<AvailabilityReport>(availabilityPath.slice(1), { ...parameters, ...period }, signal),
    { tick: JSON.stringify(period) },
  )
  const report = loaded.answer?.data
  if (report === undefined) return null
  if (report.targets.length === 0) return isReliable(loaded) ? <Message title="No data" /> : null

  const distinctions = distinctionsOf(report.targets)
  const byAddress = Map.groupBy(new Set(report.targets.map(({ name }) => name)), withoutScheme)
  const nameOf = (name: string): string => (byAddress.get(withoutScheme(name))!.length > 1 ? name : withoutScheme(name))
  const { dataStartMs } = report
  return (
    <div class={styles.panel} tabIndex={0} role="group" aria-label="Availability of each check">
      {dataStartMs !== null && dataStartMs > report.period.startMs && (
        <p class="quiet">The data begins at {minuteText(dataStartMs)}.</p>
      )}
      <ul>
        {worstFirst(report.targets).map((target) => (
          <li key={target.id}>
            <span>
              <a href={`availability?${formOf({ ...period, search: target.name, open: target.id }).toString()}`}>
                {nameOf(target.name)} {distinctions.get(target.id)}
              </a>{' '}
              <small>{figureNotes(target).join(' · ')}</small>
            </span>
            <b>{figureText(target)}</b>
            <ShareBar
              shares={[
                ['good', target.total.upMs],
                ['plain', target.total.maintenanceMs],
                ['bad', target.total.downMs],
              ]}
            />
          </li>
        ))}
      </ul>
    </div>
  )
}
