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
    return new Map(metricsOf(names.data, metadata.answer?.data ?? {}).map((one) => [one.name, one]))
  }, [names, metadata])
}

/** Longer lists are grouped. */
const ungroupedMax = 20
/** The number of items that are shown at first. Each click on "more" adds five times this number. */
const itemsStep = 100

export function MetricList({ metrics, choose }: Readonly<{ metrics: Metrics; choose: (metric: Metric) => void }>) {
  const [search, setSearch] = useState('')
  /** The first word of the opened group; '' while the groups are listed. */
  const [prefix, setPrefix] = useState('')
  const [count, setCount] = useState(itemsStep)

  const found = [...metrics.values()].filter(({ name, help }) => matches(search, `${name} ${help}`))
  // Enter chooses the first match, which must be the metric whose whole name was typed
  found.sort((a, b) => Number(b.name === search.trim()) - Number(a.name === search.trim()))

  const groups = Map.groupBy(found, ({ name }) => /^.[^_:.]*/s.exec(name)?.[0] ?? '')
  const isGrouped = search === '' && found.length > ungroupedMax && groups.size > 1
  // An item is a metric, or a group with its `count`. A group of one is shown as that metric
  const items =
    isGrouped && prefix === ''
      ? [...groups].map(([name, members]) => (members.length === 1 ? members[0]! : { name, count: members.length }))
      : ((isGrouped ? groups.get(prefix) : found) ?? [])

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
        {items.slice(0, count).map((item) => (
          <MenuItem key={item.name} onClick={() => ('count' in item ? setPrefix(item.name) : choose(item))}>
            <span class={styles.entry}>
              <code>{'count' in item ? `${item.name}_…` : item.name}</code>{' '}
              <small>{'count' in item ? `${item.count} metrics` : item.type !== 'unknown' && item.type}</small>{' '}
              {'help' in item && item.help !== '' && <small>{item.help.slice(0, 200)}</small>}
            </span>
          </MenuItem>
        ))}
        {items.length > count && (
          <MenuItem onClick={() => setCount(count + 5 * itemsStep)}>{items.length - count} more</MenuItem>
        )}
      </MenuItems>
    </Picker>
  )
}
