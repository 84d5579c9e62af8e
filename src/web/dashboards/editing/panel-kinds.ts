// The settings that each kind of panel needs to show the right values, here and in Grafana.
//
// They are written into Grafana's JSON, in which a value of undefined removes its key. `defaultsOf` gives a panel's
// settings for all its series. A threshold with the value null covers all values below the next one.
import { recordOf, textOf, type Json } from '../json.ts'
import { defaultsOf, mutable, objectAt, type EditablePanel, type Mutable } from './format.ts'
import { setColumn, showTimeColumn } from './overrides.ts'

/** Tables need the newest value of each series as a row, and heat maps need buckets. All other kinds need series. */
export const queryFormats: ReadonlyMap<string, Json> = new Map([
  ['table', { format: 'table', instant: true, range: false }],
  ['heatmap', { format: 'heatmap', instant: undefined, range: undefined }],
])

/**
 * Thresholds with one neutral colour: green would suggest that every value is good. `text` is Grafana's name for the
 * colour of ordinary text.
 */
const neutralThresholds = (color: 'text' | 'blue'): Json => ({ mode: 'absolute', steps: [{ color, value: null }] })
const redBelowOne = {
  mode: 'absolute',
  steps: [
    { color: 'red', value: null },
    { color: 'green', value: 1 },
  ],
}
/**
 * Thresholds for the kinds of panels that are coloured by value. With Grafana's default, values from 80 on would be
 * red, and the states 0 and 1 would both be green.
 */
const defaultThresholds: ReadonlyMap<string, Json> = new Map<string, Json>([
  ['stat', neutralThresholds('text')],
  ['gauge', neutralThresholds('blue')],
  ['bargauge', neutralThresholds('blue')],
  ['state-timeline', redBelowOne],
])

export function changeType(panel: EditablePanel, type: string): void {
  const previousType = panel.type
  // Queries in the format of a table or heat map go back to plain series. So do those of panels with a time axis
  const needsSeries = queryFormats.has(previousType) || type === 'timeseries' || type === 'state-timeline'
  const seriesFormat = { format: undefined, instant: undefined, range: undefined }
  const queryFormat = queryFormats.get(type) ?? (needsSeries ? seriesFormat : {})
  for (const { spec } of panel.queries) Object.assign(spec, queryFormat)

  // The option must be set before the type. A heat map without it is read as one of Grafana 8, which would treat the
  // counts of buckets as observations
  if (type === 'heatmap') panel.options()['calculate'] = false
  panel.type = type

  if (type === 'table') hideRepeatedColumns(panel)
  else if (previousType === 'table') showTimeColumn(panel)

  if (type === 'heatmap') inferBucketUnit(panel)
  else if (type === 'text') panel.options()['mode'] ??= 'markdown'
  else changeColors(panel, previousType)
}

/** In a table of the newest values, all rows have the same time, and usually the same metric name. */
function hideRepeatedColumns(panel: EditablePanel): void {
  // Existing transformations decide the columns
  if (panel.transformations().length > 0) return
  setColumn(panel, { name: 'Time', isHidden: true })
  const selectsMetrics = panel.queries.some(({ spec }) => textOf(spec['expr']).includes('__name__'))
  if (!selectsMetrics) setColumn(panel, { name: '__name__', isHidden: true })
}

function changeColors(panel: EditablePanel, previousType: string): void {
  const defaults = defaultsOf(panel)
  const thresholds = defaultThresholds.get(panel.type)
  // Thresholds are only replaced if they are missing, or still the default of the previous type
  const isUnchanged = JSON.stringify(defaults['thresholds']) === JSON.stringify(defaultThresholds.get(previousType))
  if (defaults['thresholds'] === undefined || isUnchanged) defaults['thresholds'] = structuredClone(thresholds)

  // Switch the colour mode too. Otherwise a number would ignore its thresholds, or all lines would have one colour
  const color = mutable(defaults['color'])
  if (thresholds !== undefined && color['mode'] === 'palette-classic') color['mode'] = 'thresholds'
  if (['timeseries', 'piechart'].includes(panel.type) && color['mode'] === 'thresholds')
    color['mode'] = 'palette-classic'
}

const bucketUnits: Readonly<Record<string, string>> = { seconds: 's', milliseconds: 'ms', bytes: 'bytes' }

/** Grafana's unit for the suffix of the metric in the first query; '' if there is no such suffix. */
function bucketUnitOf({ queries }: EditablePanel): string {
  const expr = textOf(queries[0]?.spec['expr'])
  const [, suffix = ''] = /_(seconds|milliseconds|bytes)(_bucket)?\b/.exec(expr) ?? []
  return bucketUnits[suffix] ?? ''
}

/** Gives the axis of a heat map the unit in its histogram's name, unless it has a unit. */
function inferBucketUnit(panel: EditablePanel): void {
  const unit = bucketUnitOf(panel)
  if (unit === '') return
  const axisUnit = textOf(recordOf(panel.options()['yAxis'])['unit'])
  if (axisUnit === '') setUnit(panel, unit)
}

/**
 * Sets a query's expression. A heat map may be chosen before its expression is typed, so its unit is inferred here too.
 */
export function setExpression(panel: EditablePanel, query: Mutable, expr: string): void {
  const unitBefore = bucketUnitOf(panel)
  query['expr'] = expr
  if (panel.type === 'heatmap' && unitBefore === '') inferBucketUnit(panel)
}

/** A heat map's unit is that of the bounds of its buckets, not that of their counts. */
export function setUnit(panel: EditablePanel, unit: string): void {
  if (panel.type !== 'heatmap') return panel.setUnit(unit)
  objectAt(panel.options(), 'yAxis')['unit'] = unit || undefined
  // An axis without a unit falls back on the unit of the values, so that one must be removed too
  if (unit === '') panel.setUnit(unit)
}
