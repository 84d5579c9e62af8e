// Turns the cost tables of a node or a hive into the rows of the API.
//
// A table adds up the costs of queries by a key, such as a dashboard. A full table drops its cheapest keys, and then
// has an entry for `unlistedKey`. An entry's `missedMs` is the most time that it may have lost by such drops.
import { unlistedKey, type CostEntry, type CostTableName } from '../../../../protocols/bus/query-costs.ts'
import type {
  CostGrouping,
  CostOfPanel,
  CostRow,
  QueryCostsData,
} from '../../../../protocols/http/usage/query-costs.ts'
import { compareText } from '../../../core/model/labels.ts'
import { isCutText } from '../../../core/model/usage/requester.ts'
import { partsOfKey, partsOfPanelKey } from './keys.ts'

export type ReportRequest = Readonly<{
  by: CostGrouping
  /** The most rows; 0 for all. */
  limit: number
  /** Whether the rows of this tenant may be shown. Default: all may. */
  isVisible?: (tenant: string) => boolean
}>

/** The most panels that are listed for a dashboard. */
const panelsMax = 10

export async function costReport(
  { by, limit, isVisible = () => true }: ReportRequest,
  read: (table: CostTableName) => Promise<readonly CostEntry[]>,
): Promise<Omit<QueryCostsData, 'since'>> {
  // The table of tenants gives the total, because every query counts in exactly one of its entries
  const lists = await Promise.all([read(by), read('tenant'), by === 'dashboard' ? read('panel') : []])
  const visibleByCost = (list: readonly CostEntry[]): CostEntry[] =>
    list
      .filter(({ key }) => key !== unlistedKey && isVisible(partsOfKey(key).tenant))
      .sort((a, b) => b.ms - a.ms || compareText(a.key, b.key))
  const [entries = [], tenants = [], panels = []] = lists.map(visibleByCost)

  const sum = (field: 'queries' | 'ms' | 'samples'): number => tenants.reduce((total, entry) => total + entry[field], 0)
  const panelsByDashboard = Map.groupBy(panels, ({ key }) => partsOfPanelKey(key).dashboardKey)
  const shownEntries = limit ? entries.slice(0, limit) : entries
  return {
    total: { queries: sum('queries'), seconds: toSeconds(sum('ms')), samples: sum('samples') },
    isApproximate: lists.some((list) => list.some(({ key }) => key === unlistedKey)),
    result: shownEntries.map((entry) => toRow(by, entry, panelsByDashboard.get(entry.key) ?? [])),
  }
}

function toRow(by: CostGrouping, entry: CostEntry, panels: readonly CostEntry[]): CostRow {
  const { tenant, detail, name } = partsOfKey(entry.key)
  const row = { name, tenant, ...costFields(entry) }
  switch (by) {
    case 'dashboard':
      return { ...row, kind: detail, panels: panels.slice(0, panelsMax).map(toPanelRow) }
    case 'caller':
      return { ...row, kind: detail }
    case 'rule_group':
      return { ...row, file: detail }
    case 'query':
      // `isCut`: the key has only the start of a long query
      return isCutText(name) ? { ...row, isCut: true } : row
    case 'tenant':
      return row
  }
}

const toPanelRow = (entry: CostEntry): CostOfPanel => ({ name: partsOfPanelKey(entry.key).panel, ...costFields(entry) })

const costFields = ({ title, queries, ms, samples, missedMs }: CostEntry): Omit<CostOfPanel, 'name'> => ({
  ...(title !== '' && { title }),
  queries,
  seconds: toSeconds(ms),
  samples,
  ...(missedMs > 0 && { missedSeconds: toSeconds(missedMs) }),
})

/** Rounds to microseconds. */
const toSeconds = (ms: number): number => Math.round(ms * 1e3) / 1e6
