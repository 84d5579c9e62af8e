// /targets: errors grouped by reason, then all pools with their targets.
// The server filters and counts targets, because there may be a hundred thousand.
import type { TargetsOverview } from '../../../protocols/http/prometheus-responses.ts'
import { useState } from 'preact/hooks'
import { useChoices, useParameter } from '../navigation/address.ts'
import { isTenant } from '../server/caller.ts'
import { takesOrders, useFlags } from '../server/flags.ts'
import { useApi } from '../server/load.ts'
import { Button } from '../design/button.tsx'
import { Chips, Filter } from '../design/choices.tsx'
import { Labels } from '../design/labels.tsx'
import { State } from '../design/state.tsx'
import { OrderButton, PauseButton } from '../parts/order-button.tsx'
import { agoText, countText, durationText } from '../text.ts'
import { AddTarget } from './overview/add-target.tsx'
import { Sites, useSites, type Site } from './overview/sites.tsx'
import { targetHint } from './targets/target-hint.ts'

type Pool = TargetsOverview['pools'][number]

export default function TargetsPage() {
  const [pool, setPool] = useParameter('pool')
  const [health, chooseHealth] = useChoices('health')
  const [search, setSearch] = useParameter('search')
  const flags = useFlags()
  const takes = takesOrders(flags)
  // The scrape of a dead site succeeds, because the blackbox exporter responds
  const sites = useSites(flags?.['agent'] === 'false')
  const deadSites = sites.all.filter(({ state }) => state === 'down')
  const { answer, again } = useApi<TargetsOverview>('api/v1/targets/overview', { scrapePool: pool, health, search }, 10_000)
  const { counts, reasons, pools } = answer?.data ?? { counts: { up: 0, down: 0, unknown: 0 }, reasons: [], pools: [] }
  const listedSites = pool === '' && search === '' && (health.length === 0 || health.includes('down')) ? deadSites : []
  const isFiltered = pool !== '' || search !== '' || health.length > 0
  return (
    <>
      <div class="bar">
        <h1>Targets</h1>
        <Filter value={search} set={setSearch} what="targets" />
        <Chips
          chips={[
            { value: 'down', name: 'Down', count: counts.down },
            { value: 'up', name: deadSites.length > 0 ? 'Scraped' : 'Up', count: counts.up },
            { value: 'unknown', name: 'Not scraped yet', count: counts.unknown },
          ]}
          chosen={health}
          choose={chooseHealth}
          waits={answer === null}
        />
        {pool !== '' && (
          <Button title="Show all pools" onClick={() => setPool('')}>
            {pool} ×
          </Button>
        )}
      </div>
      <Sites loaded={sites.loaded} all={listedSites} />
      {listedSites.length > 0 && <h2>Scrapes</h2>}
      {answer !== null && pools.length === 0 && (
        <p class="empty">{isFiltered ? 'No target matches the filter.' : 'No targets were found.'}</p>
      )}
      {reasons.length > 0 && (
        <ul class="reasons">
          {reasons.map(({ reason, count }) => (
            <li key={reason}>
              <b>{count}</b>
              <Button title="Only these" onClick={() => setSearch(search === '' ? plainWords(reason) : '')}>
                {reason}
              </Button>
            </li>
          ))}
        </ul>
      )}
      {pools.slice(0, 500).map((one, i) => (
        <PoolBox
          key={one.name}
          pool={one}
          deadSites={deadSites}
          isOpen={pools.length <= 6 || (one.down > 0 && i < 4)}
          showAlone={() => setPool(one.name)}
          scraped={takes ? again : null}
        />
      ))}
      {pools.length > 500 && <p class="hint">{pools.length - 500} more pools: filter to see them.</p>}
      {answer !== null && !isFiltered && !isTenant && <AddTarget isOpen={counts.up + counts.down + counts.unknown <= 1} />}
    </>
  )
}

type PoolBoxProps = Readonly<{
  pool: Pool
  deadSites: readonly Site[]
  isOpen: boolean
  showAlone: () => void
  /** Called after a scrape that the user requested; null if the user may not request one. */
  scraped: (() => void) | null
}>

function PoolBox({ pool, deadSites, isOpen, showAlone, scraped }: PoolBoxProps) {
  const { name, up, down, unknown, targets } = pool
  const all = up + down + unknown
  const [open, setOpen] = useState(isOpen)
  const jobs = new Set(targets.map(({ labels }) => labels['job']))
  const dead = Map.groupBy(
    deadSites.filter(({ labels }) => jobs.has(labels['job'])),
    (site) => site.name,
  )
  const isDead = ({ labels }: Pool['targets'][number]): boolean =>
    dead.get(labels['instance'] ?? '')?.some((site) => Object.keys(labels).every((key) => labels[key] === site.labels[key])) === true
  return (
    <details class="box" open={open} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        <b class="name">{name}</b>
        {down > 0 && <State of="bad">{countText(down)} down</State>}
        {unknown > 0 && <State of="off">{countText(unknown)} not scraped yet</State>}
        {(up > 0 || all === 0) && (
          <State of={dead.size > 0 ? 'off' : 'good'}>
            {countText(up)} of {countText(all)} {dead.size > 0 ? 'scraped' : 'up'}
          </State>
        )}
      </summary>
      {(open ? targets : []).map((target) => (
        <div key={target.scrapeUrl + JSON.stringify(target.labels)} class="rule">
          <State of={target.health === 'down' || isDead(target) ? 'bad' : target.health === 'up' ? 'good' : 'off'}>
            {isDead(target) ? 'site down' : target.health}
          </State>
          <code class="name">{target.scrapeUrl}</code>
          <Labels labels={target.labels} without={target.labels['job'] === name ? ['job'] : []} />
          <span class="push quiet">
            {agoText(target.lastScrape)}, took {durationText(target.lastScrapeDuration * 1000)}
          </span>
          {scraped !== null && <Orders pool={name} of={target} done={scraped} />}
          {/* without the URL, which is displayed above */}
          {target.lastError !== '' && <p class="error">{target.lastError.replace(/^Get "[^"]*": /, '')}</p>}
          {!isTenant && <Hint of={target} />}
        </div>
      ))}
      {open && (
        <a class="button" href={`service-discovery?${new URLSearchParams({ pool: name }).toString()}`}>
          Service discovery
        </a>
      )}
      {all > targets.length && (
        <p class="hint">
          {all - targets.length} more. <Button onClick={showAlone}>Show only this pool</Button> or filter to see them.
        </p>
      )}
    </details>
  )
}

function Hint({ of: { scrapeUrl, lastError } }: { of: Pool['targets'][number] }) {
  const hint = targetHint(scrapeUrl, lastError)
  if (hint === null) return null
  return (
    <div class="why name">
      {hint.text} <code>{hint.command}</code>
    </div>
  )
}

/** The common words of all these errors, as a filter. */
const plainWords = (reason: string): string => reason.replaceAll('…', ' ').replace(/\s+/g, ' ').trim()

type OrdersProps = Readonly<{ pool: string; of: Pool['targets'][number]; done: () => void }>

function Orders({ pool, of: { scrapeUrl, pausedUntil }, done }: OrdersProps) {
  const order = { parameters: { scrapePool: pool, scrapeUrl }, done }
  return (
    <>
      {pausedUntil === undefined && <OrderButton {...order} name="Scrape now" path="api/promhive/targets/scrape" />}
      <PauseButton {...order} path="api/promhive/targets/pause" until={pausedUntil} />
    </>
  )
}
