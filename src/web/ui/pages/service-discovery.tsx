// /service-discovery: discovered targets by scrape pool, their labels after relabeling, and the rules that dropped
// targets.
import { Radar, SearchX } from 'lucide'
import type { DiscoveredCounts, TargetsOverview } from '../../../../protocols/http/prometheus-responses.ts'
import { Chips, Filter } from '../design/choices.tsx'
import { Empty } from '../design/empty.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { State } from '../design/state.tsx'
import { useChoices, useParameter } from '../navigation/address.ts'
import { FoldCard, useFirst } from '../parts/fold-card.tsx'
import { ShareBar } from '../parts/share-bar.tsx'
import { type Trouble, Troubles } from '../parts/troubles.tsx'
import { useApi } from '../server/load.ts'
import { countText } from '../text.ts'
import { ChosenPool } from './targets/chosen-pool.tsx'
import { DiscoveredTargets } from './targets/discovered-targets.tsx'

/** Each open pool makes a request, so only the first few small ones open by themselves. */
const openPoolsMax = 8
const smallPoolMax = 10

export default function DiscoveryPage() {
  const { answer } = useApi<Readonly<{ scrapePools: readonly string[] }>>('api/v1/scrape_pools', { everyMs: 30_000 })
  // Only the counts are needed. The filter names a pool that should not exist, so that no targets are listed
  const dropped = useApi<Readonly<{ droppedTargetCounts: Readonly<Record<string, number>> }>>('api/v1/targets', {
    parameters: { state: 'dropped', scrapePool: '-' },
    everyMs: 30_000,
  })
  // The failures of service discovery, each with its pool
  const troubles = useApi<readonly Trouble[]>('api/v1/targets/discovery', { everyMs: 30_000 }).answer?.data ?? []
  const kept = useApi<TargetsOverview>('api/v1/targets/overview', { everyMs: 30_000 }).answer?.data
  const [pool, setPool] = useParameter('pool')
  const [search, setSearch] = useParameter('search')
  // The chosen chips: `active` for kept targets, `dropped`, both or none
  const [state, chooseState] = useChoices('state')
  const isSearched = search.trim() !== ''
  const found = useApi<DiscoveredCounts>('api/promhive/discovered', {
    parameters: { search },
    everyMs: 30_000,
    isEnabled: isSearched,
  }).answer?.data
  // The numbers of targets by pool. During a search, only matching targets count
  const keptIn: Counts = isSearched
    ? new Map(Object.entries(found ?? {}).map(([name, { kept: count }]) => [name, count]))
    : new Map(kept?.pools.map(({ name, up, down, unknown }) => [name, up + down + unknown]))
  const droppedIn: Counts = isSearched
    ? new Map(Object.entries(found ?? {}).map(([name, { dropped: count }]) => [name, count]))
    : new Map(Object.entries(dropped.answer?.data.droppedTargetCounts ?? {}))
  // Whether those numbers have arrived
  const isCounted = isSearched ? found !== undefined : kept !== undefined && dropped.answer !== null
  const fails = (name: string): boolean => troubles.some(({ scrapePool }) => scrapePool === name)
  /** Whether the pool is listed. A search hides pools without a matching target in the chosen state. */
  const isWanted = (name: string): boolean => {
    if (pool !== '' && name !== pool) return false
    const has = { active: (keptIn.get(name) ?? 0) > 0, dropped: (droppedIn.get(name) ?? 0) > 0 }
    if (state.join() === 'dropped') return has.dropped
    return (
      !isSearched ||
      !isCounted ||
      (has.active && state.join() !== 'dropped') ||
      (has.dropped && state.join() !== 'active')
    )
  }
  const pools = (answer?.data.scrapePools ?? [])
    .filter(isWanted)
    .toSorted((a, b) => Number(fails(b)) - Number(fails(a)))
  // The first 100 pools. `more` is a button for 500 more, or null
  const [shown, more] = useFirst(pools, 100, 500)
  return (
    <>
      <PageHeader
        title="Service discovery"
        about="The targets that discovery has found, and what relabeling has made of them."
      />
      <div class="bar">
        <Filter
          value={search}
          set={setSearch}
          what="discovered targets"
          placeholder="Filter by pool, address or label"
          isWide
        />
        <Chips
          chips={[
            { value: 'dropped', name: 'Dropped', count: sumOf(droppedIn) },
            { value: 'active', name: 'Kept', count: sumOf(keptIn) },
          ]}
          chosen={state}
          choose={chooseState}
          waits={!isCounted}
        />
        <ChosenPool name={pool} clear={() => setPool('')} />
      </div>
      <Troubles all={troubles.filter(({ scrapePool }) => pools.includes(scrapePool))} />
      {answer !== null &&
        pools.length === 0 &&
        isCounted &&
        (answer.data.scrapePools.length === 0 ? (
          <Empty icon={Radar} title="There are no scrape pools.">
            Each job below <code>scrape_configs</code> in the configuration is a pool.
          </Empty>
        ) : (
          <Empty
            icon={SearchX}
            title={isSearched || pool !== '' ? 'No discovered target matches the filter.' : 'No target was dropped.'}
          />
        ))}
      {shown.map((name, i) => {
        const keptCount = keptIn.get(name) ?? 0
        const droppedCount = droppedIn.get(name) ?? 0
        const isSmall = isCounted && keptCount + droppedCount <= smallPoolMax
        return (
          <FoldCard
            key={`${name} ${search === '' ? '' : 'searched'}`}
            title={name}
            opens={
              (isSmall && i < openPoolsMax) || (pools.length <= (search === '' ? 3 : 20) && (!isSearched || isCounted))
            }
            aside={
              <>
                {fails(name) && (
                  <State of="bad" isBadge>
                    discovery is failing
                  </State>
                )}
                {isCounted && keptCount + droppedCount === 0 && (
                  <State of="warning" isBadge>
                    no targets
                  </State>
                )}
              </>
            }
            figures={
              isCounted && (
                <>
                  {countText(keptCount)} kept{droppedCount > 0 && `, ${countText(droppedCount)} dropped`}
                  <ShareBar shares={[['plain', keptCount]]} total={keptCount + droppedCount} />
                </>
              )
            }
          >
            {() => <DiscoveredTargets pool={name} search={search} state={state} />}
          </FoldCard>
        )
      })}
      {more !== null && <p>{more}</p>}
    </>
  )
}

type Counts = ReadonlyMap<string, number>

const sumOf = (counts: Counts): number => [...counts.values()].reduce((all, one) => all + one, 0)
