// Messages about the server: its own notices, the progress of its start, and that it cannot be reached.
import { useEffect } from 'preact/hooks'
import type { ManualTopic } from '../../../../protocols/http/manual-topics.ts'
import { useApi, useApiState } from '../server/load.ts'
import { unreachable } from '../server/api.ts'
import { late } from '../server/loader.ts'
import { setOutage } from '../server/outage.ts'
import { LoadBoundary } from '../parts/load-boundary.tsx'
import { Notice } from '../design/notice.tsx'
import { clockText, sentence } from '../text.ts'
import styles from './notices.module.css'

type ServerNotice = Readonly<{ text: string; active: boolean; details?: readonly string[]; manual?: ManualTopic }>
/** The progress of replaying the log at a start. */
type Replay = Readonly<{ min: number; max: number; current: number }>

/** A literal, because importing `manualTopics` would add all topics to the bundle that every page loads first. */
const reloadFailed: ManualTopic = 'runbook-server#a-reload-has-failed'

/** @param path the API route that lists the server's notices. */
export function Notices({ path }: Readonly<{ path: string }>) {
  const loaded = useApiState<readonly ServerNotice[]>(path, { everyMs: 5_000 })
  const { answer, problem: cause } = loaded
  // `late` and `unreachable` are error messages. The server answers this request instantly, so a late response means
  // that it is unreachable
  const problem = cause === late ? unreachable : cause
  const notices = answer?.data.filter(({ active }) => active) ?? []
  const isStarting = notices.some(({ text }) => text.includes('is starting'))
  // Tells the rest of the page whether the server can be reached
  useEffect(() => setOutage(problem), [problem])
  return (
    <div role="status" class={problem === '' ? '' : styles.outage}>
      {problem !== '' && (
        <Notice isOutage>
          {sentence(problem)}{' '}
          {loaded.state === 'outdated' && (
            <b>
              Outdated: {problem === unreachable ? 'it last responded at' : 'data of'} {clockText(loaded.atMs)}.
            </b>
          )}
        </Notice>
      )}
      {problem === '' &&
        notices.map(({ text, details, manual }) => (
          <Notice key={text} manual={manual}>
            {text}
            {manual === reloadFailed && ' The previous configuration stays in use.'}
            {details !== undefined && <pre>{details.join('\n')}</pre>}
          </Notice>
        ))}
      {isStarting && (
        <LoadBoundary>
          <Progress />
        </LoadBoundary>
      )}
    </div>
  )
}

function Progress() {
  const replay = useApi<Replay>('api/v1/status/walreplay', { everyMs: 1_000 }).answer?.data
  if (replay === undefined || replay.max <= replay.min) return null
  return (
    <progress
      class={styles.progress}
      aria-label="Start"
      value={replay.current - replay.min}
      max={replay.max - replay.min}
    />
  )
}
