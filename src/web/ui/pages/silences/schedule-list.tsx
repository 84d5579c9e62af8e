// The schedules on the page Silences, each with its next windows. Users can skip a window, and edit, copy or end a
// schedule.
import { BellOff, CalendarClock, CircleStop, Copy, Pencil } from 'lucide'
import { useState } from 'preact/hooks'
import {
  schedulePath,
  scheduleSkipPath,
  type ScheduleResponse,
  type SkipRequest,
  type WindowResponse,
} from '../../../../../protocols/http/schedules.ts'
import { operatorOf } from '../../alerts/matchers.ts'
import { Button, LinkButton } from '../../design/button.tsx'
import { Label, Long } from '../../design/labels.tsx'
import { List } from '../../design/list.tsx'
import { State } from '../../design/state.tsx'
import { Sure } from '../../parts/sure.tsx'
import { may } from '../../server/caller.ts'
import { sendChange } from '../../server/changes.ts'
import { alertmanagerPath } from '../../server/where-alertmanagers-are.ts'
import { maintenanceNote } from './maintenance-inputs.tsx'
import { cronText, windowText } from './recurrence.ts'
import { Warnings } from './schedule-warnings.tsx'
import styles from './silences.module.css'
import { SkipDayDialog } from './skip-day-dialog.tsx'

/** A change that cannot be undone, and therefore waits for a confirmation. */
type Question = Readonly<{ action: string; text: string; send: () => Promise<unknown> }>

/** `run` sends a confirmed change, and reloads the list. */
type Props = Readonly<{
  schedules: readonly ScheduleResponse[]
  run: (send: Question['send']) => void
  reload: () => void
}>

export function ScheduleList({ schedules, run, reload }: Props) {
  const [toSkip, setToSkip] = useState<ScheduleResponse | null>(null)
  const [question, ask] = useState<Question | null>(null)
  return (
    <section class={styles.container}>
      <h2>Schedules</h2>
      <List>
        {schedules.map((schedule) => (
          <ScheduleRow key={schedule.id} schedule={schedule} ask={ask} skipLater={() => setToSkip(schedule)} />
        ))}
      </List>
      {question !== null && (
        <Sure action={question.action} act={() => run(question.send)} close={() => ask(null)}>
          {question.text}
        </Sure>
      )}
      {toSkip !== null && <SkipDayDialog schedule={toSkip} changed={reload} close={() => setToSkip(null)} />}
    </section>
  )
}

type RowProps = Readonly<{ schedule: ScheduleResponse; ask: (question: Question) => void; skipLater: () => void }>

function ScheduleRow({ schedule, ask, skipLater }: RowProps) {
  const { id, matchers, cron, duration, timezone, lastDay, comment, createdBy, next, skipped = [] } = schedule
  // `next` has the first three windows that are not over. Later ones are listed only if they are skipped
  const laterSkipped = skipped.filter(({ startsAt }) => !next.some((window) => window.startsAt === startsAt))
  const windows = [...next, ...laterSkipped]
  const formLink = (action: 'edit' | 'copy'): string =>
    `silences?${new URLSearchParams({ new: '1', [action]: id }).toString()}`
  const isMuting = next.some(({ state }) => state === 'active')

  const askToSkip = (window: WindowResponse): void =>
    ask({
      action: 'Skip window',
      text: `“${comment}” will not mute on ${windowText(window, timezone)}. This cannot be undone.`,
      send: () =>
        sendChange('POST', alertmanagerPath(scheduleSkipPath(id)), { startsAt: window.startsAt } satisfies SkipRequest),
    })
  const askToEnd = (): void =>
    ask({
      action: 'End schedule',
      text: `“${comment}” will ${isMuting ? 'stop muting now, and ' : ''}never mute again. This cannot be undone.`,
      send: () => sendChange('DELETE', alertmanagerPath(schedulePath(id))),
    })

  return (
    <li class={styles.schedule}>
      <div class={styles.state}>
        <State of={isMuting ? 'good' : 'waiting'} icon={isMuting ? BellOff : CalendarClock} isBadge>
          {isMuting ? 'active' : 'planned'}
        </State>
      </div>
      <div class={styles.subject}>
        <b>
          <Long text={comment} />
        </b>{' '}
        <span class="quiet">
          by {createdBy}
          {maintenanceNote(schedule)}
        </span>
        <div>
          {cronText(cron) ?? <code>{cron}</code>} for {duration}{' '}
          <span class="quiet">
            {timezone}
            {lastDay !== undefined && `, until ${lastDay}`}
          </span>
        </div>
        <div class={styles.matchers}>
          {matchers.map((matcher, i) => (
            <Label key={i} name={matcher.name} operator={operatorOf(matcher)} value={matcher.value} />
          ))}
        </div>
        <Warnings warnings={schedule.warnings} />
      </div>
      <div class={styles.windows}>
        {next.length === 0 && <State of="bad">Does not mute: see the log</State>}
        {windows.map((window) => {
          const text = windowText(window, timezone)
          return window.state === 'skipped' ? (
            <div key={window.silenceID} class="quiet">
              <s>{text}</s>{' '}
              {window.stillMutedBy === undefined ? (
                <span>Skipped</span>
              ) : (
                <a href={`silences?${new URLSearchParams({ id: window.stillMutedBy[0]! }).toString()}`}>Still muted</a>
              )}
            </div>
          ) : (
            <div key={window.silenceID}>
              {text}
              {may('silence') && (
                <Button
                  kind="plain"
                  isSmall
                  aria-label={`Skip ${text}`}
                  onClick={() => askToSkip(window)}
                  children="Skip"
                />
              )}
            </div>
          )
        })}
        {may('silence') && next.length > 0 && (
          <div>
            <Button kind="link" onClick={skipLater} children="Skip a later day …" />
          </div>
        )}
      </div>
      <div class={styles.actions}>
        {may('silence') && (
          <>
            <LinkButton icon={Pencil} isSmall href={formLink('edit')} children="Edit" />
            <LinkButton icon={Copy} isSmall href={formLink('copy')} children="Copy" />
            <Button icon={CircleStop} isSmall onClick={askToEnd} children="End" />
          </>
        )}
      </div>
    </li>
  )
}
