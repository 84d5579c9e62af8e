// The overview's list of blind spots: faults that keep alerts from firing or arriving, such as a job without targets or
// a failing receiver.
import { useState } from 'preact/hooks'
import {
  blindSpotsPath,
  dismissalPath,
  everyKindFirst,
  isServerFault,
  type BlindSpot,
  type BlindSpotKind,
  type BlindSpotNote,
  type BlindSpotsResponse,
} from '../../../../../protocols/http/blind-spots.ts'
import { manualLink } from '../../../../../protocols/http/manual.ts'
import { Button } from '../../design/button.tsx'
import { Summary } from '../../design/disclosure.tsx'
import { Long } from '../../design/labels.tsx'
import { List } from '../../design/list.tsx'
import { State } from '../../design/state.tsx'
import { isTrial } from '../../navigation/address.ts'
import { useOrder } from '../../parts/order-button.tsx'
import { Sure } from '../../parts/sure.tsx'
import { SwitchedOff } from '../../parts/switched-off.tsx'
import { WithoutRows } from '../../parts/without-rows.tsx'
import { formOf } from '../../server/api.ts'
import { maySilence, useFlags } from '../../server/flags.ts'
import { useApiState } from '../../server/load.ts'
import { agoText, countText, queryLink, seriesText, timeText, type LabelSet } from '../../text.ts'
import styles from './overview-blind-spots.module.css'
import { OverviewSection } from './section.tsx'
import { ShowMore } from './trends.tsx'

const initialRowCount = 5
const rowsPerClick = 100

/** The application's addresses are relative, so that they work behind a prefix. */
const relative = (path: string): string => path.slice(1)
const linkTo = (page: string, search = ''): string => `${page}?${formOf({ search }).toString()}`

/** The name of each kind, and the page that has its details. */
const kinds: Readonly<Record<BlindSpotKind, Readonly<{ name: string; link: (labels: LabelSet) => string }>>> = {
  'failing-disk': { name: 'Failing disk', link: () => 'tsdb-status' },
  'wrong-clock': { name: 'Wrong clock', link: () => manualLink('troubleshooting#a-wrong-clock') },
  'refused-series': { name: 'Refused series', link: () => 'tsdb-status?view=series' },
  'failing-rule': { name: 'Failing rule', link: () => 'rules' },
  'failing-alertmanager': { name: 'Failing Alertmanager', link: () => 'alertmanager-discovery' },
  'invalid-file': { name: 'File that does not load', link: () => manualLink('runbook-server#a-reload-has-failed') },
  'damaged-data': { name: 'Damaged data', link: ({ cause }) => (cause === 'bucket' ? 'history' : 'tsdb-status') },
  'failing-bucket': { name: 'Failing bucket', link: () => 'history' },
  'failing-remote-write': { name: 'Failing remote write', link: () => manualLink('remote-write') },
  'failing-status-page': { name: 'Failing status page', link: () => 'status-page' },
  'silent-sender': {
    name: 'Silent sender',
    link: ({ job = '', instance }) => {
      if (instance !== undefined) return queryLink(`up${seriesText({ job, instance })}`)
      // No series stands for a client that sends neither `up` nor `target_info`
      return job === '' ? manualLink('blind-spots#agents') : queryLink(`target_info${seriesText({ job })}`)
    },
  },
  'empty-job': { name: 'Job without targets', link: () => 'service-discovery' },
  'unscraped-target': { name: 'Target that nobody scrapes', link: () => 'targets' },
  'dead-rule': { name: 'Rule without data', link: ({ rule }) => linkTo('rules', rule) },
  'failing-receiver': { name: 'Failing receiver', link: () => 'notifications?view=receivers' },
}

export function useBlindSpots() {
  // A trial notifies nobody, and has no such list
  const loaded = useApiState<readonly BlindSpot[]>(relative(blindSpotsPath), { everyMs: 10_000, isEnabled: !isTrial })
  // `omitted` counts the spots beyond the server's limit.
  const { data: all = [], omitted = 0, notes = [] } = (loaded.answer ?? {}) as Partial<BlindSpotsResponse>
  return { loaded, all, omitted, notes }
}

export function BlindSpots({ loaded, all, omitted, notes }: ReturnType<typeof useBlindSpots>) {
  const [rowsMax, setRowsMax] = useState(initialRowCount)
  const mayDismiss = maySilence(useFlags())
  if (all.length === 0 && notes.length === 0) return <WithoutRows title="Blind spots" loaded={loaded} />

  const shown = everyKindFirst(all).slice(0, rowsMax)
  return (
    <OverviewSection title="Blind spots" aside={<a href={manualLink('blind-spots')}>Manual</a>} of={[loaded]}>
      <List class={styles.list}>
        {shown.map((spot) => (
          <Entry key={spot.id} spot={spot} mayDismiss={mayDismiss} onDismissed={loaded.again} />
        ))}
        {omitted > 0 && shown.length === all.length && (
          <li class="quiet">{countText(omitted)} more are beyond the limit of this list.</li>
        )}
        {notes.length > 0 && <Notes notes={notes} />}
      </List>
      <ShowMore count={Math.min(rowsPerClick, all.length - rowsMax)} show={() => setRowsMax(rowsMax + rowsPerClick)} />
      {all.length > 0 && !mayDismiss && <SwitchedOff feature="Dismissing blind spots" />}
    </OverviewSection>
  )
}

function Entry({
  spot,
  mayDismiss,
  onDismissed,
}: Readonly<{ spot: BlindSpot; mayDismiss: boolean; onDismissed: () => void }>) {
  const { id, kind, labels, since, message } = spot
  const [isConfirming, setConfirming] = useState(false)
  // `send` posts the dismissal to the server. `problem` is its error, or ''
  const { isUnderWay, problem, send } = useOrder(onDismissed)
  return (
    <li class={styles.entry} data-state="bad">
      <div>
        <a href={kinds[kind].link(labels)}>{kinds[kind].name}</a>{' '}
        <time class="quiet" dateTime={since} title={timeText(Date.parse(since))}>
          listed {agoText(since)}
        </time>
      </div>
      {mayDismiss && (
        <Button isSmall disabled={isUnderWay} onClick={() => setConfirming(true)}>
          Dismiss
        </Button>
      )}
      <p>
        <Long text={message} most={500} />
      </p>
      {problem !== '' && (
        <p role="alert">
          <State of="bad">{problem}</State>
        </p>
      )}
      {isConfirming && (
        <Sure action="Dismiss" act={() => send(relative(dismissalPath(id)), {})} close={() => setConfirming(false)}>
          Is this on purpose? {kinds[kind].name} <code>{seriesText(labels)}</code> is then no longer listed or notified,
          until {kind === 'failing-receiver' || isServerFault(kind) ? 'it fails again' : 'it has worked again'}.
        </Sure>
      )}
    </li>
  )
}

const Notes = ({ notes }: Readonly<{ notes: readonly BlindSpotNote[] }>) => (
  <li>
    <details class={styles.notes} open={notes.length <= initialRowCount}>
      <Summary>Notes that notify nobody: {countText(notes.length)}</Summary>
      {notes.map(({ since, message }) => (
        <p key={`${since} ${message}`}>
          <time class="quiet" dateTime={since} title={timeText(Date.parse(since))}>
            {agoText(since)}
          </time>{' '}
          <Long text={message} most={500} />
        </p>
      ))}
    </details>
  </li>
)
