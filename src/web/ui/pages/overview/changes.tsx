// What has changed in the time range: alerts, failed scrapes, restarts, deployments and configuration reloads, the
// latest first.
import { RefreshCw } from 'lucide'
import { useState } from 'preact/hooks'
import type { IncidentList } from '../../../../../protocols/http/incidents.ts'
import { hourMs } from '../../../../core/base/time/units.ts'
import { State } from '../../design/state.tsx'
import { incidentsApi, inSeconds, listLink, type Range } from '../../incidents/incident-text.ts'
import { useNearby } from '../../incidents/nearby-events.ts'
import { isOfTeam, teamMatcher, type Team } from '../../parts/team-choice.tsx'
import { isReliable, useApi } from '../../server/load.ts'
import { clockText, timeText } from '../../text.ts'
import type { TimeRange } from '../../time/range.ts'
import { alertChanges, type Change } from './alert-changes.ts'
import styles from './overview-changes.module.css'
import { NoRows, OverviewSection } from './section.tsx'
import { targetChanges } from './target-changes.ts'
import { ShowMore } from './trends.tsx'

const initialRowCount = 7
const rowsPerClick = 50
const incidentsMax = 200
/** Changes of targets are searched for only in this many last hours, because finding them reads raw samples. */
const targetHours = 3
/** With this in place of an incident, `useNearby` finds the events of all targets. */
const noIncident = { id: '', labels: {} }
/** The lengths at which the parts of an entry are cut off. */
const lengthsMax = { subject: 200, text: 300, detail: 200 }

/** `chosen` is the range as the user wrote it, such as `now-1h`, and `range` is the same in ms. */
type Props = Readonly<{ chosen: TimeRange; range: Range; team: Team }>

export const Changes = (props: Props) => (
  <OverviewSection title="Recent changes" aside={<a href={listLink(props.chosen)}>All incidents</a>}>
    <ChangeList key={JSON.stringify(props.chosen)} {...props} />
  </OverviewSection>
)

function ChangeList({ chosen, range, team }: Props) {
  const targetsRange = { startMs: Math.max(range.startMs, range.endMs - targetHours * hourMs), endMs: range.endMs }
  const nearby = useNearby(noIncident, [targetsRange], range.endMs)
  // "Now" was rounded down to a whole second. One more second includes alerts that have started firing since
  const alertsRange = { startMs: range.startMs, endMs: range.endMs + (chosen.to === 'now' ? 1000 : 0) }
  const incidents = useApi<IncidentList>(incidentsApi, {
    parameters: { limit: String(incidentsMax), 'match[]': team === null ? [] : `{${teamMatcher(team)}}` },
    liveParameters: inSeconds(alertsRange),
  })
  const [rowsMax, setRowsMax] = useState(initialRowCount)

  // `notes` say which events were left out, and `gaps` are the server's warnings about missing data
  const { related = [], elsewhere = [], notes = [], gaps = [] } = nearby.answer ?? {}
  // Nearby events with a link are about alerts, which `alertChanges` lists already
  const changes = [
    ...alertChanges(incidents.answer?.data.incidents ?? [], alertsRange),
    ...targetChanges(
      [...related, ...elsewhere].filter(({ link, labels }) => link === undefined && isOfTeam(labels, team)),
    ),
  ].sort((a, b) => b.atMs - a.atMs)
  const isComplete = isReliable(nearby) && gaps.length === 0 && isReliable(incidents)

  const caveats = [
    ...(targetsRange.startMs > range.startMs
      ? [`Changes of targets cover only the last ${targetHours} hours of the range.`]
      : []),
    ...(incidents.answer?.data.next ? [`Only the latest ${incidentsMax} incidents are included.`] : []),
    ...notes,
  ]
  return (
    <>
      {changes.length > 0 ? (
        <ol class={styles.changes}>
          {changes.slice(0, rowsMax).map((change, i) => (
            <Entry key={i} {...change} />
          ))}
        </ol>
      ) : (
        isComplete && <NoRows>No changes in this time range.</NoRows>
      )}
      <ShowMore
        count={Math.min(rowsPerClick, changes.length - rowsMax)}
        show={() => setRowsMax(rowsMax + rowsPerClick)}
      />
      {caveats.length > 0 && <p class="hint small">{caveats.join(' ')}</p>}
    </>
  )
}

const Entry = ({ atMs, level, subject, text, detail, link }: Change) => (
  <li>
    <State of={level} icon={level === 'off' ? RefreshCw : undefined} children={null} />
    <div>
      <a href={link}>{subject.slice(0, lengthsMax.subject)}</a> {text.slice(0, lengthsMax.text)}
      <small>{detail.slice(0, lengthsMax.detail)}</small>
    </div>
    <time dateTime={new Date(atMs).toISOString()} title={timeText(atMs)}>
      {clockText(atMs)}
    </time>
  </li>
)
