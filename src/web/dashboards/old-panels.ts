// Converts old kinds of Grafana panels to the kinds that replaced them: `graph`, `singlestat`, the old `table` and the
// old heat map.
//
// Both input and output are Grafana's JSON. An old panel has its settings at the top level. A new one has `options` for
// the panel, and `fieldConfig` for its series: `defaults` for all, and `overrides` for those that a matcher selects.
import { numberOf, recordOf, recordsOf, textOf, textsOf, type Json } from './json.ts'

/** Converts a panel of an old kind; returns other panels unchanged. */
export function migratedPanel(panel: Json): Json {
  const type = textOf(panel['type'])
  const hasFieldConfig = 'fieldConfig' in panel
  if (type === 'graph') return graph(panel)
  if (type === 'singlestat' || type === 'grafana-singlestat-panel') return singleStat(panel)

  const options = recordOf(panel['options'])
  // Old and new tables share the type `table`. An old one has `styles`, and neither new options nor overrides. It may
  // have an empty `fieldConfig`, which Grafana 7 added.
  const hasOnlyStyles =
    !hasFieldConfig ||
    (!('showHeader' in options) && recordsOf(recordOf(panel['fieldConfig'])['overrides']).length === 0)
  if ((type === 'table' || type === 'table-old') && 'styles' in panel && hasOnlyStyles) return table(panel)

  if ('fieldOptions' in options && !('reduceOptions' in options)) return withFieldConfig(panel, options)
  // Heat maps share their type too: the old one has `dataFormat`, and the new one the option `calculate`
  if (type === 'heatmap' && (!hasFieldConfig || 'dataFormat' in panel) && !('calculate' in recordOf(panel['options'])))
    return heatMap(panel)
  if (type === 'grafana-piechart-panel') return pie(panel)
  if (type === 'grafana-polystat-panel') return polygons(panel)
  if (type === 'alertlist' && Object.keys(options).length === 0) return alertList(panel)
  return panel
}

/** The old and new names of the functions that reduce a series to one value. */
const reducers: Readonly<Record<string, string>> = {
  current: 'lastNotNull',
  avg: 'mean',
  total: 'sum',
  min: 'min',
  max: 'max',
  first: 'firstNotNull',
  delta: 'delta',
  diff: 'diff',
  range: 'range',
  name: 'lastNotNull',
}
const reducerOf = (name: unknown, otherwise: string): string => reducers[textOf(name)] ?? (textOf(name) || otherwise)

const override = (id: string, options: unknown, properties: Json): Json => ({
  matcher: { id, options },
  properties: Object.entries(properties)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => ({ id: name, value })),
})

/** An override for the series with this name or, if it is written as `/…/`, for those that match it. */
const byAlias = (alias: string, properties: Json): Json =>
  override(/^\/.*\/[a-z]*$/.test(alias) ? 'byRegexp' : 'byName', alias, properties)

/**
 * Converts a polystat panel, which draws a polygon for each series, coloured by its value, to a stat panel with the
 * same colours.
 */
function polygons(panel: Json): Json {
  const options = recordOf(panel['options'])
  const config = recordOf(panel['fieldConfig'])
  const steps = recordsOf(options['globalThresholdsConfig']).map(({ color, value }) => ({ color, value }))
  const baseStep = { color: options['globalFillColor'], value: null }
  return {
    ...panel,
    type: 'stat',
    options: {
      reduceOptions: { calcs: [reducerOf(options['globalOperator'], 'lastNotNull')] },
      colorMode: 'background',
      graphMode: 'none',
    },
    fieldConfig: {
      ...config,
      defaults: {
        unit: options['globalUnitFormat'],
        decimals: options['globalDecimals'],
        thresholds: { mode: 'absolute', steps: [baseStep, ...steps] },
        ...recordOf(config['defaults']),
      },
    },
  }
}

/** An old legend names its sort column by the reducer, and a new one by the column's heading. */
const legendHeadings = new Map(
  Object.entries({ min: 'Min', max: 'Max', avg: 'Mean', current: 'Last *', total: 'Total' }),
)

/** Grafana 6 kept the reducer, unit and thresholds of stats and gauges in `fieldOptions`. */
function withFieldConfig(panel: Json, options: Json): Json {
  const { calcs, values, limit, defaults, overrides, ...topLevel } = recordOf(options['fieldOptions'])
  // The oldest files have thresholds and mappings beside `defaults`, and thresholds as a plain list of steps
  const { thresholds, title, ...rest }: Json = {
    thresholds: topLevel['thresholds'],
    mappings: topLevel['mappings'],
    ...recordOf(defaults),
  }
  const steps = Array.isArray(thresholds) ? { mode: 'absolute', steps: thresholds } : thresholds
  return {
    fieldConfig: { defaults: { ...rest, displayName: title, thresholds: steps }, overrides },
    ...panel,
    options: { ...options, reduceOptions: { calcs, values, limit } },
  }
}

/** Converts an old graph's settings for individual series to overrides. @param right the settings of the right axis. */
function graphOverrides(panel: Json, right: Json): Json[] {
  const legend = recordOf(panel['legend'])
  const overrides: Json[] = []
  for (const [alias, color] of Object.entries(recordOf(panel['aliasColors']))) {
    if (typeof color === 'string')
      overrides.push(override('byName', alias, { color: { mode: 'fixed', fixedColor: color } }))
  }

  for (const series of recordsOf(panel['seriesOverrides']))
    overrides.push(byAlias(textOf(series['alias']), seriesProperties(series, right)))

  // Series that have only zeros or only nulls are left out of the legend and the tooltip, but are still drawn
  for (const [option, reducer] of Object.entries({ hideZero: 'allIsZero', hideEmpty: 'allIsNull' }))
    if (legend[option] === true)
      overrides.push(
        override(
          'byValue',
          { reducer, op: 'gte', value: 0 },
          { 'custom.hideFrom': { legend: true, tooltip: true, viz: false } },
        ),
      )
  return overrides
}

/** The panel that replaces a graph whose x-axis has this mode. */
function graphType(mode: string): string {
  if (mode === 'series') return 'barchart'
  return mode === 'histogram' ? 'histogram' : 'timeseries'
}

function stackingMode({ stack, percentage }: Json): string {
  if (stack !== true) return 'none'
  return percentage === true ? 'percent' : 'normal'
}

function graph(panel: Json): Json {
  const [left = {}, right = {}] = recordsOf(panel['yaxes'])
  const overrides = graphOverrides(panel, right)
  const mode = textOf(recordOf(panel['xaxis'])['mode'])
  const thresholds = recordsOf(panel['thresholds']).filter((one) => numberOf(one['value']) !== null)
  const custom = {
    ...lineOptions(panel),
    stacking: { mode: stackingMode(panel) },
    ...axis(left),
    spanNulls: panel['nullPointMode'] === 'connected',
    ...(thresholds.length > 0 && { thresholdsStyle: { mode: thresholdsStyle(thresholds) } }),
  }

  const legend = recordOf(panel['legend'])
  const sortBy = legendHeadings.get(textOf(legend['sort']))
  const calcs = ['min', 'max', 'avg', 'current', 'total']
    .filter((name) => legend[name] === true)
    .map((name) => reducers[name])

  return {
    ...panel,
    type: graphType(mode),
    fieldConfig: {
      defaults: {
        unit: panel['percentage'] === true ? 'percent' : (left['format'] ?? 'short'),
        decimals: panel['decimals'] ?? left['decimals'],
        min: left['min'],
        max: left['max'],
        custom,
        ...(panel['nullPointMode'] === 'null as zero' && { nullValueMode: 'null as zero' }),
        links: recordOf(panel['options'])['dataLinks'] ?? recordOf(recordOf(panel['fieldConfig'])['defaults'])['links'],
        ...(thresholds.length > 0 && { thresholds: { mode: 'absolute', steps: thresholdSteps(thresholds) } }),
      },
      overrides: [...overrides, ...recordsOf(recordOf(panel['fieldConfig'])['overrides'])],
    },
    options: {
      legend: {
        showLegend: legend['show'] !== false,
        displayMode: legend['alignAsTable'] === true ? 'table' : 'list',
        placement: legend['rightSide'] === true ? 'right' : 'bottom',
        calcs: legend['values'] === true ? calcs : [],
        ...(sortBy !== undefined && { sortBy, sortDesc: legend['sortDesc'] === true }),
      },
      // Promhive's own option, which panels.ts reads: one bar for each series
      ...(mode === 'series' && { oldSeriesAxis: true }),
      reduceOptions: { calcs: [reducerOf(textsOf(recordOf(panel['xaxis'])['values'])[0], 'lastNotNull')] },
    },
  }
}

function thresholdsStyle(thresholds: readonly Json[]): string {
  if (!thresholds.some(({ fill }) => fill === true)) return 'line'
  return thresholds.some(({ line }) => line !== false) ? 'line+area' : 'area'
}

const thresholdColors: Readonly<Record<string, string>> = { ok: 'green', warning: 'orange' }

/** An old threshold colours the values above it (`gt`) or below it (`lt`); a step colours those up to the next step. */
function thresholdSteps(thresholds: readonly Json[]): readonly Json[] {
  const sorted = thresholds.toSorted((a, b) => numberOf(a['value'])! - numberOf(b['value'])!)
  const colorOf = ({ colorMode, fillColor, lineColor }: Json): string =>
    (colorMode === 'custom' ? textOf(fillColor ?? lineColor) : thresholdColors[textOf(colorMode)]) || 'red'
  const colorBetween = (below: Json | undefined, above: Json | undefined): string => {
    if (below !== undefined && below['op'] !== 'lt') return colorOf(below)
    return above?.['op'] === 'lt' ? colorOf(above) : 'transparent'
  }

  // The first step has no threshold below it, and so covers the lowest values
  return [undefined, ...sorted].map((below, i) => ({
    value: numberOf(below?.['value']),
    color: colorBetween(below, sorted[i]),
  }))
}

/** Undefined for lines, which are the default. */
function drawStyleOf({ bars, lines, points }: Json): string | undefined {
  if (bars === true) return 'bars'
  return lines === false && points === true ? 'points' : undefined
}

/** Options for drawing lines. `fill` is the opacity in tenths. */
const lineOptions = (from: Json): Json => ({
  drawStyle: drawStyleOf(from) ?? 'line',
  lineWidth: from['lines'] === false && from['bars'] !== true && from['points'] !== true ? 0 : (from['linewidth'] ?? 1),
  fillOpacity: from['bars'] === true ? 100 : (numberOf(from['fill']) ?? 1) * 10,
  lineInterpolation: from['steppedLine'] === true ? 'stepAfter' : 'linear',
  showPoints: from['points'] === true ? 'always' : 'never',
})

const axis = (from: Json): Json => ({
  axisLabel: from['label'],
  axisPlacement: from['show'] === false ? 'hidden' : 'auto',
  scaleDistribution: (numberOf(from['logBase']) ?? 1) > 1 ? { type: 'log', log: from['logBase'] } : { type: 'linear' },
})

/**
 * Converts one of a graph's `seriesOverrides`. Undefined keeps the panel's default.
 * @param right the settings of the right axis, which a new panel stores with each series on that axis.
 */
function seriesProperties(series: Json, right: Json): Json {
  const ifGiven = <T>(name: string, value: T): T | undefined => (name in series ? value : undefined)
  const isRight = numberOf(series['yaxis']) === 2
  return {
    'custom.fillOpacity': ifGiven('fill', (numberOf(series['fill']) ?? 0) * 10),
    'custom.lineWidth':
      series['lines'] === false && series['bars'] !== true ? 0 : ifGiven('linewidth', series['linewidth']),
    'custom.drawStyle': drawStyleOf(series),
    'custom.lineStyle': series['dashes'] === true ? { fill: 'dash' } : undefined,
    'custom.lineInterpolation': series['steppedLine'] === true ? 'stepAfter' : undefined,
    'custom.stacking': ifGiven('stack', { mode: series['stack'] === false ? 'none' : 'normal' }),
    'custom.transform': series['transform'],
    'custom.hideFrom':
      series['legend'] === false || series['hiddenSeries'] === true
        ? { legend: series['legend'] === false, viz: series['hiddenSeries'] === true }
        : undefined,
    'custom.axisPlacement': isRight ? 'right' : undefined,
    color: typeof series['color'] === 'string' ? { mode: 'fixed', fixedColor: series['color'] } : undefined,
    unit: isRight ? right['format'] : undefined,
    min: isRight ? right['min'] : undefined,
    max: isRight ? right['max'] : undefined,
    'custom.axisLabel': isRight ? right['label'] : undefined,
  }
}

/** Converts thresholds such as `"50,80"`, with one colour below, between and above them. */
function oldThresholds(text: unknown, colors: readonly string[]): Json | undefined {
  const values = (Array.isArray(text) ? textsOf(text) : textOf(text).split(','))
    .map(numberOf)
    .filter((value) => value !== null)
  if (colors.length === 0) return undefined
  return {
    mode: 'absolute',
    steps: colors.slice(0, values.length + 1).map((color, i) => ({ color, value: i === 0 ? null : values[i - 1] })),
  }
}

/** Converts the texts that replace values. `mappingType` 2 selects those for ranges, and 1 those for single values. */
function oldMappings(from: Json): readonly Json[] {
  const values = recordsOf(from['valueMaps']).map((one) =>
    one['value'] === 'null'
      ? { type: 'special', options: { match: 'null', result: { text: one['text'] } } }
      : { type: 'value', options: { [textOf(one['value'])]: { text: one['text'] } } },
  )
  const ranges = recordsOf(from['rangeMaps'])
    .filter((one) => one['from'] !== 'null')
    .map((one) => ({
      type: 'range',
      options: { from: numberOf(one['from']), to: numberOf(one['to']), result: { text: one['text'] } },
    }))
  return numberOf(from['mappingType']) === 2 ? ranges : values
}

/** Converts a singlestat's `prefix` or `postfix` to a unit that shows the same text. */
function affixUnit(panel: Json): string {
  const prefix = textOf(panel['prefix'])
  const postfix = textOf(panel['postfix']).trim()
  if (postfix !== '') return `suffix:${postfix}`
  return prefix === '' ? 'none' : `prefix:${prefix}`
}

function colorModeOf({ colorBackground, colorValue }: Json): string {
  if (colorBackground === true) return 'background'
  return colorValue === true ? 'value' : 'none'
}

function singleStat(panel: Json): Json {
  const gauge = recordOf(panel['gauge'])
  const isGauge = gauge['show'] === true
  const column = recordsOf(panel['targets']).some(({ format }) => format === 'table')
    ? textOf(panel['tableColumn'])
    : ''
  const colorMode = colorModeOf(panel)
  const isColored = colorMode !== 'none'

  return {
    ...panel,
    type: isGauge ? 'gauge' : 'stat',
    fieldConfig: {
      defaults: {
        unit: panel['format'] === 'none' ? affixUnit(panel) : panel['format'],
        decimals: panel['decimals'],
        noValue: panel['nullText'] ?? undefined,
        thresholds: isColored || isGauge ? oldThresholds(panel['thresholds'], textsOf(panel['colors'])) : undefined,
        mappings: oldMappings(panel),
        ...(isGauge && { min: gauge['minValue'] ?? 0, max: gauge['maxValue'] ?? 100 }),
      },
      overrides: [],
    },
    options: {
      reduceOptions: {
        calcs: [reducerOf(panel['valueName'], 'mean')],
        ...(column !== '' && { fields: `/^${column}$/` }),
      },
      colorMode,
      graphMode: recordOf(panel['sparkline'])['show'] === true ? 'area' : 'none',
      textMode: panel['valueName'] === 'name' ? 'name' : 'value',
    },
  }
}

function table(panel: Json): Json {
  const transform = textOf(panel['transform'])
  const transformations: Readonly<Record<string, readonly Json[]>> = {
    timeseries_to_columns: [{ id: 'joinByField', options: {} }],
    timeseries_to_rows: [{ id: 'seriesToRows', options: {} }],
    table: [{ id: 'merge', options: {} }],
    timeseries_aggregations: [
      {
        id: 'reduce',
        options: {
          reducers: recordsOf(panel['columns']).map(({ value }) => reducerOf(value, 'mean')),
          includeTimeField: false,
        },
      },
    ],
  }

  const sort = recordOf(panel['sort'])
  // The style for all columns is a default, so the others must override it
  const styles = recordsOf(panel['styles']).toSorted(
    (a, b) => Number(b['pattern'] === '/.*/') - Number(a['pattern'] === '/.*/'),
  )

  return {
    ...panel,
    transformations: [
      ...recordsOf(panel['transformations']),
      ...(transformations[transform] ?? [{ id: 'merge', options: {} }]),
    ],
    fieldConfig: { defaults: {}, overrides: styles.map(style) },
    // `oldSort` is Promhive's own option, which panels.ts reads: the sort column by its number
    options: { showHeader: panel['showHeader'] !== false, oldSort: sort },
  }
}

/** Converts the style of an old table's columns to an override. */
function style(from: Json): Json {
  const type = textOf(from['type'])
  const thresholds = oldThresholds(from['thresholds'], textsOf(from['colors']))
  const colorMode = textOf(from['colorMode'])
  const pattern = textOf(from['pattern'])
  const isLink = from['link'] === true && textOf(from['linkUrl']) !== ''
  const numberUnit = type === 'number' ? from['unit'] : undefined

  return byAlias(pattern, {
    displayName: textOf(from['alias']) === '' ? undefined : from['alias'],
    unit: type === 'date' ? 'dateTimeAsIso' : numberUnit,
    decimals: type === 'number' ? from['decimals'] : undefined,
    'custom.hidden': type === 'hidden',
    'custom.align': textOf(from['align']) === 'auto' ? undefined : from['align'],
    thresholds: colorMode === '' ? undefined : thresholds,
    'custom.cellOptions':
      colorMode === '' ? undefined : { type: colorMode === 'value' ? 'color-text' : 'color-background' },
    mappings: type === 'string' ? oldMappings(from) : undefined,
    links: isLink
      ? [{ title: from['linkTooltip'], url: from['linkUrl'], targetBlank: from['linkTargetBlank'] }]
      : undefined,
  })
}

function heatMap(panel: Json): Json {
  const yAxis = recordOf(panel['yAxis'])
  const color = recordOf(panel['color'])
  return {
    ...panel,
    fieldConfig: { defaults: {}, overrides: [] },
    options: {
      // With `tsbuckets`, the series already are buckets. Otherwise the panel sorts their values into buckets itself
      calculate: panel['dataFormat'] !== 'tsbuckets',
      yAxis: { unit: yAxis['format'] },
      color: {
        ...color,
        // `interpolateOranges` becomes `Oranges`
        scheme: textOf(color['colorScheme']).replace(/^interpolate|Default$/g, ''),
        fill: color['cardColor'],
      },
      legend: { show: recordOf(panel['legend'])['show'] === true },
    },
  }
}

function pie(panel: Json): Json {
  return {
    ...panel,
    type: 'piechart',
    fieldConfig: { defaults: { unit: panel['format'], decimals: panel['decimals'] }, overrides: [] },
    options: {
      pieType: panel['pieType'],
      reduceOptions: { calcs: [reducerOf(panel['valueName'], 'lastNotNull')] },
      legend: {
        showLegend: recordOf(panel['legend'])['show'] !== false,
        placement: panel['legendType'] === 'Right side' ? 'right' : 'bottom',
      },
    },
  }
}

/** Before Grafana 8, the options were at the top level of the panel. */
function alertList(panel: Json): Json {
  const chosenStates = Object.fromEntries(textsOf(panel['stateFilter']).map((state) => [state, true]))
  return {
    ...panel,
    options: {
      alertName: panel['nameFilter'],
      stateFilter: { alerting: false, pending: false, ...chosenStates },
      sortOrder: panel['sortOrder'],
      maxItems: panel['limit'],
      showOptions: panel['show'],
      dashboardAlerts: panel['onlyAlertsOnDashboard'],
      dashboardTitle: panel['dashboardFilter'],
      folderId: panel['folderId'],
      tags: panel['dashboardTags'],
    },
  }
}
