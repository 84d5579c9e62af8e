// Builds the dashboard of a service from its dashboard.yml, which services/README.md describes.
import type { OwnDashboard } from '../library.ts'
import { dashboard, type Row } from './build.ts'

type Panel = Row['panels'][number]
export type ServiceDashboard = Readonly<{ description: string; rows: readonly Row[] }>
type Service = Readonly<{ name: string; title: string; metric: string }>

/** A row of six numbers and two rows of three graphs fill the screen of a laptop. */
function withDefaults(panel: Panel): Panel {
  const isNumber = panel.kind === 'stat' || panel.kind === 'gauge'
  // While the service is down, the usual explanation of an empty result would not fit into these small panels
  if (isNumber) return { width: 4, height: 3, noDataText: 'unknown', ...panel }
  return { width: 8, height: 7, ...(panel.belowZeroPattern === undefined && { min: 0 }), ...panel }
}

export function serviceDashboard(
  uid: string,
  { name, title, metric }: Service,
  { description, rows }: ServiceDashboard,
): OwnDashboard {
  return {
    needs: [metric],
    serviceMetric: metric,
    dashboard: dashboard({
      uid,
      title,
      description,
      tags: ['service', name],
      variables: [{ name: 'instance', label: 'Instance', query: `label_values(${metric}, instance)` }],
      // Exporters of several tenants or clusters may have the same address
      hasFilters: true,
      rows: rows.map((row) => ({ ...row, panels: row.panels.map(withDefaults) })),
    }),
  }
}
