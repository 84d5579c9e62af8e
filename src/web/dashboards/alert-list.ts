// Reads the options of a panel that lists alerts.
import type { AlertListOptions } from '../../../protocols/http/dashboards/dashboards.ts'
import { numberOf, recordOf, textOf, textsOf, type Json } from './json.ts'

/** The sort orders, by the numbers that Grafana has for them. */
const orders: Readonly<Record<number, AlertListOptions['order']>> = {
  1: 'name',
  2: 'nameDescending',
  3: 'importance',
  4: 'oldest',
  5: 'newest',
}

export function alertListOf(options: Json): AlertListOptions {
  return {
    name: textOf(options['alertName']),
    labels: textOf(options['alertInstanceLabelFilter']),
    states: statesOf(recordOf(options['stateFilter'])),
    order: orders[numberOf(options['sortOrder']) ?? 1] ?? 'name',
    // 0 for no limit
    rulesMax: Math.max(0, numberOf(options['maxItems']) ?? 0),
    groupBy: options['groupMode'] === 'custom' ? textsOf(options['groupBy']) : [],
    showsCount: options['viewMode'] === 'stat',
  }
}

/** Grafana's other states do not occur in the alerts of Prometheus. */
function statesOf(filter: Json): readonly string[] {
  // Grafana's legacy alerting calls the firing state `alerting`, and shows all states if none is chosen
  const isLegacy = 'alerting' in filter && !('firing' in filter)
  if (isLegacy && !Object.values(filter).includes(true)) return ['firing', 'pending']

  // A state is shown unless the filter turns it off
  const chosen: Json = { firing: filter['alerting'], ...filter }
  return ['firing', 'pending'].filter((state) => chosen[state] !== false)
}
