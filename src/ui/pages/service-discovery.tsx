// /service-discovery: discovered targets by scrape pool, their labels after relabeling, and the rules that dropped targets.
import { useState } from 'preact/hooks'
import type { DiscoveredCounts, TargetsOverview } from '../../../protocols/http/prometheus-responses.ts'
import { useChoices, useParameter } from '../navigation/address.ts'
import { useApi } from '../server/load.ts'
import { Button } from '../design/button.tsx'
import { Chips, Filter } from '../design/choices.tsx'
import { Labels } from '../design/labels.tsx'
import { matches, countText, type LabelSet } from '../text.ts'
import { State } from '../design/state.tsx'
import { type Trouble, Troubles } from '../parts/troubles.tsx'

type Active = Readonly<{ labels: LabelSet; discoveredLabels: LabelSet }>

type Dropped = Readonly<{ discoveredLabels: LabelSet }>

type Found = Readonly<{
  activeTargets: readonly Active[]
  droppedTargets: readonly Dropped[]
  droppedTargetCounts: Readonly<Record<string, number>> | null
}>

export default function DiscoveryPage() {
  const { answer } = useApi<Readonly<{ scrapePools: readonly string[] }>>('api/v1/scrape_pools', {}, 30_000)
  const dropped = useApi<Readonly<{ droppedTargetCounts: Readonly<Record<string, number>> }>>('api/v1/targets', { state: 'dropped', scrapePool: '-' }, 30_000) // prettier-ignore
  const troubles = useApi<readonly Trouble[]>('api/v1/targets/discovery', {}, 30_000).answer?.data ?? []
  const kept = useApi<TargetsOverview>('api/v1/targets/overview', {}, 30_000).answer?.data
  const [pool, setPool] = useParameter('pool')
  const [search, setSearch] = useParameter('search')
  const [state, chooseState] = useChoices('state')
  const isSearched = search.trim() !== ''
  const found = useApi<DiscoveredCounts>(isSearched ? 'api/promhive/discovered' : '', { search }, 30_000).answer?.data
  const keptIn: Counts = isSearched
    ? new Map(Object.entries(found ?? {}).map(([name, { kept: count }]) => [name, count]))
    : new Map(kept?.pools.map(({ name, up, down, unknown }) => [name, up + down + unknown]))
  const droppedIn: Counts = isSearched
    ? new Map(Object.entries(found ?? {}).map(([name, { dropped: count }]) => [name, count]))
    : new Map(Object.entries(dropped.answer?.data.droppedTargetCounts ?? {}))
  const isCounted = isSearched ? found !== undefined : kept !== undefined && dropped.answer !== null
  const fails = (name: string): boolean => troubles.some(({ scrapePool }) => scrapePool === name)
  const isWanted = (name: string): boolean => {
    if (pool !== '' && name !== pool) return false
    const has = { active: (keptIn.get(name) ?? 0) > 0, dropped: (droppedIn.get(name) ?? 0) > 0 }
    if (state.join() === 'dropped') return has.dropped
    return !isSearched || !isCounted || (has.active && state.join() !== 'dropped') || (has.dropped && state.join() !== 'active')
  }
  const pools = (answer?.data.scrapePools ?? []).filter(isWanted).toSorted((a, b) => Number(fails(b)) - Number(fails(a)))
  return (
    <>
      <div class="bar">
        <h1>Service discovery</h1>
        <Filter value={search} set={setSearch} what="discovered targets" />
        <Chips
          chips={[
            { value: 'dropped', name: 'Dropped', count: sumOf(droppedIn) },
            { value: 'active', name: 'Kept', count: sumOf(keptIn) },
          ]}
          chosen={state}
          choose={chooseState}
          waits={!isCounted}
        />
        {pool !== '' && (
          <Button title="Show all pools" onClick={() => setPool('')}>
            {pool} ×
          </Button>
        )}
      </div>
      {answer !== null && pools.length === 0 && isCounted && (
        <p class="empty">
          {answer.data.scrapePools.length > 0
            ? isSearched
              ? 'No discovered target matches the filter.'
              : 'None was dropped.'
            : 'There are no scrape pools. scrape_configs in prometheus.yml make them.'}
        </p>
      )}
      {pools.map((name) => (
        <Pool
          key={`${name} ${search === '' ? '' : 'searched'}`}
          name={name}
          kept={isCounted ? (keptIn.get(name) ?? 0) : null}
          dropped={droppedIn.get(name) ?? 0}
          troubles={troubles.filter(({ scrapePool }) => scrapePool === name)}
          isOpen={pools.length <= (search === '' ? 3 : 20)}
          search={search}
          state={state}
        />
      ))}
    </>
  )
}

type Counts = ReadonlyMap<string, number>

const sumOf = (counts: Counts): number => [...counts.values()].reduce((all, one) => all + one, 0)

type PoolProps = Readonly<{
  name: string
  /** Null if unknown. */
  kept: number | null
  dropped: number
  troubles: readonly Trouble[]
  isOpen: boolean
  search: string
  state: readonly string[]
}>

/** Loads the targets of a pool when the user opens it, because all pools together may have a hundred thousand. */
function Pool({ name, kept, dropped, troubles, isOpen, search, state }: PoolProps) {
  const [open, setOpen] = useState(isOpen)
  return (
    <details class="box" open={open} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        <b class="name">{name}</b>
        {kept !== null && (kept > 0 ? <span>{countText(kept)} kept</span> : dropped === 0 && <State of="waiting">found nothing</State>)}
        {dropped > 0 && <State of="off">{countText(dropped)} dropped</State>}
        {troubles.length > 0 && <State of="bad">discovery fails</State>}
      </summary>
      {open && troubles.length > 0 && <Troubles all={troubles} />}
      {open && <PoolTargets pool={name} search={search} state={state} />}
    </details>
  )
}

function PoolTargets({ pool, search, state }: { pool: string; search: string; state: readonly string[] }) {
  const { answer } = useApi<Found>('api/v1/targets', { scrapePool: pool }, 30_000)
  const wants = (kind: string): boolean => state.length === 0 || state.includes(kind)
  const found = answer?.data
  const all = [
    ...(wants('dropped') ? (found?.droppedTargets ?? []).map((one) => ({ ...one, labels: null })) : []),
    ...(wants('active') ? (found?.activeTargets ?? []) : []),
  ].filter(({ discoveredLabels, labels }) => matches(search, `${pool} ${textOf(discoveredLabels)} ${textOf(labels ?? {})}`))
  return (
    <>
      {answer !== null && all.length === 0 && <p class="hint">Nothing was found{search === '' ? '' : ' that matches the filter'}.</p>}
      {all.slice(0, 100).map(({ discoveredLabels, labels }) => (
        <div key={JSON.stringify(discoveredLabels)} class="rule">
          <State of={labels === null ? 'off' : 'good'}>{labels === null ? 'dropped' : 'kept'}</State>
          <code class="name">{discoveredLabels['__address__']}</code>
          {labels !== null && <Labels labels={labels} />}
          {labels === null && <Labels labels={informativeLabels(discoveredLabels)} />}
          <Why pool={pool} labels={discoveredLabels} isDropped={labels === null} />
        </div>
      ))}
      {all.length > 100 && <p class="hint">{all.length - 100} more: filter to see them.</p>}
    </>
  )
}

/** The text that the filter searches, the same as on the server. */
const textOf = (labels: LabelSet): string => Object.entries(labels).map((pair) => pair.join('=')).join(' ') // prettier-ignore

/** Removes labels that every target has. */
const informativeLabels = (labels: LabelSet): LabelSet =>
  Object.fromEntries(Object.entries(labels).filter(([name]) => !/^__(?!meta_|param_)|^job$/.test(name)))

/** Loads the reasons when the user opens it. */
function Why({ pool, labels, isDropped }: { pool: string; labels: LabelSet; isDropped: boolean }) {
  const [isOpen, setOpen] = useState(false)
  return (
    <details class="why" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{isDropped ? 'Why was it dropped?' : 'How it got its labels'}</summary>
      {isOpen && (
        <>
          <Labels labels={labels} />
          <Steps pool={pool} labels={labels} />
        </>
      )}
    </details>
  )
}

type Step = Readonly<{ rule: Readonly<Record<string, unknown>>; output: LabelSet; keep: boolean }>

function Steps({ pool, labels }: { pool: string; labels: LabelSet }) {
  const { answer } = useApi<Readonly<{ steps: readonly Step[] }>>('api/v1/targets/relabel_steps', { scrapePool: pool, labels: JSON.stringify(labels) }) // prettier-ignore
  const steps = answer?.data.steps ?? []
  return (
    <>
      {answer !== null && steps.length === 0 && <p class="hint">The pool has no relabel_configs.</p>}
      <ol class="story">
        {steps.map(({ rule, output, keep }, i) => {
          const before = i === 0 ? labels : steps[i - 1]!.output
          const changed = Object.fromEntries(Object.entries(output).filter(([name, value]) => before[name] !== value))
          const gone = Object.keys(before).filter((name) => !(name in output))
          return (
            <li key={i}>
              <State of={keep ? 'good' : 'bad'}>{keep ? 'kept' : 'dropped here'}</State>
              <span>
                <code>{ruleText(rule)}</code>
                {keep && Object.keys(changed).length > 0 && <Labels labels={changed} />}
                {keep && gone.length > 0 && <span class="quiet"> without {gone.join(', ')}</span>}
              </span>
            </li>
          )
        })}
      </ol>
    </>
  )
}

/** Defaults of relabel rules, which are not displayed. */
const defaults: Readonly<Record<string, unknown>> = { separator: ';', replacement: '$1', regex: '(.*)' }

const ruleText = (rule: Readonly<Record<string, unknown>>): string =>
  Object.entries(rule)
    .filter(([name, value]) => value !== '' && value !== 0 && value !== null && defaults[name] !== value)
    .map(([name, value]) => `${name}: ${typeof value === 'string' ? value : JSON.stringify(value)}`)
    .join('  ')
