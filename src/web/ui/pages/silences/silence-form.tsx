// The form for creating or changing a silence, and for creating a schedule. It shows the affected alerts during typing.
//
// A schedule is a silence that repeats.
import { Pencil, X } from 'lucide'
import { useEffect, useRef, useState } from 'preact/hooks'
import {
  schedulePath,
  schedulesPath,
  type Recurrence,
  type ScheduleResponse,
} from '../../../../../protocols/http/schedules.ts'
import { messageOf } from '../../server/api.ts'
import { sendChange } from '../../server/changes.ts'
import type { SentAlert } from '../../alerts/alerts-of-alertmanager.ts'
import { caller } from '../../server/caller.ts'
import { nowMs } from '../../server/clock.ts'
import { useForm } from '../../browser/drafts.ts'
import { alertmanagerPath } from '../../server/where-alertmanagers-are.ts'
import { matchersText, matcherText, operatorOf, readMatchers, type Matcher } from '../../alerts/matchers.ts'
import { Button } from '../../design/button.tsx'
import { Label, Labels } from '../../design/labels.tsx'
import { Notice, Problem } from '../../design/notice.tsx'
import { remember, remembered } from '../../browser/remembered.ts'
import { rankOf } from '../../alerts/severity.ts'
import { chosenZone, durationText, readDuration, timeText, type LabelSet } from '../../text.ts'
import { pastNotifications } from './past-notifications.ts'
import { Preview, RecurrenceInputs, usePreview } from './recurrence-inputs.tsx'
import { cronOf, fieldsOf, type RecurrenceFields, type Repeat } from './recurrence.ts'
import { DurationInput, TimeInputs } from './time-inputs.tsx'
import { useSettled } from './use-settled.ts'
import { silenceTimes, timeFieldsOf, type TimeFields } from './silence-times.ts'
import { useApiState, useLoadState } from '../../server/load.ts'
import { LoadBoundary } from '../../parts/load-boundary.tsx'
import { Segments } from '../../design/choices.tsx'
import { DialogActions } from '../../design/dialog.tsx'
import styles from './silence-form.module.css'

/** The fields of a silence without its id and state. The times are in RFC 3339. */
export type Draft = Readonly<{
  matchers: readonly Matcher[]
  startsAt: string
  endsAt: string
  createdBy: string
  comment: string
  annotations?: LabelSet
}>

const repeats: readonly (readonly [Repeat, string])[] = [
  ['once', 'Once'],
  ['daily', 'Every day'],
  ['weekly', 'On these days'],
  ['cron', 'Cron'],
]

const noRecurrence: RecurrenceFields = { time: '02:00', days: [], cron: '', timezone: '', firstDay: '', lastDay: '' }

/** A schedule to start from. A schedule cannot change, so an edit adds a new one and then ends this one. */
export type ScheduleTemplate = Readonly<{ schedule: ScheduleResponse; isReplaced: boolean }>

type Props = Readonly<{
  /** The silence to change; null for a new one. With the id '', it is only the template for a new one. */
  edited: (Draft & Readonly<{ id: string }>) | null
  template?: ScheduleTemplate | undefined
  /** The initial matchers of a new silence. */
  filter: string
  comment: string
  /** Closes the form. `id` is that of a new silence or schedule, for an undo; '' after an edit or a cancellation. */
  done: (id: string) => void
}>

export function SilenceForm({ edited, template, filter, comment, done }: Props) {
  const source = template?.schedule ?? edited
  const initialMatchers =
    source === null ? matchersText(readMatchers(filter) ?? []) || filter : matchersText(source.matchers)
  const initial =
    template === undefined ? { repeat: 'once' as Repeat, fields: noRecurrence } : fieldsOf(template.schedule)
  // The fields survive a reload until `discard`. `text` has the matchers, `why` the comment, and `timeChanges` only the
  // time fields that the user has edited
  const [fields, change, discard] = useForm(`silence ${source?.id ?? ''} ${initialMatchers}`, {
    text: initialMatchers,
    timeChanges: (template === undefined ? {} : { duration: template.schedule.duration }) as Partial<TimeFields>,
    repeat: initial.repeat,
    recurrenceFields: initial.fields,
    author: source?.createdBy ?? remembered('author') ?? '',
    why: source?.comment ?? comment,
  })
  const { text, timeChanges, repeat, recurrenceFields, why } = fields

  /** The existing silence that is being changed; null if the form creates one. */
  const stored = edited?.id === '' ? null : edited
  const { start, duration: span } = { ...timeFieldsOf(stored, nowMs()), ...timeChanges }
  const times = silenceTimes(stored, timeChanges, nowMs())
  const invalidField = 'invalidField' in times ? times.invalidField : null
  // A user who is signed in cannot choose another name
  const author = caller === null ? fields.author : caller.name || 'anonymous'
  const leave = (createdId: string): void => {
    discard()
    done(createdId)
  }

  const [problem, setProblem] = useState('')
  const [isSending, setSending] = useState(false)
  const matchers = readMatchers(text)
  const spanMs = readDuration(span)
  const matches = useMatches(text)
  const { found } = matches

  const isOnce = repeat === 'once'
  const { timezone, firstDay, lastDay } = recurrenceFields
  const cron = cronOf(repeat, recurrenceFields)
  const recurrence: Recurrence = { cron, duration: span.trim(), timezone, firstDay, lastDay }
  const preview = usePreview(isOnce || cron === '' || spanMs === null ? null : recurrence)
  const changeTimes = (some: Partial<TimeFields>): void => change({ timeChanges: { ...timeChanges, ...some } })
  const chooseRepeat = (chosen: Repeat): void =>
    change({
      repeat: chosen,
      recurrenceFields: {
        ...recurrenceFields,
        // The field for cron starts from the simpler choice
        ...(!isOnce && cron !== '' && { cron }),
        timezone: timezone || (chosenZone() ?? new Intl.DateTimeFormat().resolvedOptions().timeZone),
      },
    })

  const subject = { matchers, createdBy: author, comment: why, annotations: source?.annotations }
  /** Returns the id for `done`. */
  const saveSilence = async (): Promise<string> => {
    // Calculated again, because the start may have passed since the last rendering
    const current = silenceTimes(stored, timeChanges, nowMs())
    if ('invalidField' in current) throw new Error('The start has passed. Leave it empty to start now.')

    const id = edited?.id ?? ''
    const body = { ...(id !== '' && { id }), ...subject, ...current }
    const saved = await sendChange<Readonly<{ silenceID: string }>>('POST', alertmanagerPath('api/v2/silences'), body)
    return id === '' ? saved.silenceID : ''
  }

  const send = async (): Promise<void> => {
    setSending(true)
    try {
      remember('author', author)
      leave(await (isOnce ? saveSilence() : saveSchedule({ ...subject, ...recurrence }, template)))
    } catch (thrown) {
      setProblem(messageOf(thrown))
      setSending(false)
    }
  }

  // Descriptions of the fields that are still empty or invalid, for the hint below the form
  const missing = [
    (matchers === null || matchers.length === 0) && 'matchers',
    !isOnce &&
      cron === '' &&
      (repeat === 'cron' ? 'a cron expression' : repeat === 'weekly' ? 'days and a start' : 'a start'),
    isOnce &&
      invalidField === 'start' &&
      `a start in the future, such as ${timeText(nowMs() + 86_400_000).slice(0, 16)}`,
    (isOnce ? invalidField === 'duration' : spanMs === null) && 'a duration such as 2h',
    author === '' && 'your name',
    why === '' && 'a comment',
  ].filter((what) => what !== false)
  const offeredRepeats = repeats.filter(([one]) => one !== 'once' || !template?.isReplaced)
  const isReady = missing.length === 0
  // Rank 0 is the highest severity
  const critical = found?.filter(({ labels }) => rankOf(labels) === 0).length ?? 0

  return (
    <form
      class="form"
      onSubmit={(event) => {
        event.preventDefault()
        if (isReady && !isSending) void send()
      }}
    >
      {stored === null && <Segments label="Repeat" value={repeat} choose={chooseRepeat} options={offeredRepeats} />}
      <MatchersInput text={text} startsAsText={text !== initialMatchers} set={(next) => change({ text: next })} />
      {isOnce ? (
        <TimeInputs start={start} duration={span} times={times} change={changeTimes} />
      ) : (
        <>
          <RecurrenceInputs
            repeat={repeat}
            fields={recurrenceFields}
            change={(some) => change({ recurrenceFields: { ...recurrenceFields, ...some } })}
          >
            <DurationInput duration={span} change={changeTimes} />
          </RecurrenceInputs>
          <Preview of={preview} timezone={timezone} />
        </>
      )}
      <div class={styles.fields}>
        <label>
          Your name
          <input
            value={author}
            readOnly={caller !== null}
            autofocus={initialMatchers !== '' && author === ''}
            autocomplete="username"
            onInput={(event) => change({ author: event.currentTarget.value })}
          />
        </label>
        <label class={styles.wide}>
          Comment
          <input
            value={why}
            autofocus={initialMatchers !== '' && author !== ''}
            placeholder="Ticket, or what is being done"
            onInput={(event) => change({ why: event.currentTarget.value })}
          />
        </label>
      </div>
      <Matches {...matches} />
      {critical > 0 && (
        <Notice>
          This silence stops the notifications of {critical === 1 ? 'a critical alert' : `${critical} critical alerts`}.
        </Notice>
      )}
      <Problem text={problem} />
      <DialogActions>
        <Button onClick={() => leave('')}>Cancel</Button>
        <Button type="submit" kind="primary" disabled={!isReady || isSending}>
          {template?.isReplaced
            ? 'Replace schedule'
            : !isOnce
              ? 'Add schedule'
              : spanMs === null
                ? 'Silence'
                : `Silence for ${durationText(spanMs)}`}
        </Button>
      </DialogActions>
      {!isReady && <p class={styles.missing}>Still missing: {missing.join(', ')}.</p>}
    </form>
  )
}

/** Returns the id for `done`. */
async function saveSchedule(body: Recurrence, template: ScheduleTemplate | undefined): Promise<string> {
  const { id } = await sendChange<ScheduleResponse>('POST', alertmanagerPath(schedulesPath), body)
  if (!template?.isReplaced) return id

  await sendChange('DELETE', alertmanagerPath(schedulePath(template.schedule.id))).catch((thrown: unknown) => {
    throw new Error(`The new schedule is set, but the old one could not be ended: ${messageOf(thrown)}`)
  })
  return ''
}

type MatchersProps = Readonly<{ text: string; startsAsText: boolean; set: (text: string) => void }>

/**
 * Shows initial matchers as removable chips, since the usual change is to remove some. Otherwise it is a text field.
 */
function MatchersInput({ text, startsAsText, set }: MatchersProps) {
  const matchers = readMatchers(text)
  const [isText, setIsText] = useState(startsAsText || matchers === null || matchers.length === 0)
  const frame = useRef<HTMLDivElement>(null)
  const [clicks, setClicks] = useState(0)
  // A clicked button disappears and loses the focus, so each click moves the focus to the first remaining control
  useEffect(() => void (clicks > 0 && frame.current?.querySelector<HTMLElement>('textarea, button')?.focus()), [clicks])
  const keep = (kept: readonly Matcher[], asText = kept.length === 0): void => {
    set(matchersText(kept))
    setIsText(asText)
    setClicks(clicks + 1)
  }
  return (
    <div ref={frame}>
      {isText || matchers === null ? (
        <label>
          Matchers
          <textarea
            rows={3}
            autofocus={text === ''}
            spellcheck={false}
            value={text}
            aria-invalid={matchers === null}
            placeholder={'alertname="DiskFull", instance=~"db-.*"'}
            onInput={(event) => set(event.currentTarget.value)}
          />
        </label>
      ) : (
        <div class={styles.chips} role="group" aria-label="Matchers">
          <div>Matchers</div>
          {matchers.map((one, i) => (
            <span key={i}>
              <Label name={one.name} operator={operatorOf(one)} value={one.value} />
              <Button
                kind="plain"
                isSmall
                icon={X}
                label={`Remove ${matcherText(one)}`}
                onClick={() => keep(matchers.toSpliced(i, 1))}
              />
            </span>
          ))}
          <Button kind="plain" isSmall icon={Pencil} onClick={() => keep(matchers, true)}>
            Edit or add
          </Button>
        </div>
      )}
      {matchers === null && (
        <p class="hint">Write matchers as alertname="DiskFull", with =, !=, =~ or !~, and commas between them.</p>
      )}
    </div>
  )
}

/** The alerts that these matchers select, and the notifications sent about them. Requested after a pause in typing. */
function useMatches(text: string) {
  // While the user types, the list of matchers is empty, which disables both requests
  const matchers = useSettled(text) ? (readMatchers(text) ?? []) : []
  const filter = matchers.map(matcherText)
  const alerts = useApiState<readonly SentAlert[]>(alertmanagerPath('api/v2/alerts'), {
    parameters: { filter },
    everyMs: 10_000,
    isEnabled: filter.length > 0,
  })
  const sent = useLoadState(filter.join() || null, (signal) => pastNotifications(matchers, signal))
  return { found: alerts.answer?.data ?? null, notifications: sent.answer ?? '', sources: [alerts, sent] }
}

const listedMax = 5

function Matches({ found, notifications, sources }: ReturnType<typeof useMatches>) {
  return (
    <div class={styles.matches}>
      <LoadBoundary of={sources} />
      <p role="status">
        {found !== null &&
          (found.length === 0
            ? 'It matches no alert now.'
            : found.length === 1
              ? 'It matches one alert now:'
              : `It matches ${found.length} alerts now:`)}
      </p>
      {found?.slice(0, listedMax).map((alert) => (
        <p key={alert.fingerprint}>
          <b class="name">{alert.labels['alertname']}</b> <Labels labels={alert.labels} without={['alertname']} />
        </p>
      ))}
      {found !== null && found.length > listedMax && <p class="hint">and {found.length - listedMax} more</p>}
      {notifications !== '' && <p class="hint">{notifications}</p>}
    </div>
  )
}
