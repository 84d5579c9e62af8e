// The list from which a metric is chosen. Many metrics are grouped by their first word, so that nothing has to be
// typed.
import { ChevronLeft } from 'lucide'
import { useMemo, useState } from 'preact/hooks'
import { metricsOf, type Metadata, type Metric } from '../../../../../../protocols/http/metric-types.ts'
import { Filter } from '../../../design/choices.tsx'
import { MenuItem, MenuItems } from '../../../design/menu.tsx'
import { useApi } from '../../../server/load.ts'
import { matches } from '../../../text.ts'
import { Picker } from './picker.tsx'
import styles from './query-builder.module.css'

export type Metrics = ReadonlyMap<string, Metric>

/** Null until the names and types are known. */
export function useMetrics(): Metrics | null {
  const names = useApi<readonly string[]>('api/v1/label/__name__/values').answer
  const metadata = useApi<Metadata>('api/v1/metadata', { parameters: { limit_per_metric: '1' } })
  return useMemo(() => {
    if (names === null || metadata.state === 'loading') return null
    return new Map(metricsOf(names.data, metadata.answer?.data ?? {}).map((metric) => [metric.name, metric]))
  }, [names, metadata])
}

/** Longer lists are grouped. */
const ungroupedMax = 20
const firstItemsCount = 100
/** The number of items that each click on "more" adds. */
const moreItemsCount = 500
const helpCharsMax = 200

/** The metrics with the same first word, which is the group's `name`. */
type MetricGroup = Readonly<{ name: string; count: number }>
const isGroup = (item: Metric | MetricGroup): item is MetricGroup => 'count' in item

/** The part of a name up to its first `_`, `:` or `.`. A leading one of these belongs to the word. */
const firstWord = (name: string): string => /^.[^_:.]*/s.exec(name)?.[0] ?? ''

/** A group of one is shown as that metric. */
const groupItems = (groups: ReadonlyMap<string, readonly Metric[]>): (Metric | MetricGroup)[] =>
  Array.from(groups, ([name, members]) => (members.length === 1 ? members[0]! : { name, count: members.length }))

export function MetricList({ metrics, choose }: Readonly<{ metrics: Metrics; choose: (metric: Metric) => void }>) {
  const [search, setSearch] = useState('')
  /** The first word of the opened group; '' while the groups are listed. */
  const [prefix, setPrefix] = useState('')
  const [shownCount, setShownCount] = useState(firstItemsCount)

  const found = [...metrics.values()].filter(({ name, help }) => matches(search, `${name} ${help}`))
  // Enter chooses the first match, which must be the metric whose whole name was typed
  const rankOf = ({ name }: Metric): number => (name === search.trim() ? 0 : 1)
  found.sort((a, b) => rankOf(a) - rankOf(b))

  const groups = Map.groupBy(found, ({ name }) => firstWord(name))
  const isGrouped = search === '' && found.length > ungroupedMax && groups.size > 1
  let items: readonly (Metric | MetricGroup)[] = found
  if (isGrouped) items = prefix === '' ? groupItems(groups) : (groups.get(prefix) ?? [])

  return (
    <Picker>
      <Filter value={search} set={setSearch} what="metrics" isWide />
      {found.length === 0 && <p class="hint">{search === '' ? 'There are no metrics yet.' : 'No metric matches.'}</p>}
      <MenuItems key={prefix}>
        {isGrouped && prefix !== '' && (
          <MenuItem icon={ChevronLeft} onClick={() => setPrefix('')}>
            All metrics
          </MenuItem>
        )}
        {items.slice(0, shownCount).map((item) => (
          <MenuItem key={item.name} onClick={() => (isGroup(item) ? setPrefix(item.name) : choose(item))}>
            <span class={styles.entry}>
              <code>{isGroup(item) ? `${item.name}_…` : item.name}</code>{' '}
              <small>{isGroup(item) ? `${item.count} metrics` : item.type !== 'unknown' && item.type}</small>{' '}
              {!isGroup(item) && item.help !== '' && <small>{item.help.slice(0, helpCharsMax)}</small>}
            </span>
          </MenuItem>
        ))}
        {items.length > shownCount && (
          <MenuItem onClick={() => setShownCount(shownCount + moreItemsCount)}>
            {items.length - shownCount} more
          </MenuItem>
        )}
      </MenuItems>
    </Picker>
  )
}
