// /targets: the health of all targets, errors grouped by reason, then all pools with their targets.
// The server filters and counts targets, because there may be a hundred thousand.
//
// A site is a check or a blackbox probe. Its target is down if it fails, and unknown if it cannot run.
import { Crosshair, Plus, SearchX } from 'lucide'
import { useState } from 'preact/hooks'
import { addedTargetsPath, type AddedTargets } from '../../../../protocols/http/targets/added-targets.ts'
import type { SeriesData, TargetsOverview } from '../../../../protocols/http/prometheus-responses.ts'
import { Button } from '../design/button.tsx'
import { Chips, Filter } from '../design/choices.tsx'
import { Empty } from '../design/empty.tsx'
import { List } from '../design/list.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { State } from '../design/state.tsx'
import { useChoices, useParameter } from '../navigation/address.ts'
import { useLater } from '../navigation/later.ts'
import { useFirst } from '../parts/fold-card.tsx'
import { KeyFigure, KeyFigures } from '../parts/key-figures.tsx'
import { ShareBar } from '../parts/share-bar.tsx'
import { isTenant } from '../server/caller.ts'
import { editsTargets, takesOrders, useFlags } from '../server/flags.ts'
import { useApi, useApiState } from '../server/load.ts'
import { capitalized, countText, durationText, queryLink } from '../text.ts'
import { AddTarget } from './overview/add-target.tsx'
import { counted } from './overview/headline.ts'
import { Sites, useSites } from './overview/sites.tsx'
import { AddedTargetList } from './targets/added-targets.tsx'
import { ChosenPool } from './targets/chosen-pool.tsx'
import { healthShares, PoolCard, sizeOf } from './targets/pool-card.tsx'
import type { Editing, TargetDialogProps } from './targets/target-dialog.tsx'
import styles from './targets/targets.module.css'

const poolsShownAtFirst = 50
const poolsAddedPerClick = 200
/** If there are more pools than this, only the first `openFailingPoolsMax` may begin unfolded, if a target is down. */
const openPoolsMax = 6
const openFailingPoolsMax = 4

export default function TargetsPage() {
  const [pool, setPool] = useParameter('pool')
  const [health, chooseHealth] = useChoices('health')
  const [search, setSearch] = useParameter('search')
  const flags = useFlags()
  // An agent runs no queries. False also until the flags have arrived
  const canQuery = flags?.['agent'] === 'false'

  // These have the causes of failures, and include the sites that agents probe
  const sites = useSites(canQuery)
  const downSites = sites.all.filter(({ state }) => state === 'down')

  const isEditable = editsTargets(flags)
  const added = useApiState<AddedTargets>(addedTargetsPath, { everyMs: 30_000, isEnabled: isEditable })
  const [editing, setEditing] = useState<Editing | null>(null)

  const { answer, again } = useApi<TargetsOverview>('api/v1/targets/overview', {
    parameters: { scrapePool: pool, health, search, probes: 'true' },
    everyMs: 10_000,
  })
  const { counts, reasons, pools } = answer?.data ?? { counts: { up: 0, down: 0, unknown: 0 }, reasons: [], pools: [] }
  const [shownPools, morePools] = useFirst(pools, poolsShownAtFirst, poolsAddedPerClick)

  const hasPoolOrSearch = pool !== '' || search !== ''
  const isFiltered = hasPoolOrSearch || health.length > 0
  const isChosen = (value: string): boolean => !hasPoolOrSearch && (health.length === 0 || health.includes(value))
  const listedSites = sites.all.filter(
    ({ state }) => (state === 'down' && isChosen('down')) || (state === 'not checked' && isChosen('unknown')),
  )
  const listsAdded = isEditable && pool === '' && health.length === 0
  const addedNames = new Set(listsAdded ? added.answer?.data.targets.map(({ instance }) => instance) : [])
  const otherSites = listedSites.filter(({ name, distinction }) => !addedNames.has(name) || distinction !== '')

  // `count(up)` includes targets that agents scrape. This server has only their series
  const needsTotal = canQuery && !isFiltered
  const total = useApi<SeriesData>('api/v1/query', {
    parameters: { query: 'count(up)' },
    everyMs: 10_000,
    isEnabled: needsTotal,
  }).answer?.data
  const [, upSeriesCount = 0] = total?.result[0]?.value ?? []
  // The number of targets that have an `up` series, but that this server does not scrape
  const scrapedElsewhere = needsTotal && answer !== null ? Number(upSeriesCount) - sizeOf(counts) : 0

  return (
    <>
      <PageHeader title="Targets">
        {isEditable && (
          <Button
            kind="primary"
            icon={Plus}
            disabled={Boolean(added.answer?.data.readOnlyReason)}
            onClick={() => setEditing({ old: null })}
          >
            Add
          </Button>
        )}
      </PageHeader>
      {editing !== null && (
        <LaterDialog
          key={editing.old?.id}
          {...editing}
          edit={setEditing}
          changed={added.again}
          close={() => setEditing(null)}
        />
      )}
      <div class="bar">
        <Filter value={search} set={setSearch} what="targets" placeholder="Filter by endpoint, label or error" />
        <Chips
          chips={[
            { value: 'down', name: 'Down', count: counts.down },
            { value: 'up', name: 'Up', count: counts.up },
            { value: 'unknown', name: 'Unknown', count: counts.unknown },
          ]}
          chosen={health}
          choose={chooseHealth}
          waits={answer === null}
        />
        <ChosenPool name={pool} clear={() => setPool('')} />
      </div>
      {answer !== null && pools.length > 0 && (
        <Figures of={answer.data} sitesDown={isChosen('down') ? downSites.length : 0} sites={sites} />
      )}
      {scrapedElsewhere > 0 && (
        <p class="hint">
          The server has samples of{' '}
          <a href={queryLink('up', 'table')}>{counted(sizeOf(counts) + scrapedElsewhere, 'target')}</a>. This page
          leaves out {countText(scrapedElsewhere)} that {scrapedElsewhere === 1 ? 'is' : 'are'} not scraped here, such
          as those of agents.
        </p>
      )}
      <Sites {...sites} all={otherSites} />
      {listsAdded && (
        <AddedTargetList
          loaded={added}
          search={search}
          sites={sites.all}
          pools={pools}
          edit={(old) => setEditing({ old })}
        />
      )}
      {reasons.length > 0 && (
        <Reasons reasons={reasons} down={counts.down} choose={(words) => setSearch(search === words ? '' : words)} />
      )}
      {pools.length > 0 && <h2>Scrape pools</h2>}
      {answer !== null &&
        pools.length === 0 &&
        listedSites.length === 0 &&
        (isFiltered ? (
          <Empty icon={SearchX} title="No target matches the filter." />
        ) : (
          <Empty icon={Crosshair} title="No targets were found.">
            The page <a href="service-discovery">Discovery</a> shows whether relabeling has dropped any.
          </Empty>
        ))}
      {shownPools.map((scrapePool, i) => (
        <PoolCard
          key={scrapePool.name}
          pool={scrapePool}
          downSites={downSites}
          hasAllStates={health.length === 0}
          opens={pools.length <= openPoolsMax || (scrapePool.down > 0 && i < openFailingPoolsMax)}
          showAlone={pool === '' ? () => setPool(scrapePool.name) : null}
          ordered={takesOrders(flags) ? again : null}
        />
      ))}
      {morePools !== null && <p>{morePools}</p>}
      {answer !== null && !isFiltered && !isTenant && <AddTarget isOpen={!isEditable && sizeOf(counts) <= 1} />}
    </>
  )
}

/** Loads the code of the dialog when it is opened. */
function LaterDialog(props: TargetDialogProps) {
  const TargetDialog = useLater(async () => (await import('./targets/target-dialog.tsx')).TargetDialog)
  return TargetDialog && <TargetDialog {...props} />
}

function Figures({
  of: { counts, pools },
  sitesDown,
  sites,
}: Readonly<{ of: TargetsOverview; sitesDown: number; sites: ReturnType<typeof useSites> }>) {
  const failingPoolCount = pools.filter(({ down }) => down > 0).length
  const listed = pools.flatMap(({ targets }) => targets)
  const [slowest] = listed
    .filter(({ health }) => health !== 'unknown')
    .sort((a, b) => b.lastScrapeDuration - a.lastScrapeDuration)
  // The response counts all targets, but may list only some
  const isComplete = listed.length === sizeOf(counts)
  return (
    <KeyFigures>
      <KeyFigure name="Up" value={countText(counts.up)} suffix={`of ${countText(sizeOf(counts))}`}>
        <ShareBar shares={healthShares(counts)} />
      </KeyFigure>
      <KeyFigure name="Down" value={countText(counts.down)}>
        {failingPoolCount > 0 && (
          <State of="bad">in {failingPoolCount === 1 ? '1 pool' : `${countText(failingPoolCount)} pools`}</State>
        )}
      </KeyFigure>
      {sitesDown > 0 && (
        <KeyFigure
          name={capitalized(`${sites.noun}s down`)}
          value={countText(sitesDown)}
          suffix={`of ${countText(sites.all.length)}`}
        >
          <State of="bad">{sitesDown === 1 ? 'its probe fails' : 'their probes fail'}</State>
        </KeyFigure>
      )}
      <KeyFigure name="Scrape pools" value={countText(pools.length)}>
        {failingPoolCount > 0 &&
          failingPoolCount < pools.length &&
          `${countText(pools.length - failingPoolCount)} without errors`}
      </KeyFigure>
      {slowest !== undefined && (
        <KeyFigure
          name={isComplete ? 'Slowest scrape' : 'Slowest listed scrape'}
          value={durationText(slowest.lastScrapeDuration * 1000)}
        >
          <div class={styles.clipped}>{slowest.labels['instance']}</div>
        </KeyFigure>
      )}
    </KeyFigures>
  )
}

type ReasonsProps = Readonly<{ reasons: TargetsOverview['reasons']; down: number; choose: (words: string) => void }>

const Reasons = ({ reasons, down, choose }: ReasonsProps) => (
  <section>
    <h2>Scrape errors</h2>
    <List class={styles.reasons}>
      {reasons.map(({ reason, count }) => (
        <li key={reason}>
          <b class="number">{countText(count)}</b>
          <ShareBar shares={[['bad', count]]} total={down} />
          <Button kind="link" title="Show only these targets" onClick={() => choose(plainWords(reason))}>
            {reason}
          </Button>
        </li>
      ))}
    </List>
  </section>
)

/** Turns the reason of a group of errors into a search text, by removing the `…` that stand for variable parts. */
const plainWords = (reason: string): string => reason.replaceAll('…', ' ').replace(/\s+/g, ' ').trim()
