// The form for creating or changing a silence. It shows the affected alerts during typing.
import { useEffect, useState } from 'preact/hooks'
import { messageOf } from '../../server/api.ts'
import { sendChange } from '../../server/changes.ts'
import type { DecisionResponse, DecisionsResponse } from '../../../../protocols/http/decision-responses.ts'
import type { SentAlert } from '../../alerts/alerts-of-alertmanager.ts'
import { caller } from '../../server/caller.ts'
import { nowMs } from '../../server/clock.ts'
import { useForm } from '../../browser/drafts.ts'
import { alertmanagerPath } from '../../server/where-alertmanagers-are.ts'
import { matchersText, matcherText, readMatchers, type Matcher } from '../../alerts/matchers.ts'
import { Button } from '../../design/button.tsx'
import { Labels } from '../../design/labels.tsx'
import { Problem } from '../../design/notice.tsx'
import { remember, remembered } from '../../browser/remembered.ts'
import { rankOf } from '../../alerts/severity.ts'
import { clockText, durationText, readDuration, timeText, type LabelSet } from '../../text.ts'
import { silenceTimes, timeFieldsOf, type TimeFields } from './silence-times.ts'
import { useApiState } from '../../server/load.ts'
import { LoadBoundary } from '../../parts/load-boundary.tsx'

export type Draft = Readonly<{
  matchers: readonly Matcher[]
  startsAt: string
  endsAt: string
  createdBy: string
  comment: string
  annotations?: LabelSet
}>

export function SilenceForm({
  edited,
  filter,
  comment,
  done,
}: {
  /** The changed silence, which keeps its id; '' creates a new one from it. */
  edited: (Draft & Readonly<{ id: string }>) | null
  filter: string
  comment: string
  /** @param id of the new silence, '' if the change can't be undone. */
  done: (id: string) => void
}) {
  const given = edited === null ? matchersText(readMatchers(filter) ?? []) || filter : matchersText(edited.matchers)
  const [fields, change, discard] = useForm(`silence ${edited?.id ?? ''} ${given}`, {
    text: given,
    timeChanges: {} as Partial<TimeFields>,
    author: edited?.createdBy ?? remembered('author') ?? '',
    why: edited?.comment ?? comment,
  })
  const { text, timeChanges, why } = fields
  const stored = edited?.id === '' ? null : edited
  const { start, duration: span } = { ...timeFieldsOf(stored, nowMs()), ...timeChanges }
  const times = silenceTimes(stored, timeChanges, nowMs())
  const author = caller === null ? fields.author : caller.name || 'anonymous'
  const leave = (made: string): void => {
    discard()
    done(made)
  }
  const [problem, setProblem] = useState('')
  const [isSending, setSending] = useState(false)
  const matchers = readMatchers(text)
  const spanMs = readDuration(span)
  const matches = useMatches(text)
  const { found } = matches
  const send = async (): Promise<void> => {
    const current = silenceTimes(stored, timeChanges, nowMs())
    if (typeof current === 'string') return setProblem('The start has passed. Leave it empty to start now.')
    setSending(true)
    try {
      remember('author', author)
      const id = edited?.id ?? ''
      const body = { ...(id !== '' && { id }), matchers, ...current, createdBy: author, comment: why, annotations: edited?.annotations }
      const { silenceID } = await sendChange<Readonly<{ silenceID: string }>>('POST', alertmanagerPath('api/v2/silences'), body)
      leave(id === '' ? silenceID : '')
    } catch (thrown) {
      setProblem(messageOf(thrown))
      setSending(false)
    }
  }
  const missing = [
    (matchers === null || matchers.length === 0) && 'which alerts',
    times === 'start' && `a start in the future, such as ${timeText(nowMs() + 86_400_000).slice(0, 16)}`,
    times === 'duration' && 'for how long, such as 2h',
    author === '' && 'your name',
    why === '' && 'why',
  ].filter((what) => what !== false)
  const isReady = missing.length === 0
  const critical = found?.filter(({ labels }) => rankOf(labels) === 0).length ?? 0
  return (
    <form
      class="box form"
      onSubmit={(event) => {
        event.preventDefault()
        if (isReady && !isSending) void send()
      }}
    >
      <h1>{edited === null || edited.id === '' ? 'New silence' : 'Change a silence'}</h1>
      <label>
        Alerts with these labels
        <textarea
          rows={3}
          spellcheck={false}
          value={text}
          aria-invalid={matchers === null}
          placeholder={'alertname="DiskFull", instance=~"db-.*"'}
          onInput={(event) => change({ text: event.currentTarget.value })}
        />
      </label>
      {matchers === null && <p class="hint">Write labels as alertname="DiskFull", with =, !=, =~ or !~, and commas between them.</p>}
      <TimeInputs start={start} span={span} times={times} change={(some) => change({ timeChanges: { ...timeChanges, ...some } })} />
      <label>
        Your name
        <input
          value={author}
          readOnly={caller !== null}
          autocomplete="username"
          onInput={(event) => change({ author: event.currentTarget.value })}
        />
      </label>
      <label>
        Why
        <input value={why} placeholder="Ticket, or what is being done" onInput={(event) => change({ why: event.currentTarget.value })} />
      </label>
      <Problem text={problem} />
      {critical > 0 && (
        <p class="problem">
          This silence stops the notifications of {critical === 1 ? 'a critical alert' : `${critical} critical alerts`}.
        </p>
      )}
      <div class="bar">
        <button type="submit" class="main" disabled={!isReady || isSending}>
          {spanMs === null ? 'Silence' : `Silence for ${durationText(spanMs)}`}
        </button>
        <Button onClick={() => leave('')}>Cancel</Button>
        {!isReady && <span class="hint">Still missing: {missing.join(', ')}.</span>}
      </div>
      <Matches {...matches} />
    </form>
  )
}

type TimeProps = Readonly<{
  start: string
  span: string
  times: ReturnType<typeof silenceTimes>
  change: (fields: Partial<TimeFields>) => void
}>

function TimeInputs({ start, span, times, change }: TimeProps) {
  return (
    <div class="bar">
      <label>
        Start
        <input
          class="time"
          value={start}
          placeholder="now"
          aria-invalid={times === 'start'}
          onInput={(event) => change({ start: event.currentTarget.value })}
        />
      </label>
      <label>
        For
        <input
          class="short"
          value={span}
          aria-invalid={times === 'duration'}
          onInput={(event) => change({ duration: event.currentTarget.value })}
        />
      </label>
      <span class="chips">
        {['1h', '4h', '1d', '1w'].map((one) => (
          <Button key={one} aria-pressed={span === one} onClick={() => change({ duration: one })}>
            {one}
          </Button>
        ))}
      </span>
      {typeof times !== 'string' && <span class="hint">until {timeText(Date.parse(times.endsAt)).slice(0, 16)}</span>}
    </div>
  )
}

/** The alerts that these matchers select, and the notifications sent about them. Requested after a pause in typing. */
function useMatches(text: string) {
  const [settled, setSettled] = useState(text)
  useEffect(() => {
    const timer = window.setTimeout(() => setSettled(text), 250)
    return () => window.clearTimeout(timer)
  }, [text])
  const filter = settled === text ? (readMatchers(text) ?? []).map(matcherText) : []
  const pathOf = (path: string): string => (filter.length === 0 ? '' : alertmanagerPath(path))
  const alerts = useApiState<readonly SentAlert[]>(pathOf('api/v2/alerts'), { filter }, 10_000)
  const decided = useApiState<DecisionsResponse>(pathOf('api/promhive/decisions'), { filter })
  const notifications = messagesOf(decided.answer?.data.groups.flatMap(({ decisions }) => decisions) ?? [])
  return { found: alerts.answer?.data ?? null, notifications, sources: [alerts, decided] }
}

function Matches({ found, notifications, sources }: ReturnType<typeof useMatches>) {
  return (
    <>
      <LoadBoundary of={sources} />
      <p role="status">
        {found !== null &&
          (found.length === 0
            ? 'It matches no alert now.'
            : found.length === 1
              ? 'It matches one alert now:'
              : `It matches ${found.length} alerts now:`)}
      </p>
      {found?.slice(0, 10).map((alert) => (
        <p key={alert.fingerprint}>
          <b class="name">{alert.labels['alertname']}</b> <Labels labels={alert.labels} without={['alertname']} />
        </p>
      ))}
      {found !== null && found.length > 10 && <p class="hint">and {found.length - 10} more</p>}
      {notifications.length > 0 && (
        <p class="hint">
          In the last week {notifications.length === 1 ? 'one message' : `${notifications.length} messages`} notified somebody of such
          alerts, the last at {clockText(notifications[0]!.at)}.
        </p>
      )}
    </>
  )
}

const weekMs = 7 * 86_400_000

/** The notifications of the last week, from newest to oldest. */
const messagesOf = (decisions: readonly DecisionResponse[]): readonly DecisionResponse[] =>
  decisions
    .filter(({ decision, at }) => decision === 'sent' && nowMs() - Date.parse(at) < weekMs)
    .sort((a, b) => Date.parse(b.at) - Date.parse(a.at))
