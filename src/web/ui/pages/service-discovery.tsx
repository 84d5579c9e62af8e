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
/** If at most this many pools are listed, all of them open, whatever their size. */
const fewPoolsMax = 3
const fewSearchedPoolsMax = 20
const poolsShownAtFirst = 100
const poolsAddedPerClick = 500

export default function DiscoveryPage() {
  const { answer } = useApi<Readonly<{ scrapePools: readonly string[] }>>('api/v1/scrape_pools', { everyMs: 30_000 })
  // Only the counts are needed. The filter names a pool that should not exist, so that no targets are listed
  const dropped = useApi<Readonly<{ droppedTargetCounts: Readonly<Record<string, number>> }>>('api/v1/targets', {
    parameters: { state: 'dropped', scrapePool: '-' },
    everyMs: 30_000,
  })
  // The failures of service discovery, each with its pool
  const troubles = useApi<readonly Trouble[]>('api/v1/targets/discovery', { everyMs: 30_000 }).answer?.data ?? []
  const overview = useApi<TargetsOverview>('api/v1/targets/overview', { everyMs: 30_000 }).answer?.data

  const [pool, setPool] = useParameter('pool')
  const [search, setSearch] = useParameter('search')
  // The chosen chips: `active` for kept targets, `dropped`, both or none
  const [chosenStates, chooseState] = useChoices('state')
  const isSearched = search.trim() !== ''
  const searchCounts = useApi<DiscoveredCounts>('api/promhive/discovered', {
    parameters: { search },
    everyMs: 30_000,
    isEnabled: isSearched,
  }).answer?.data

  // The numbers of targets by pool. During a search, only matching targets count
  const matchesByPool = Object.entries(searchCounts ?? {})
  const keptByPool: Counts = isSearched
    ? new Map(matchesByPool.map(([name, counts]) => [name, counts.kept]))
    : new Map(overview?.pools.map(({ name, up, down, unknown }) => [name, up + down + unknown]))
  const droppedByPool: Counts = isSearched
    ? new Map(matchesByPool.map(([name, counts]) => [name, counts.dropped]))
    : new Map(Object.entries(dropped.answer?.data.droppedTargetCounts ?? {}))
  // Whether those numbers have arrived
  const isCounted = isSearched ? searchCounts !== undefined : overview !== undefined && dropped.answer !== null

  const isFailing = (name: string): boolean => troubles.some(({ scrapePool }) => scrapePool === name)
  /** Whether the pool is listed. A search hides pools without a matching target in the chosen state. */
  const isListed = (name: string): boolean => {
    if (pool !== '' && name !== pool) return false
    const hasKept = (keptByPool.get(name) ?? 0) > 0
    const hasDropped = (droppedByPool.get(name) ?? 0) > 0
    if (chosenStates.join() === 'dropped') return hasDropped
    if (!isSearched || !isCounted) return true
    return chosenStates.join() === 'active' ? hasKept : hasKept || hasDropped
  }
  const failingFirst = (a: string, b: string): number => Number(isFailing(b)) - Number(isFailing(a))
  const pools = (answer?.data.scrapePools ?? []).filter(isListed).toSorted(failingFirst)
  const [listedPools, moreButton] = useFirst(pools, poolsShownAtFirst, poolsAddedPerClick)

  // Until the counts of a search have arrived, `pools` still has those without a match
  const isListFinal = !isSearched || isCounted
  const opensAll = isListFinal && pools.length <= (search === '' ? fewPoolsMax : fewSearchedPoolsMax)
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
            { value: 'dropped', name: 'Dropped', count: sumOf(droppedByPool) },
            { value: 'active', name: 'Kept', count: sumOf(keptByPool) },
          ]}
          chosen={chosenStates}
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
      {listedPools.map((name, i) => {
        const keptCount = keptByPool.get(name) ?? 0
        const droppedCount = droppedByPool.get(name) ?? 0
        const targetCount = keptCount + droppedCount
        const isSmall = isCounted && targetCount <= smallPoolMax
        return (
          <FoldCard
            key={`${name} ${search === '' ? '' : 'searched'}`}
            title={name}
            opens={opensAll || (isSmall && i < openPoolsMax)}
            aside={
              <>
                {isFailing(name) && (
                  <State of="bad" isBadge>
                    discovery is failing
                  </State>
                )}
                {isCounted && targetCount === 0 && (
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
                  <ShareBar shares={[['plain', keptCount]]} total={targetCount} />
                </>
              )
            }
          >
            {() => <DiscoveredTargets pool={name} search={search} state={chosenStates} />}
          </FoldCard>
        )
      })}
      {moreButton !== null && <p>{moreButton}</p>}
    </>
  )
}

type Counts = ReadonlyMap<string, number>

const sumOf = (counts: Counts): number => [...counts.values()].reduce((sum, count) => sum + count, 0)
