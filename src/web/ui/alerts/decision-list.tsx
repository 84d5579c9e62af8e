// The decisions of an Alertmanager, one in each row: who was notified, who was not, and why.
//
// A decision says what happened to a group's notification, and `why` gives the reason. Equal decisions are merged: `at`
// and `lastAt` are the first and last time, and `times` counts them. `known` has the current silences and alerts, by
// which the ids in reasons are shown as names.
import { BellOff, CheckCheck, Inbox, MailX, Send, type IconNode } from 'lucide'
import { parseAcknowledgementComment } from '../../../../protocols/http/acknowledgements.ts'
import type { DecisionResponse } from '../../../../protocols/http/decision-responses.ts'
import { Labels } from '../design/labels.tsx'
import { List } from '../design/list.tsx'
import { State, type StateKind } from '../design/state.tsx'
import { byText, integrationText, type Known, type NamedSilence } from '../parts/decisions.tsx'
import { capitalized, clockText, seriesText, timeText } from '../text.ts'
import styles from './decision-list.module.css'
import { levelOf, rankOf } from './severity.ts'

/** The badge for each kind of decision. `joined` means that an alert was added to its group. */
const kinds: Readonly<Record<string, readonly [word: string, state: StateKind, icon?: IconNode]>> = {
  sent: ['Notified', 'good', Send],
  failed: ['Failed', 'bad', MailX],
  silenced: ['Silenced', 'off', BellOff],
  inhibited: ['Inhibited', 'off', BellOff],
  muted: ['Muted', 'off', BellOff],
  deduplicated: ['Already notified', 'off', CheckCheck],
  waiting: ['Waiting', 'waiting'],
  held: ['Held back', 'waiting'],
  joined: ['Received', 'off', Inbox],
}
const kindOf = (decision: string) => kinds[decision] ?? ([capitalized(decision), 'off', undefined] as const)

/** The reasons for a notification in which some alerts are still firing. */
const firingReasons = ['first notification', 'new alerts added', 'some alerts resolved', 'repeat interval elapsed']

/** The badge of a decision. For a sent notification, it also says whether the alerts were firing or resolved. */
function badgeOf({ decision, why = '', alerts }: DecisionResponse): ReturnType<typeof kindOf> {
  if (decision !== 'sent') return kindOf(decision)
  if (why === 'all alerts resolved') return ['Notified: resolved', 'good']
  if (!firingReasons.includes(why)) return kindOf(decision)
  const [worst] = alerts.toSorted((a, b) => rankOf(a.labels) - rankOf(b.labels))
  return ['Notified: firing', levelOf(worst?.labels ?? {}), Send]
}

export const wordOf = (decision: string): string => kindOf(decision)[0]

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
  names,
}: {
  decisions: readonly DecisionResponse[]
  known: Known
  names: boolean
}) {
  return (
    <div class={styles.container} data-names={names || undefined}>
      {names && decisions.length > 0 && (
        <div class={styles.head} aria-hidden>
          {['Time', 'Alert', 'Outcome', 'Receiver', 'Reason'].map((title) => (
            <span key={title}>{title}</span>
          ))}
        </div>
      )}
      <List>
        {decisions.map((one, i) => {
          const [word, state, icon] = badgeOf(one)
          const at = one.lastAt ?? one.at
          return (
            <li key={i} class={styles.row}>
              <time class="quiet" dateTime={at} title={timeText(Date.parse(at))}>
                {clockText(at)}
              </time>
              {names && <AlertNames decision={one} />}
              <span>
                <State of={state} icon={icon} isBadge children={word} />
              </span>
              <b>{integrationText(one.receiver ?? '')}</b>
              <span>
                <Reason decision={one} known={known} />
                {one.times !== undefined && one.decision !== 'joined' && (
                  <span class="quiet">{` (${one.times} times since ${clockText(one.at)})`}</span>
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
 * By the kind of decision, `why` has the ids of silences, the fingerprint of the inhibiting alert, the name of a time
 * interval, or a text.
 */
function Reason({ decision: { decision, why = '' }, known }: { decision: DecisionResponse; known: Known }) {
  if (decision === 'silenced') {
    return why.split(', ').map((id, i) => {
      const silence = known.silences.find((one) => one.id === id)
      return [
        i > 0 && ', ',
        <a href={`silences?id=${id}`}>{silence === undefined ? `silence ${id.slice(0, 8)}` : silenceText(silence)}</a>,
      ]
    })
  }
  if (decision === 'inhibited') {
    const cause = known.alerts.find(({ fingerprint }) => fingerprint === why)
    return <>while another alert fires: {cause === undefined ? why : seriesText(cause.labels)}</>
  }
  if (decision === 'muted') return <>by the time interval {why}</>
  return <>{decision === 'joined' ? 'added to the group' : why}</>
}

function silenceText({ createdBy, comment }: NamedSilence): string {
  // An acknowledgement is a silence whose comment has a special form. `note` is undefined for other silences
  const note = parseAcknowledgementComment(comment)?.note
  return note === undefined ? `by ${createdBy}: ${comment}` : `acknowledged ${byText(createdBy, note)}`
}

function AlertNames({ decision: { alerts, alertsLeftOut = 0 } }: { decision: DecisionResponse }) {
  const count = alerts.length + alertsLeftOut
  const names = [...new Set(alerts.map(({ labels }) => labels['alertname'] ?? '?'))]
  return (
    <span class={styles.alerts} title={alerts.map(({ labels }) => seriesText(labels)).join('\n')}>
      <b>
        {names.slice(0, 3).join(', ')}
        {names.length > 3 && ' …'}
      </b>{' '}
      {count === 1 && alerts[0] ? (
        <Labels labels={alerts[0].labels} without={['alertname']} />
      ) : (
        <span class="quiet">{count} alerts</span>
      )}
    </span>
  )
}
