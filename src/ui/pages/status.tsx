// /status: information about this server, its running queries and its slowest ones.
import { useState } from 'preact/hooks'
import type { BuildInfoData, RuntimeInfoData } from '../../../protocols/http/prometheus-responses.ts'
import type { QueriesOfServer, QueryOfServer } from '../../../protocols/http/query-parts.ts'
import { messageOf } from '../server/api.ts'
import { sendChange } from '../server/changes.ts'
import { may } from '../server/caller.ts'
import { useFlags } from '../server/flags.ts'
import { useApi } from '../server/load.ts'
import { Button } from '../design/button.tsx'
import { Problem } from '../design/notice.tsx'
import { State } from '../design/state.tsx'
import { Facts } from '../design/table.tsx'
import { agoText, clockText, durationText, queryLink, timeText } from '../text.ts'
import { MemoryBudget } from '../parts/limits.tsx'

export default function StatusPage() {
  const runtime = useApi<RuntimeInfoData>('api/v1/status/runtimeinfo', {}, 15_000)
  const build = useApi<BuildInfoData>('api/v1/status/buildinfo').answer?.data
  const info = runtime.answer?.data
  const flags = useFlags()
  return (
    <>
      <h1>Status</h1>
      {info !== undefined && (
        <>
          <p>
            <State of={info.reloadConfigSuccess ? 'good' : 'bad'}>
              {info.reloadConfigSuccess
                ? `Its configuration is from ${agoText(info.lastConfigTime)}.`
                : 'The configuration file could not be loaded: an older one is in use. The log says why.'}
            </State>{' '}
            {info.corruptionCount > 0 && <State of="bad">{info.corruptionCount} files of the log were damaged.</State>}
          </p>
          <Facts
            rows={[
              ['Started', `${agoText(info.startTime)}, ${timeText(Date.parse(info.startTime))}`],
              ['Machine', info.hostname],
              ['Directory', info.CWD],
              // an agent stores no samples
              ...(flags?.['agent'] === 'true' ? [] : [['Keeps samples', info.storageRetention] as const]),
              ['Threads that work', String(info.GOMAXPROCS)],
              ['Version', build === undefined ? '' : build.buildUser],
              ['Speaks the API of', build === undefined ? '' : `Prometheus ${build.version}`],
              ['Runs on', build === undefined ? '' : `Node ${build.goVersion}`],
            ]}
          />
        </>
      )}
      {flags !== null && flags['agent'] !== 'true' && <MemoryBudget />}
      {flags !== null && flags['agent'] !== 'true' && <Queries />}
    </>
  )
}

function Queries() {
  const { answer, again } = useApi<QueriesOfServer>('api/promhive/queries', {}, 3_000)
  const [failure, setFailure] = useState('')
  if (answer === null) return null
  const { running, slowest, canStop } = answer.data
  const stop = (id: number): void => {
    setFailure('')
    sendChange('POST', `api/promhive/queries/stop?id=${id}`).then(again, (thrown: unknown) => {
      setFailure(messageOf(thrown))
    })
  }
  return (
    <>
      <h2>Queries that run</h2>
      <Problem text={failure} />
      {running.length === 0 && <p class="quiet">None now.</p>}
      <QueryList queries={running} stop={canStop ? stop : null} />
      {running.length > 0 && !canStop && may('admin') && <p class="hint">With --web.enable-admin-api they can be stopped here.</p>}
      {slowest.length > 0 && <h2>The slowest of the last hour</h2>}
      <QueryList queries={slowest} stop={null} />
    </>
  )
}

function QueryList({ queries, stop }: { queries: readonly QueryOfServer[]; stop: ((id: number) => void) | null }) {
  return (
    <ol class="story">
      {queries.map(({ id, query, startedAt, tookMs, client }) => (
        <li key={id}>
          <time dateTime={startedAt}>{clockText(startedAt)}</time>
          <span class="number">{durationText(tookMs)}</span>
          <span>
            <a href={queryLink(query)}>
              <code>{query}</code>
            </a>{' '}
            <span class="quiet small">{client}</span> {stop !== null && <Button onClick={() => stop(id)}>Stop</Button>}
          </span>
        </li>
      ))}
    </ol>
  )
}
