// The decisions of an Alertmanager, one in each row: who was notified, who was not, and why.
//
// A decision says what happened to a group's notification, and `why` gives the reason. Equal decisions are merged: `at`
// and `lastAt` are the first and last time, and `times` counts them. `known` has the current silences and alerts, by
// which the ids in reasons are shown as names.
import { BellOff, CheckCheck, Inbox, MailX, Send, type IconNode } from 'lucide'
import { acknowledgementMarkOf } from '../../../../protocols/http/acknowledgements.ts'
import type { DecisionResponse } from '../../../../protocols/http/decision-responses.ts'
import { Labels } from '../design/labels.tsx'
import { List } from '../design/list.tsx'
import { State, type StateKind } from '../design/state.tsx'
import { byText, integrationText, type Known, type NamedSilence } from '../parts/decisions.tsx'
import { capitalized, clockText, seriesText, timeText } from '../text.ts'
import styles from './decision-list.module.css'
import { levelOf, rankOf } from './severity.ts'

type Badge = Readonly<{ word: string; state: StateKind; icon?: IconNode }>

/** The badge for each kind of decision. `joined` means that an alert was added to its group. */
const badgesByKind: Readonly<Record<string, Badge>> = {
  sent: { word: 'Notified', state: 'good', icon: Send },
  failed: { word: 'Failed', state: 'bad', icon: MailX },
  silenced: { word: 'Silenced', state: 'off', icon: BellOff },
  inhibited: { word: 'Inhibited', state: 'off', icon: BellOff },
  muted: { word: 'Muted', state: 'off', icon: BellOff },
  deduplicated: { word: 'Already notified', state: 'off', icon: CheckCheck },
  waiting: { word: 'Waiting', state: 'waiting' },
  held: { word: 'Held back', state: 'waiting' },
  joined: { word: 'Received', state: 'off', icon: Inbox },
}
const badgeOfKind = (kind: string): Badge => badgesByKind[kind] ?? { word: capitalized(kind), state: 'off' }

const shownIdChars = 8
const shownNamesMax = 3

/** The reasons for a notification in which some alerts are still firing. */
const firingReasons = ['first notification', 'new alerts added', 'some alerts resolved', 'repeat interval elapsed']

/** The badge of a decision. For a sent notification, it also says whether the alerts were firing or resolved. */
function badgeOf({ decision, why = '', alerts }: DecisionResponse): Badge {
  if (decision !== 'sent') return badgeOfKind(decision)
  if (why === 'all alerts resolved') return { word: 'Notified: resolved', state: 'good' }
  if (!firingReasons.includes(why)) return badgeOfKind(decision)
  const [mostSevere] = alerts.toSorted((a, b) => rankOf(a.labels) - rankOf(b.labels))
  return { word: 'Notified: firing', state: levelOf(mostSevere?.labels ?? {}), icon: Send }
}

export const wordOf = (decision: string): string => badgeOfKind(decision).word

const lastMsOf = ({ at, lastAt = at }: DecisionResponse): number => Date.parse(lastAt)

/**
 * Sorts by the time that each row shows. For a repeated decision, that is the time of its last repetition.
 * @param decisions the oldest first.
 */
export const newestFirst = (decisions: readonly DecisionResponse[]) =>
  decisions.toReversed().sort((a, b) => lastMsOf(b) - lastMsOf(a))

/** @param names whether each row names its alerts. */
export function DecisionList({
  decisions,
  known,
  names: showsAlertNames,
}: {
  decisions: readonly DecisionResponse[]
  known: Known
  names: boolean
}) {
  return (
    <div class={styles.container} data-names={showsAlertNames || undefined}>
      {showsAlertNames && decisions.length > 0 && (
        <div class={styles.head} aria-hidden>
          {['Time', 'Alert', 'Outcome', 'Receiver', 'Reason'].map((title) => (
            <span key={title}>{title}</span>
          ))}
        </div>
      )}
      <List>
        {decisions.map((entry, i) => {
          const { word, state, icon } = badgeOf(entry)
          const shownTime = entry.lastAt ?? entry.at
          return (
            <li key={i} class={styles.row}>
              <time class="quiet" dateTime={shownTime} title={timeText(Date.parse(shownTime))}>
                {clockText(shownTime)}
              </time>
              {showsAlertNames && <AlertNames decision={entry} />}
              <span>
                <State of={state} icon={icon} isBadge children={word} />
              </span>
              <b>{integrationText(entry.receiver ?? '')}</b>
              <span>
                <Reason decision={entry} known={known} />
                {entry.times !== undefined && entry.decision !== 'joined' && (
                  <span class="quiet">{` (${entry.times} times since ${clockText(entry.at)})`}</span>
                )}
              </span>
            </li>
          )
        })}
      </List>
    </div>
  )
}

/**
 * What `why` holds depends on the kind of decision: the ids of silences, the fingerprint of the inhibiting alert, the
 * name of a time interval, or a text.
 */
function Reason({ decision: { decision, why = '' }, known }: { decision: DecisionResponse; known: Known }) {
  if (decision === 'silenced') {
    return why.split(', ').map((id, i) => {
      const silence = known.silences.find((candidate) => candidate.id === id)
      const text = silence === undefined ? `silence ${id.slice(0, shownIdChars)}` : silenceText(silence)
      const separator = i > 0 && ', '
      return [separator, <a href={`silences?id=${id}`}>{text}</a>]
    })
  }
  if (decision === 'inhibited') {
    const cause = known.alerts.find(({ fingerprint }) => fingerprint === why)
    return <>while another alert fires: {cause === undefined ? why : seriesText(cause.labels)}</>
  }
  if (decision === 'muted') return <>by the time interval {why}</>
  return <>{decision === 'joined' ? 'added to the group' : why}</>
}

function silenceText(silence: NamedSilence): string {
  const { createdBy, comment } = silence
  const note = acknowledgementMarkOf(silence)?.note
  return note === undefined ? `by ${createdBy}: ${comment}` : `acknowledged ${byText(createdBy, note)}`
}

function AlertNames({ decision: { alerts, alertsLeftOut = 0 } }: { decision: DecisionResponse }) {
  const count = alerts.length + alertsLeftOut
  const names = [...new Set(alerts.map(({ labels }) => labels['alertname'] ?? '?'))]
  return (
    <span class={styles.alerts} title={alerts.map(({ labels }) => seriesText(labels)).join('\n')}>
      <b>
        {names.slice(0, shownNamesMax).join(', ')}
        {names.length > shownNamesMax && ' …'}
      </b>{' '}
      {count === 1 && alerts[0] ? (
        <Labels labels={alerts[0].labels} without={['alertname']} />
      ) : (
        <span class="quiet">{count} alerts</span>
      )}
    </span>
  )
}
