// The layout of lists of alerts: state, subject, receivers, age and actions in columns, or below each other in a narrow
// container.
import { BellOff, Send, UserCheck } from 'lucide'
import type { ComponentChildren } from 'preact'
import { classes } from '../design/classes.ts'
import { Icon } from '../design/icon.tsx'
import { Long } from '../design/labels.tsx'
import { List } from '../design/list.tsx'
import { State, type StateKind } from '../design/state.tsx'
import { acknowledgementOfAlert, quietText, type Known } from '../parts/decisions.tsx'
import { nowMs } from '../server/clock.ts'
import { capitalized, roughly, timeText, type LabelSet } from '../text.ts'
import styles from './alert-row.module.css'
import { summaryTextOf, type Fate, type Muting } from './alerts-of-alertmanager.ts'
import { isUsualSeverity, levelOf } from './severity.ts'
import { shortened } from './annotation-text.ts'

/** @param isFlush without a frame, for a list within a card. */
export const AlertList = ({
  isFlush = false,
  children,
}: Readonly<{ isFlush?: boolean; children: ComponentChildren }>) => (
  <div class={styles.container}>
    <List class={classes(styles.list, isFlush && styles.flush)}>{children}</List>
  </div>
)

/**
 * `state` is `firing` or `pending`. `fate` is why the alert's notifications are suppressed, such as `silenced`, or
 * `active` if they are not.
 */
type Status = Readonly<{ state: string; fate: Fate | 'acknowledged'; labels: LabelSet }>

/** The colour depends on the severity; alerts without notifications are grey. */
function kindOf({ state, fate, labels }: Status): StateKind {
  if (fate !== 'active') return 'off'
  return state === 'pending' ? 'waiting' : levelOf(labels)
}

/** Undefined leaves the badge its usual icon. */
function iconOf({ fate }: Status) {
  if (fate === 'active') return undefined
  return fate === 'acknowledged' ? UserCheck : BellOff
}

const shownAgeMsMin = 1_000

/** The state as a badge. For a firing alert with a well-known severity, the badge shows the severity instead. */
function AlertState(status: Status) {
  const { state, fate, labels } = status
  const { severity = '' } = labels
  // An acknowledged alert still needs work, so it keeps its state. The row says elsewhere who acknowledged it
  const stateText = fate === 'active' || fate === 'acknowledged' ? state : fate
  const isSeverityInBadge = stateText === 'firing' && severity !== 'none' && isUsualSeverity(severity)
  return (
    <div class={styles.state}>
      <State of={kindOf(status)} icon={iconOf(status)} isBadge>
        {isSeverityInBadge ? severity : stateText}
      </State>
      {!isSeverityInBadge && <span>{severity}</span>}
    </div>
  )
}

export const summaryOf = (annotations: LabelSet) => <Long text={shortened(summaryTextOf(annotations))} />

type Props = Readonly<{
  status: Status
  title: ComponentChildren
  summary: ComponentChildren
  /** Labels, below the title. */
  children: ComponentChildren
  /** Who is notified, or why nobody is. */
  delivery: ComponentChildren
  /** When the alert entered its state. */
  sinceMs: number
  /** The value of the rule's expression for this alert. */
  value?: string | undefined
  /** Buttons. Put optional ones first, so that the buttons that every row has line up at the right edge. */
  actions: ComponentChildren
  /** Whether this alert is listed under a row that summarizes several alerts. */
  isNested?: boolean
}>

export const AlertRow = ({
  status,
  title,
  summary,
  children,
  delivery,
  sinceMs,
  value,
  actions,
  isNested = false,
}: Props) => (
  <li class={classes(styles.row, isNested && styles.nested)} data-state={kindOf(status)}>
    <AlertState {...status} />
    <div class={styles.subject}>
      <div class={styles.headline}>
        <span class={styles.title}>{title}</span> <span>{summary}</span>
      </div>
      <div class={styles.labels}>{children}</div>
    </div>
    <div class={styles.delivery}>{delivery}</div>
    <div class={styles.since}>
      <time
        dateTime={new Date(sinceMs).toISOString()}
        title={`${capitalized(status.state)} since ${timeText(sinceMs)}`}
      >
        {status.state} for {roughly(Math.max(shownAgeMsMin, nowMs() - sinceMs))}
      </time>
      {value !== undefined && <span>value {value}</span>}
    </div>
    <div class={styles.actions}>{actions}</div>
  </li>
)

export const MoreRows = ({ children }: { children: ComponentChildren }) => <li class={styles.more}>{children}</li>

export const Receivers = ({ names, note }: Readonly<{ names: string; note?: string | undefined }>) => (
  <span class={styles.note}>
    <Icon of={Send} />
    <span>
      <span class="unseen">Receiver: </span>
      <b>{names}</b> {note !== undefined && <span class={styles.sent}>{note}</span>}
    </span>
  </span>
)

/**
 * Why an alert is not notified, with a link to its silence. Shows nothing if it is notified.
 * @param known the Alertmanager's silences and alerts, by which the reason names its cause.
 */
export function Suppression({ alert, known }: Readonly<{ alert: Muting; known: Known }>) {
  const text = quietText(alert, known)
  const [silenceId] = alert.status.silencedBy
  if (text === '') return null
  return (
    <span class={styles.note}>
      <Icon of={acknowledgementOfAlert(alert, known.silences) === null ? BellOff : UserCheck} />
      {silenceId === undefined ? (
        <span>{text}</span>
      ) : (
        <a href={`silences?${new URLSearchParams({ id: silenceId }).toString()}`}>{text}</a>
      )}
    </span>
  )
}
