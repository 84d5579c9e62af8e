// /status: information about this server, who loads it, its running queries and its slowest ones.
//
// The responses keep Prometheus' field names. `buildUser` has Promhive's version, `goVersion` that of Node, and
// `GOMAXPROCS` the number of threads.
import { CircleStop } from 'lucide'
import { manualTopics } from '../../../../protocols/http/manual-topics.ts'
import type { BuildInfoData, RuntimeInfoData } from '../../../../protocols/http/prometheus-responses.ts'
import type { QueriesOfServer, QueryOfServer } from '../../../../protocols/http/query-parts.ts'
import { Button } from '../design/button.tsx'
import { List } from '../design/list.tsx'
import { Notice, Problem } from '../design/notice.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { State } from '../design/state.tsx'
import { Facts } from '../design/table.tsx'
import { KeyFigure, KeyFigures } from '../parts/key-figures.tsx'
import { MemoryBudget } from '../parts/limits.tsx'
import { useOrder } from '../parts/order-button.tsx'
import { may } from '../server/caller.ts'
import { nowMs } from '../server/clock.ts'
import { afterRestartMs, useFlags } from '../server/flags.ts'
import { useApi } from '../server/load.ts'
import { agoText, clockText, durationText, roughly, timeText } from '../text.ts'
import { linkToQuery } from './query/query-range.ts'
import { QueryCosts } from './status/query-costs.tsx'
import { QueryText } from './status/query-text.tsx'
import styles from './status/server-queries.module.css'

export default function StatusPage() {
  const info = useApi<RuntimeInfoData>('api/v1/status/runtimeinfo', {
    parameters: { time_zone_data: '1' },
    everyMs: 15_000,
  }).answer?.data
  const build = useApi<BuildInfoData>('api/v1/status/buildinfo', { everyMs: afterRestartMs }).answer?.data
  const flags = useFlags()
  // An agent only forwards samples, so it has no retention and runs no queries
  const hasSamples = flags !== null && flags['agent'] !== 'true'
  return (
    <>
      <PageHeader title="Status" />
      {info?.reloadConfigSuccess === false && (
        <Notice kind="bad" manual={manualTopics.reloadFailed}>
          The configuration file could not be loaded: an older one is in use. The log says why.
        </Notice>
      )}
      {info !== undefined && info.corruptionCount > 0 && (
        <Notice kind="bad" manual={manualTopics.damage}>
          Damaged files in the write-ahead log: {info.corruptionCount}.
        </Notice>
      )}
      {info !== undefined && (
        <KeyFigures>
          <KeyFigure name="Uptime" value={roughly(Math.max(0, nowMs() - Date.parse(info.startTime)))}>
            since {timeText(Date.parse(info.startTime))}
          </KeyFigure>
          <KeyFigure name="Configuration loaded" value={agoText(info.lastConfigTime)}>
            {info.reloadConfigSuccess ? (
              <State of="good">successfully</State>
            ) : (
              <State of="bad">the last reload failed</State>
            )}
          </KeyFigure>
          {hasSamples && <KeyFigure name="Retention" value={info.storageRetention} />}
          <KeyFigure name="Threads" value={info.GOMAXPROCS} />
        </KeyFigures>
      )}
      <div class="columns">
        {info !== undefined && (
          <section>
            <h2>Build and runtime</h2>
            <Facts
              rows={[
                ['Version', build?.buildUser],
                ['Compatible with', build && `Prometheus ${build.version}`],
                ['Runtime', build && `Node ${build.goVersion}`],
                ['Host name', info.hostname],
                ['Working directory', <code>{info.CWD}</code>],
                ['Server time', timeText(Date.parse(info.serverTime))],
                ['Time zone data', info.timeZoneData],
              ]}
            />
          </section>
        )}
        {hasSamples && <MemoryBudget />}
      </div>
      {hasSamples && <QueryCosts />}
      {hasSamples && <Queries />}
    </>
  )
}

function Queries() {
  const { answer, again } = useApi<QueriesOfServer>('api/promhive/queries', { everyMs: 3_000 })
  // `send` posts an admin request, and reloads the list after it has succeeded
  const { problem, send } = useOrder(again)
  if (answer === null) return null
  const { running, slowest, canStop } = answer.data
  const stop = (id: number): void => send('api/promhive/queries/stop', { id: String(id) })
  return (
    <>
      <h2>Running queries</h2>
      <Problem text={problem} />
      {running.length === 0 && <p class="box hint">No query is running.</p>}
      <QueryList queries={running} stop={canStop ? stop : null} />
      {running.length > 0 && !canStop && may('admin') && (
        <p class="hint small">
          With <code>--web.enable-admin-api</code> they can be stopped here.
        </p>
      )}
      {slowest.length > 0 && <h2>Slowest queries of the last hour</h2>}
      <QueryList queries={slowest} stop={null} />
    </>
  )
}

/** @param stop null if these queries cannot be stopped. */
const QueryList = ({
  queries,
  stop,
}: Readonly<{ queries: readonly QueryOfServer[]; stop: ((id: number) => void) | null }>) => (
  <List class={styles.queries}>
    {queries.map(({ id, query, startedAt, tookMs, client, user, range }) => (
      <li key={id}>
        <b class="number">{durationText(tookMs)}</b>
        <a href={linkToQuery(query, range)}>
          <QueryText query={query} />
        </a>
        <span class={styles.origin}>
          <span class="name">
            {user !== '' && <b>{user}</b>} {client}
          </span>
          <time dateTime={startedAt}>{clockText(startedAt)}</time>
          {stop !== null && (
            <Button kind="danger" isSmall icon={CircleStop} onClick={() => stop(id)}>
              Stop
            </Button>
          )}
        </span>
      </li>
    ))}
  </List>
)
