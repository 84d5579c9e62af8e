// A silence in the list: its matchers, author, comment and times, and the number of alerts that it silences.
import { BellOff, CircleStop, Pencil, RotateCw, UserCheck } from 'lucide'
import { acknowledgementMarkOf } from '../../../../../protocols/http/acknowledgements.ts'
import { parseOccurrenceId } from '../../../../../protocols/http/schedules.ts'
import { matchersText, operatorOf } from '../../alerts/matchers.ts'
import { Button, LinkButton } from '../../design/button.tsx'
import { Label, Long } from '../../design/labels.tsx'
import { State } from '../../design/state.tsx'
import { may } from '../../server/caller.ts'
import { nowMs } from '../../server/clock.ts'
import { agoText, clockText, countText, roughly, timeText } from '../../text.ts'
import { maintenanceNote } from './maintenance-inputs.tsx'
import type { Draft } from './silence-form.tsx'
import styles from './silences.module.css'

/** `parseOccurrenceId(id)` is null, unless the silence is one repetition of a schedule. */
export type Silence = Draft & Readonly<{ id: string; status: Readonly<{ state: 'active' | 'pending' | 'expired' }> }>

const stateKinds = { active: 'good', pending: 'waiting', expired: 'off' } as const

const untilText = (time: string): string => roughly(Math.max(1_000, Date.parse(time) - nowMs()))

function relativeTimeText({ status, startsAt, endsAt }: Silence): string {
  if (status.state === 'expired') return agoText(endsAt)
  if (status.state === 'pending') return `starts in ${untilText(startsAt)}`
  return `${untilText(endsAt)} left`
}

const acknowledgementText = (note: string): string => (note === '' ? 'Acknowledged' : `Acknowledged: ${note}`)

/** @param silenced the number of alerts; undefined while it is unknown. */
export function SilenceRow({
  silence,
  silenced: silencedCount,
  expire,
}: Readonly<{ silence: Silence; silenced: number | undefined; expire: () => void }>) {
  const { id, status, matchers, comment, createdBy, startsAt, endsAt } = silence
  const { state } = status
  // `note` is undefined unless the silence is an acknowledgement
  const note = acknowledgementMarkOf(silence)?.note
  const activeIcon = note === undefined ? BellOff : UserCheck
  const alertsFilter = new URLSearchParams({ filter: matchersText(matchers), silenced: 'true' })
  const alertsLink = `notifications?${alertsFilter.toString()}`

  return (
    <li class={styles.row}>
      <div class={styles.state}>
        <State of={stateKinds[state]} icon={state === 'active' ? activeIcon : undefined} isBadge>
          {state}
        </State>
      </div>
      <div class={styles.subject}>
        <b>
          <Long text={note === undefined ? comment : acknowledgementText(note)} />
        </b>{' '}
        <span class="quiet">
          {parseOccurrenceId(id) !== null && 'scheduled '}by {createdBy}
          {maintenanceNote(silence)}
        </span>
        <div class={styles.matchers}>
          {matchers.map((matcher, i) => (
            <Label key={i} name={matcher.name} operator={operatorOf(matcher)} value={matcher.value} />
          ))}
        </div>
      </div>
      <div class={styles.effect}>
        {state === 'active' &&
          silencedCount !== undefined &&
          (silencedCount === 0 ? (
            <span class="quiet">Matches no alerts</span>
          ) : (
            <a href={alertsLink}>Silences {silencedCount === 1 ? '1 alert' : `${countText(silencedCount)} alerts`}</a>
          ))}
      </div>
      <div class={styles.time} title={`${timeText(Date.parse(startsAt))} – ${timeText(Date.parse(endsAt))}`}>
        {relativeTimeText(silence)}
        <span>until {clockText(endsAt)}</span>
      </div>
      <div class={styles.actions}>
        {may('silence') && (
          <LinkButton
            icon={state === 'expired' ? RotateCw : Pencil}
            isSmall
            href={`silences?${new URLSearchParams({ new: '1', id }).toString()}`}
          >
            {state === 'expired' ? 'Recreate' : 'Edit'}
          </LinkButton>
        )}
        {state !== 'expired' && may('silence') && (
          <Button icon={CircleStop} isSmall onClick={expire} children="Expire" />
        )}
      </div>
    </li>
  )
}
