// Builds built-in dashboards in the format of Grafana's files, so that they are drawn like all others, and Grafana can
// open them.
import { availabilityOption } from '../../../../protocols/http/dashboards/dashboards.ts'
import { appendAll } from '../../../core/base/append-all.ts'
import type { Json } from '../json.ts'

/** The values from which a panel turns orange and red. Below them it is green. */
type Thresholds = Readonly<{ orange: number; red: number }>

type Panel = Readonly<{
  title: string
  description?: string
  /** In units of Grafana's grid, which is 24 columns wide. */
  width?: number
  height?: number
  kind?: 'timeseries' | 'stat' | 'gauge' | 'bargauge' | 'table'
  unit?: string
  decimals?: number
  /** Expressions by their legend, such as `{{instance}}`. */
  queries: Readonly<Record<string, string>>
  isStacked?: boolean
  /** A stat shows its legend even if there is only one series. */
  showsName?: boolean
  /** Pattern for the legends of series that are drawn below zero. */
  belowZeroPattern?: string
  /** Colours of series by their legend. */
  colors?: Readonly<Record<string, string>>
  min?: number
  max?: number
  thresholds?: Thresholds
  /** In place of `thresholds`: colours, and the values from which they apply. The first has the value null. */
  steps?: readonly Readonly<{ color: string; value: number | null }>[]
  /** Text for an empty result, which is good news in this panel. */
  noDataText?: string
  /** Texts that are shown instead of these values. */
  valueTexts?: Readonly<Record<string, string>>
  /** For a bar gauge: the value of `availabilityOption`. */
  availabilityOf?: string
}>
export type Row = Readonly<{ title: string; isCollapsed?: boolean; panels: readonly Panel[] }>

/** A hidden variable always has all its values. */
type Variable = Readonly<{ name: string; label: string; query: string; isMulti?: boolean; isHidden?: boolean }>
type Description = Readonly<{
  uid: string
  title: string
  description: string
  tags: readonly string[]
  variables: readonly Variable[]
  /** Adds the variable `filters`, whose matchers apply to all queries. */
  hasFilters?: boolean
  rows: readonly Row[]
}>

type Queries = Panel['queries']
type PanelSettings = Partial<Omit<Panel, 'title' | 'queries'>>

/** Lines that begin at zero. */
export const graph = (title: string, unit: string, queries: Queries): Panel => ({ title, unit, min: 0, queries })
/** Areas that are stacked on each other. */
export const stack = (title: string, unit: string, queries: Queries): Panel => ({
  ...graph(title, unit, queries),
  isStacked: true,
})
/**
 * A graph of two directions, such as received and sent.
 * @param belowZeroPattern matches the legends of the lines that are drawn below zero.
 */
export const mirroredGraph = (title: string, unit: string, belowZeroPattern: string, queries: Queries): Panel => ({
  title,
  unit,
  belowZeroPattern,
  queries,
})
/** The newest value as a number. */
export const stat = (title: string, queries: Queries, settings: PanelSettings = {}): Panel => ({
  title,
  kind: 'stat',
  width: 4,
  height: 4,
  queries,
  ...settings,
})
/** A gauge for the used share of a limited resource, from 0 to 1. */
export const gauge = (title: string, queries: Queries, thresholds: Thresholds, settings: PanelSettings = {}): Panel =>
  stat(title, queries, { kind: 'gauge', unit: 'percentunit', min: 0, max: 1, thresholds, ...settings })

const dataSource = { type: 'prometheus', uid: '${datasource}' }
const columns = 24
const defaultSize = { width: 12, height: 8 }

/** Returns Grafana's JSON for a description, and lays out its panels. */
export function dashboard({ uid, title, description, tags, variables, hasFilters = false, rows }: Description): Json {
  const panels: Json[] = []
  let id = 1
  let top = 0
  for (const row of rows) {
    const header = {
      id: id++,
      type: 'row',
      title: row.title,
      collapsed: row.isCollapsed === true,
      gridPos: { x: 0, y: top++, w: columns, h: 1 },
    }

    // Panels fill the grid from left to right, and wrap below the tallest one
    const rowPanels: Json[] = []
    let x = 0
    let bottom = top
    for (const panel of row.panels) {
      const w = panel.width ?? defaultSize.width
      const h = panel.height ?? defaultSize.height
      if (x + w > columns) {
        x = 0
        top = bottom
      }
      rowPanels.push({ id: id++, gridPos: { x, y: top, w, h }, ...panelOf(panel) })
      x += w
      bottom = Math.max(bottom, top + h)
    }
    top = bottom

    // In Grafana's format, a collapsed row contains its panels, while an open row is followed by them
    appendAll(
      panels,
      row.isCollapsed === true ? [{ ...header, panels: rowPanels }] : [{ ...header, panels: [] }, ...rowPanels],
    )
  }

  return {
    uid,
    title,
    description,
    tags: ['promhive', ...tags],
    schemaVersion: 39,
    editable: true,
    graphTooltip: 1, // shared crosshair
    refresh: '30s',
    time: { from: 'now-1h', to: 'now' },
    templating: {
      list: [
        { name: 'datasource', label: 'Data source', type: 'datasource', query: 'prometheus', current: {}, hide: 0 },
        ...variables.map(variableOf),
        ...(hasFilters
          ? [{ name: 'filters', label: 'Filters', type: 'adhoc', datasource: dataSource, filters: [] }]
          : []),
      ],
    },
    annotations: { list: [] },
    links: [],
    panels,
  }
}

const variableOf = ({ name, label, query, isMulti = false, isHidden = false }: Variable): Json => ({
  name,
  label,
  type: 'query',
  datasource: dataSource,
  query: { query, refId: 'options' },
  definition: query,
  refresh: 2, // when the time range changes
  sort: 7, // natural order, ascending
  multi: isMulti,
  includeAll: isMulti,
  ...(isMulti && { allValue: '.*', current: { text: 'All', value: ['$__all'] } }),
  ...(isHidden && { hide: 2, multi: true, includeAll: true, current: { text: 'All', value: ['$__all'] } }),
})

const override = (matcher: string, options: string, property: string, value: unknown): Json => ({
  matcher: { id: matcher, options },
  properties: [{ id: property, value }],
})

function thresholdSteps({ steps, thresholds }: Panel, isGraph: boolean): NonNullable<Panel['steps']> {
  if (steps !== undefined) return steps
  if (thresholds === undefined) return [{ color: isGraph ? 'green' : 'blue', value: null }]
  return [
    { color: 'green', value: null },
    { color: 'orange', value: thresholds.orange },
    { color: 'red', value: thresholds.red },
  ]
}

function overridesOf({ belowZeroPattern, colors = {} }: Panel): Json[] {
  const colorOverrides = Object.entries(colors).map(([name, fixedColor]) =>
    override('byName', name, 'color', { mode: 'fixed', fixedColor }),
  )
  if (belowZeroPattern === undefined) return colorOverrides
  return [override('byRegexp', belowZeroPattern, 'custom.transform', 'negative-Y'), ...colorOverrides]
}

function panelOf(panel: Panel): Json {
  const {
    title,
    description = '',
    kind = 'timeseries',
    unit = 'short',
    decimals,
    queries,
    isStacked = false,
    min,
    max,
    valueTexts = {},
    noDataText,
  } = panel

  const isGraph = kind === 'timeseries'
  const steps = thresholdSteps(panel, isGraph)
  const hasOneColor = steps.length === 1

  const custom = {
    fillOpacity: isStacked ? 35 : 10,
    lineWidth: 1,
    showPoints: 'never',
    spanNulls: false,
    stacking: { mode: isStacked ? 'normal' : 'none', group: 'A' },
  }
  return {
    type: kind,
    title,
    description,
    datasource: dataSource,
    // $__rate_interval grows with the time range divided by this number. A huge number keeps the interval short, so
    // that the panel shows the current rate.
    ...(!isGraph && { maxDataPoints: 1_000_000 }),
    targets: Object.entries(queries).map(([legend, expr], i) => ({
      refId: 'ABCDEFGHIJ'[i],
      datasource: dataSource,
      expr,
      legendFormat: legend,
      // A range query would show the last value of a series that has ended
      ...(!isGraph && { instant: true, range: false }),
      ...(kind === 'table' && { format: 'table' }),
    })),
    fieldConfig: {
      defaults: {
        unit,
        ...(decimals !== undefined && { decimals }),
        ...(noDataText !== undefined && { noValue: noDataText }),
        ...(min !== undefined && { min }),
        ...(max !== undefined && { max }),
        mappings: Object.entries(valueTexts).map(([value, text]) => ({
          type: 'value',
          options: { [value]: { text } },
        })),
        thresholds: { mode: 'absolute', steps },
        color: { mode: isGraph ? 'palette-classic' : 'thresholds' },
        ...(isGraph && { custom: { ...custom, axisSoftMin: 0 } }),
      },
      overrides: overridesOf(panel),
    },
    options: optionsOf(panel, hasOneColor),
    ...(kind === 'table' && {
      transformations: [
        { id: 'merge', options: {} },
        { id: 'organize', options: { excludeByName: { Time: true } } },
      ],
    }),
  }
}

function optionsOf({ kind = 'timeseries', showsName, availabilityOf }: Panel, hasOneColor: boolean): Json {
  if (kind === 'table') return { showHeader: true }
  if (kind === 'timeseries')
    return {
      legend: { displayMode: 'list', placement: 'bottom', showLegend: true, calcs: [] },
      tooltip: { mode: 'multi', sort: 'desc' },
    }

  return {
    reduceOptions: { calcs: ['lastNotNull'], fields: '', values: false },
    ...(kind === 'stat' && { graphMode: 'none', colorMode: hasOneColor ? 'none' : 'value' }),
    ...(showsName === true && { textMode: 'value_and_name' }),
    ...(kind === 'bargauge' && { orientation: 'horizontal' }),
    ...(availabilityOf !== undefined && { [availabilityOption]: availabilityOf }),
  }
}
