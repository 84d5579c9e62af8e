// The overview's list of blind spots: faults that keep alerts from firing or arriving, such as a job without targets or
// a failing receiver. If no rule alerts on blind spots, the list also suggests one, even while it has no entries.
import { useState } from 'preact/hooks'
import {
  blindSpotsPath,
  dismissalPath,
  everyKindFirst,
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
import { CopyButton } from '../../parts/copy-button.tsx'
import { useOrder } from '../../parts/order-button.tsx'
import { Highlighted } from '../../parts/source-code.tsx'
import { Sure } from '../../parts/sure.tsx'
import { WithoutRows } from '../../parts/without-rows.tsx'
import { formOf } from '../../server/api.ts'
import { isTenant, may } from '../../server/caller.ts'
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
  'silent-sender': {
    name: 'Silent sender',
    link: ({ job = '', instance }) =>
      queryLink(instance === undefined ? `target_info${seriesText({ job })}` : `up${seriesText({ job, instance })}`),
  },
  'empty-job': { name: 'Job without targets', link: () => 'service-discovery' },
  'unscraped-target': { name: 'Target that nobody scrapes', link: () => 'targets' },
  'dead-rule': { name: 'Rule without data', link: ({ rule }) => linkTo('rules', rule) },
  'failing-receiver': { name: 'Failing receiver', link: () => 'notifications?view=receivers' },
}

export function useBlindSpots() {
  // A trial notifies nobody, and has no such list
  const loaded = useApiState<readonly BlindSpot[]>(relative(blindSpotsPath), { everyMs: 10_000, isEnabled: !isTrial })
  // `omitted` counts the spots beyond the server's limit. `suggestedRule` is absent if a rule alerts on blind spots
  const {
    data: all = [],
    omitted = 0,
    notes = [],
    suggestedRule,
  } = (loaded.answer ?? {}) as Partial<BlindSpotsResponse>
  return { loaded, all, omitted, notes, suggestedRule }
}

/**
 * @param hasRules whether the server has any alerting rule. If it has none, the overview asks for a first one, so the
 * rule for blind spots is suggested only if there is a blind spot.
 */
export function BlindSpots({
  loaded,
  all,
  omitted,
  notes,
  suggestedRule,
  hasRules,
}: ReturnType<typeof useBlindSpots> & Readonly<{ hasRules: boolean }>) {
  const [rowsMax, setRowsMax] = useState(initialRowCount)
  const maySuggestRule = !isTenant && (hasRules || all.length > 0)
  const offeredRule = maySuggestRule ? suggestedRule : undefined
  if (all.length === 0 && notes.length === 0 && offeredRule === undefined)
    return <WithoutRows title="Blind spots" loaded={loaded} />

  const shown = everyKindFirst(all).slice(0, rowsMax)
  return (
    <OverviewSection title="Blind spots" aside={<a href={manualLink('blind-spots')}>Manual</a>} of={[loaded]}>
      <List class={styles.list}>
        {shown.map((spot) => (
          <Entry key={spot.id} spot={spot} onDismissed={loaded.again} />
        ))}
        {omitted > 0 && shown.length === all.length && (
          <li class="quiet">{countText(omitted)} more are beyond the limit of this list.</li>
        )}
        {notes.length > 0 && <Notes notes={notes} />}
        {offeredRule !== undefined && <RuleOffer rule={offeredRule} />}
      </List>
      <ShowMore count={Math.min(rowsPerClick, all.length - rowsMax)} show={() => setRowsMax(rowsMax + rowsPerClick)} />
    </OverviewSection>
  )
}

function Entry({ spot, onDismissed }: Readonly<{ spot: BlindSpot; onDismissed: () => void }>) {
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
      {may('silence') && (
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
          until {kind === 'failing-receiver' ? 'it fails again' : 'it has worked again'}.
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

const RuleOffer = ({ rule }: { rule: string }) => (
  <li>
    <details class={styles.offer}>
      <Summary>No alert reports blind spots, such as a dead agent. Add the rule BlindSpot.</Summary>
      <p>
        Save this as a file, and name it under <code>rule_files</code>. A job must scrape this server itself.
      </p>
      <pre tabIndex={0}>
        <Highlighted text={rule} language="yaml" />
      </pre>
      <CopyButton isSmall text={rule} children="Copy the rule" />
    </details>
  </li>
)
