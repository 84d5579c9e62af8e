// The form for creating or changing a silence. It shows the affected alerts during typing.
import { useEffect, useMemo, useState } from 'preact/hooks'
import { callApi, sendChange } from '../../server/api.ts'
import type { DecisionResponse } from '../../../../protocols/http/decision-responses.ts'
import type { SentAlert } from '../../alerts/alerts-of-alertmanager.ts'
import { caller } from '../../server/caller.ts'
import { nowMs } from '../../server/clock.ts'
import { draft, keepDraft } from '../../browser/drafts.ts'
import { alertmanagerPath } from '../../server/where-alertmanagers-are.ts'
import { matchersText, matcherText, readMatchers, type Matcher } from '../../alerts/matchers.ts'
import { Button, Labels, Problem } from '../../parts/elements.tsx'
import { remember, remembered } from '../../browser/remembered.ts'
import { rankOf } from '../../alerts/severity.ts'
import { clockText, durationText, readDuration, timeText, type LabelSet } from '../../text.ts'
import { silenceTimes, timeFieldsOf, type TimeFields } from './silence-times.ts'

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
  const draftKey = `silence ${edited?.id ?? ''} ${given}`
  const before = useMemo(() => JSON.parse(draft(draftKey) ?? '{}') as Readonly<{ text?: string; why?: string }>, [])
  const [text, setText] = useState(before.text ?? given)
  const stored = edited?.id === '' ? null : edited
  const [timeChanges, setTimeChanges] = useState<Partial<TimeFields>>({})
  const { start, duration: span } = { ...timeFieldsOf(stored, nowMs()), ...timeChanges }
  const times = silenceTimes(stored, timeChanges, nowMs())
  const [author, setAuthor] = useState(() =>
    caller === null ? (edited?.createdBy ?? remembered('author') ?? '') : caller.name || 'anonymous',
  )
  const [why, setWhy] = useState(before.why ?? edited?.comment ?? comment)
  // A draft of an untouched form would later replace a comment that someone else has changed
  const isTouched = text !== given || why !== (edited?.comment ?? comment)
  useEffect(() => keepDraft(draftKey, isTouched ? JSON.stringify({ text, why }) : null), [text, why])
  const leave = (made: string): void => {
    keepDraft(draftKey, null)
    done(made)
  }
  const [problem, setProblem] = useState('')
  const [isSending, setSending] = useState(false)
  const matchers = readMatchers(text)
  const spanMs = readDuration(span)
  const { found, notifications } = useMatches(text, setProblem)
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
      setProblem(thrown instanceof Error ? thrown.message : String(thrown))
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
          onInput={(event) => setText(event.currentTarget.value)}
        />
      </label>
      {matchers === null && <p class="hint">Write labels as alertname="DiskFull", with =, !=, =~ or !~, and commas between them.</p>}
      <TimeInputs start={start} span={span} times={times} change={(fields) => setTimeChanges({ ...timeChanges, ...fields })} />
      <label>
        Your name
        <input
          value={author}
          readOnly={caller !== null}
          autocomplete="username"
          onInput={(event) => setAuthor(event.currentTarget.value)}
        />
      </label>
      <label>
        Why
        <input value={why} placeholder="Ticket, or what is being done" onInput={(event) => setWhy(event.currentTarget.value)} />
      </label>
      <Problem text={problem} />
      {critical > 0 && (
        <p class="problem">
          {found?.length === 1 ? 'It is critical' : critical === 1 ? 'One of them is critical' : `${critical} of them are critical`}: nobody
          would be woken.
        </p>
      )}
      <div class="bar">
        <button type="submit" class="main" disabled={!isReady || isSending}>
          {spanMs === null ? 'Silence' : `Silence for ${durationText(spanMs)}`}
        </button>
        <Button onClick={() => leave('')}>Cancel</Button>
        {!isReady && <span class="hint">Still missing: {missing.join(', ')}.</span>}
      </div>
      <Matches found={found} notifications={notifications} />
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
function useMatches(text: string, setProblem: (text: string) => void) {
  const [found, setFound] = useState<readonly SentAlert[] | null>(null)
  const [notifications, setNotifications] = useState<readonly DecisionResponse[]>([])
  useEffect(() => {
    setFound(null)
    setNotifications([])
    const matchers = readMatchers(text)
    if (matchers === null || matchers.length === 0) return
    const own = new AbortController()
    const timer = window.setTimeout(() => {
      const filter = matchers.map(matcherText)
      callApi<readonly SentAlert[]>(alertmanagerPath('api/v2/alerts'), { filter }, own.signal).then(
        ({ data }) => (setFound(data), setProblem('')),
        (thrown: unknown) => own.signal.aborted || setProblem(String((thrown as Error).message)),
      )
      // only Promhive's Alertmanager stores decisions
      callApi<Readonly<{ groups: readonly Readonly<{ decisions: readonly DecisionResponse[] }>[] }>>(
        alertmanagerPath('api/promhive/decisions'),
        { filter },
        own.signal,
      ).then(
        ({ data }) => setNotifications(messagesOf(data.groups.flatMap(({ decisions }) => decisions))),
        () => {},
      )
    }, 250)
    return () => {
      window.clearTimeout(timer)
      own.abort()
    }
  }, [text])
  return { found, notifications }
}

function Matches({ found, notifications }: ReturnType<typeof useMatches>) {
  return (
    <>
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
