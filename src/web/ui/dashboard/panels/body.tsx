// The content of a panel. The code for each kind of panel is loaded when the first of its panels comes into view.
//
// A body is the component that draws one kind of panel. `answer` has the results of a panel's queries: `frames` are
// these as tables, `items` their columns, and `problems` the errors of failed queries.
import type { ComponentType } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { PanelData, PanelKind } from '../../../../../protocols/http/dashboards/dashboards.ts'
import type { PanelAnswer } from './data.ts'
import type { Shown } from '../queries.ts'
import { Message } from './message.tsx'
import type { PanelProps } from './props.ts'
import { useLoad } from '../../server/load.ts'

type Body = ComponentType<PanelProps>

const loaders: Readonly<Partial<Record<PanelKind, () => Promise<Body>>>> = {
  graph: async () => (await import('./graph.tsx')).default,
  stat: async () => (await import('./stat.tsx')).default,
  gauge: async () => (await import('./gauge.tsx')).default,
  bars: async () => (await import('./bars.tsx')).default,
  columns: async () => (await import('./bar-chart.tsx')).default,
  histogram: async () => (await import('./bars.tsx')).HistogramPanel,
  table: async () => (await import('./table.tsx')).default,
  pie: async () => (await import('./pie.tsx')).default,
  heat: async () => (await import('./heat.tsx')).default,
  timeline: async () => (await import('./timeline.tsx')).default,
  text: async () => (await import('./text.tsx')).default,
  alerts: async () => (await import('./lists.tsx')).AlertsPanel,
  availability: async () => (await import('./availability.tsx')).default,
  dashboards: async () => (await import('./lists.tsx')).DashboardsPanel,
}
const loadedBodies = new Map<PanelKind, Body>()

const loadBody = async (kind: PanelKind): Promise<Body | null> => {
  const body = (await loaders[kind]?.()) ?? null
  if (body !== null) loadedBodies.set(kind, body)
  return body
}

/** Number of panels that usually fit on the first screen. */
const panelsOnFirstScreen = 12

/** Loads the code for the first panels, while the values of variables are still being requested. */
export function loadFirstBodies(panels: readonly Readonly<{ kind: PanelKind }>[]): void {
  for (const kind of new Set(panels.slice(0, panelsOnFirstScreen).map((panel) => panel.kind)))
    loadBody(kind).catch(() => {})
}

/** Null until the code has been loaded. */
export function useBody(kind: PanelKind, isWanted: boolean): Body | null {
  // The state only causes a new rendering when the code has arrived
  const [, setLoadedKind] = useState<PanelKind | null>(null)
  const body = loadedBodies.get(kind) ?? null
  useEffect(() => {
    if (isWanted && body === null)
      loadBody(kind).then(
        () => setLoadedKind(kind),
        () => {},
      )
  }, [isWanted, kind])
  return body
}

/**
 * Whether the panel maps an empty result to a text of its own, such as `DOWN`. False if a query has failed.
 * An uncoloured `N/A` does not count: it was Grafana's default, and says less than the reason why there is no data.
 */
export function mapsNoData({ kind, field }: PanelData, { problems }: PanelAnswer): boolean {
  if (!['stat', 'gauge', 'bars'].includes(kind) || problems.length > 0) return false

  return (field.mappings ?? []).some((mapping) => {
    const mapsNull = mapping.kind === 'special' && mapping.match.startsWith('null')
    const isGrafanaDefault = mapping.text === 'N/A' && mapping.color === ''
    return mapsNull && !isGrafanaDefault
  })
}

/** Kinds of panels without queries. */
export const hasNoQueries = (kind: PanelKind): boolean =>
  ['text', 'alerts', 'dashboards', 'availability', 'none', 'row'].includes(kind)

/** Whether all values are NaN, as for ratios of rates that are zero, so that there is nothing to draw. */
export const hasNoNumbers = ({ items }: PanelAnswer): boolean => {
  const numbers = items.filter(({ field }) => field.kind === 'number')
  return (
    numbers.length > 0 &&
    items.every(({ field }) => field.kind !== 'string') &&
    numbers.every(({ field }) => field.values.every((value) => value === null || Number.isNaN(value)))
  )
}

export const isEmpty = ({ frames }: PanelAnswer): boolean =>
  !frames.some(({ fields }) => fields.some(({ values }) => values.length > 0))

/** Explains why the first expression has no result in the time range `shown`, like the page /query. */
export function WhyEmpty({ answer, shown }: { answer: PanelAnswer; shown: Shown }) {
  const expr = answer.requests[0]?.expr ?? ''
  const explain = async (signal: AbortSignal) =>
    (await import('../../queries/why-empty.ts')).whyEmpty(expr, shown.endMs, answer.gaps, signal)
  // With the key null, nothing is loaded
  const reason = useLoad(expr || null, explain).answer
  return <Message title="No data">{reason}</Message>
}
