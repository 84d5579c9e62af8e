// The form for creating or changing a silence, and for creating a schedule. It shows the affected alerts during typing.
//
// A schedule is a silence that repeats.
import { Pencil, X } from 'lucide'
import { useEffect, useRef, useState } from 'preact/hooks'
import { acknowledgementMarkOf } from '../../../../../protocols/http/acknowledgements.ts'
import {
  schedulePath,
  schedulesPath,
  type Recurrence,
  type ScheduleResponse,
} from '../../../../../protocols/http/schedules.ts'
import { dayMs } from '../../../../core/base/time/units.ts'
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
import { ownName, rememberOwnName } from '../../browser/own-name.ts'
import { rankOf } from '../../alerts/severity.ts'
import { chosenZone, durationText, readDuration, timeText, type LabelSet } from '../../text.ts'
import { normalDuration } from '../../time/typed-duration.ts'
import { openMatcherOf } from './known-values.ts'
import {
  maintenanceFieldsOf,
  MaintenanceInputs,
  withMaintenanceFields,
  type MaintenanceFields,
} from './maintenance-inputs.tsx'
import { MatcherAdvice } from './matcher-advice.tsx'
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

/** What the user must fill in for each kind of schedule. */
const recurrenceInputNames = { daily: 'a start', weekly: 'days and a start', cron: 'a cron expression' }

/** What `rankOf` gives for the highest severity. */
const criticalRank = 0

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

/** For `done`, when there is nothing new to undo. */
const nothingCreated = ''

export function SilenceForm({ edited, template, filter, comment, done }: Props) {
  /** The schedule or silence that fills the form at first. */
  const source = template?.schedule ?? edited
  const initialMatchers = source === null ? normalizeMatchers(filter) : matchersText(source.matchers)
  const initial =
    template === undefined ? { repeat: 'once' as Repeat, fields: noRecurrence } : fieldsOf(template.schedule)
  // The fields survive a reload until `discard`. `text` has the matchers, `why` the comment, and `timeChanges` only the
  // time fields that the user has edited
  const [fields, change, discard] = useForm(`silence ${source?.id ?? ''} ${initialMatchers}`, {
    text: initialMatchers,
    timeChanges: (template === undefined ? {} : { duration: template.schedule.duration }) as Partial<TimeFields>,
    repeat: initial.repeat,
    recurrenceFields: initial.fields,
    // Not the author of `source`: a change is recorded under the name of the user who makes it
    author: ownName(),
    why: source?.comment ?? comment,
    // Null until the user changes it, so that it follows the choice of a schedule
    maintenance: null as MaintenanceFields | null,
  })
  const { text, timeChanges, repeat, recurrenceFields, why } = fields

  /** The existing silence that is being changed; null if the form creates one. */
  const stored = edited?.id === '' ? null : edited
  const { start, duration } = { ...timeFieldsOf(stored, nowMs()), ...timeChanges }
  const times = silenceTimes(stored, timeChanges, nowMs())
  const invalidField = 'invalidField' in times ? times.invalidField : null
  // A user who is signed in cannot choose another name
  const author = caller === null ? fields.author : ownName()
  const close = (createdId: string): void => {
    discard()
    done(createdId)
  }

  const [problem, setProblem] = useState('')
  const [isSending, setSending] = useState(false)
  const matchers = readMatchers(text)
  const durationMs = readDuration(duration)
  const matches = useMatches(text)

  const isOnce = repeat === 'once'
  const { timezone, firstDay, lastDay } = recurrenceFields
  const cron = cronOf(repeat, recurrenceFields)
  const recurrence: Recurrence = { cron, duration: normalDuration(duration), timezone, firstDay, lastDay }
  const preview = usePreview(isOnce || cron === '' || durationMs === null ? null : recurrence)

  const changeTimes = (changes: Partial<TimeFields>): void => change({ timeChanges: { ...timeChanges, ...changes } })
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

  const givenAnnotations = source?.annotations ?? {}
  const maintenance = fields.maintenance ?? maintenanceFieldsOf(stored?.id ?? '', givenAnnotations, !isOnce)
  const annotations =
    fields.maintenance === null ? source?.annotations : withMaintenanceFields(givenAnnotations, maintenance)
  const isAcknowledgement = stored !== null && acknowledgementMarkOf(stored) !== null

  const commonFields = { matchers, createdBy: author.trim(), comment: why.trim(), annotations }
  /** Returns the id for `done`. */
  const saveSilence = async (): Promise<string> => {
    // Calculated again, because the start may have passed since the last rendering
    const currentTimes = silenceTimes(stored, timeChanges, nowMs())
    if ('invalidField' in currentTimes) throw new Error('The start has passed. Leave it empty to start now.')

    const id = edited?.id ?? ''
    const body = { ...(id !== '' && { id }), ...commonFields, ...currentTimes }
    const saved = await sendChange<Readonly<{ silenceID: string }>>('POST', alertmanagerPath('api/v2/silences'), body)
    return id === '' ? saved.silenceID : nothingCreated
  }

  const send = async (): Promise<void> => {
    setSending(true)
    try {
      rememberOwnName(author)
      const createdId = isOnce ? await saveSilence() : await saveSchedule({ ...commonFields, ...recurrence }, template)
      close(createdId)
    } catch (thrown) {
      setProblem(messageOf(thrown))
      setSending(false)
    }
  }

  const isDurationInvalid = isOnce ? invalidField === 'duration' : durationMs === null
  // Descriptions of the fields that are still empty or invalid, for the hint below the form
  const missing = [
    (matchers === null || matchers.length === 0) && 'matchers',
    !isOnce && cron === '' && recurrenceInputNames[repeat],
    isOnce && invalidField === 'start' && `a start in the future, such as ${exampleStart()}`,
    isDurationInvalid && 'a duration such as 2h',
    author.trim() === '' && 'your name',
    why.trim() === '' && 'a comment',
  ].filter((description) => description !== false)
  const isReady = missing.length === 0

  // Only another schedule can replace a schedule
  const offeredRepeats = repeats.filter(([choice]) => choice !== 'once' || !template?.isReplaced)
  const submitText = (): string => {
    if (template?.isReplaced) return 'Replace schedule'
    if (!isOnce) return 'Add schedule'
    return durationMs === null ? 'Silence' : `Silence for ${durationText(durationMs)}`
  }

  return (
    <form
      class="form"
      onReset={discard}
      onSubmit={(event) => {
        event.preventDefault()
        if (isReady && !isSending) void send()
      }}
    >
      {stored === null && <Segments label="Repeat" value={repeat} choose={chooseRepeat} options={offeredRepeats} />}
      <MatchersInput text={text} startsAsText={text !== initialMatchers} set={(next) => change({ text: next })} />
      {isOnce ? (
        <TimeInputs start={start} duration={duration} times={times} change={changeTimes} />
      ) : (
        <>
          <RecurrenceInputs
            repeat={repeat}
            fields={recurrenceFields}
            change={(changes) => change({ recurrenceFields: { ...recurrenceFields, ...changes } })}
          >
            <DurationInput duration={duration} change={changeTimes} />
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
      {!isAcknowledgement && <MaintenanceInputs fields={maintenance} set={(next) => change({ maintenance: next })} />}
      <Matches {...matches} />
      <CriticalWarning alerts={matches.matchedAlerts ?? []} />
      <Problem text={problem} />
      <DialogActions>
        <Button onClick={() => close(nothingCreated)}>Cancel</Button>
        <Button type="submit" kind="primary" disabled={!isReady || isSending}>
          {submitText()}
        </Button>
      </DialogActions>
      {!isReady && <p class={styles.missing}>Still missing: {missing.join(', ')}.</p>}
    </form>
  )
}

/** Prints matchers in their usual form. A text that cannot be parsed stays as it is. */
const normalizeMatchers = (text: string): string => matchersText(readMatchers(text) ?? []) || text

/** This time tomorrow, without seconds. */
const exampleStart = (): string => timeText(nowMs() + dayMs).slice(0, 16)

/** Returns the id for `done`. */
async function saveSchedule(body: Recurrence, template: ScheduleTemplate | undefined): Promise<string> {
  const { id } = await sendChange<ScheduleResponse>('POST', alertmanagerPath(schedulesPath), body)
  if (!template?.isReplaced) return id

  await sendChange('DELETE', alertmanagerPath(schedulePath(template.schedule.id))).catch((thrown: unknown) => {
    throw new Error(`The new schedule is set, but the old one could not be ended: ${messageOf(thrown)}`)
  })
  return nothingCreated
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
  useEffect(() => {
    if (clicks > 0) frame.current?.querySelector<HTMLElement>('textarea, button')?.focus()
  }, [clicks])
  const update = (remaining: readonly Matcher[], { asText = remaining.length === 0 } = {}): void => {
    set(matchersText(remaining))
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
          {matchers.map((matcher, i) => (
            <span key={i}>
              <Label name={matcher.name} operator={operatorOf(matcher)} value={matcher.value} />
              <Button
                kind="plain"
                isSmall
                icon={X}
                label={`Remove ${matcherText(matcher)}`}
                onClick={() => update(matchers.toSpliced(i, 1))}
              />
            </span>
          ))}
          <Button kind="plain" isSmall icon={Pencil} onClick={() => update(matchers, { asText: true })}>
            Edit or add
          </Button>
        </div>
      )}
      {matchers === null && openMatcherOf(text) === null && (
        <p class="hint">Write matchers as alertname="DiskFull", with =, !=, =~ or !~, and commas between them.</p>
      )}
      <MatcherAdvice
        text={text}
        set={(next) => {
          set(next)
          setClicks(clicks + 1)
        }}
      />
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
  const history = useLoadState(filter.join() || null, (signal) => pastNotifications(matchers, signal))
  return {
    /** Null until they are loaded. */
    matchedAlerts: alerts.answer?.data ?? null,
    notificationsText: history.answer ?? '',
    requests: [alerts, history],
  }
}

function CriticalWarning({ alerts }: Readonly<{ alerts: readonly SentAlert[] }>) {
  const count = alerts.filter(({ labels }) => rankOf(labels) === criticalRank).length
  if (count === 0) return null
  return (
    <Notice>
      This silence stops the notifications of {count === 1 ? 'a critical alert' : `${count} critical alerts`}.
    </Notice>
  )
}

const listedMax = 5

function matchCountText(count: number): string {
  if (count === 0) return 'It matches no alert now.'
  return count === 1 ? 'It matches one alert now:' : `It matches ${count} alerts now:`
}

function Matches({ matchedAlerts, notificationsText, requests }: ReturnType<typeof useMatches>) {
  const unlistedCount = (matchedAlerts?.length ?? 0) - listedMax
  return (
    <div class={styles.matches}>
      <LoadBoundary of={requests} />
      <p role="status">{matchedAlerts !== null && matchCountText(matchedAlerts.length)}</p>
      {matchedAlerts?.slice(0, listedMax).map((alert) => (
        <p key={alert.fingerprint}>
          <b class="name">{alert.labels['alertname']}</b> <Labels labels={alert.labels} without={['alertname']} />
        </p>
      ))}
      {unlistedCount > 0 && <p class="hint">and {unlistedCount} more</p>}
      {notificationsText !== '' && <p class="hint">{notificationsText}</p>}
    </div>
  )
}
