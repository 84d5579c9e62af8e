// Converts old kinds of Grafana panels to the kinds that replaced them: `graph`, `singlestat`, the old `table` and the
// old heat map.
//
// Both input and output are Grafana's JSON. An old panel has its settings at the top level. A new one has `options` for
// the panel, and `fieldConfig` for its series: `defaults` for all, and `overrides` for those that a matcher selects.
import { numberOf, recordOf, recordsOf, textOf, textsOf, type Json } from './json.ts'

/** Converts a panel of an old kind; returns other panels unchanged. */
export function migratedPanel(panel: Json): Json {
  const type = textOf(panel['type'])
  if (type === 'graph') return migrateGraph(panel)
  if (type === 'singlestat' || type === 'grafana-singlestat-panel') return migrateSingleStat(panel)
  if (isOldTable(panel)) return migrateTable(panel)

  const options = recordOf(panel['options'])
  if ('fieldOptions' in options && !('reduceOptions' in options)) return withFieldConfig(panel, options)
  if (isOldHeatMap(panel)) return migrateHeatMap(panel)
  if (type === 'grafana-piechart-panel') return migratePie(panel)
  if (type === 'grafana-polystat-panel') return migratePolystat(panel)
  if (type === 'alertlist' && Object.keys(options).length === 0) return migrateAlertList(panel)
  return panel
}

/** Old and new tables share the type `table`. An old one has `styles`, and neither new options nor overrides. */
function isOldTable(panel: Json): boolean {
  const isTable = panel['type'] === 'table' || panel['type'] === 'table-old'
  if (!isTable || !('styles' in panel)) return false
  if (!('fieldConfig' in panel)) return true

  // Grafana 7 added an empty `fieldConfig` to old tables
  const hasNewOptions = 'showHeader' in recordOf(panel['options'])
  const hasOverrides = recordsOf(recordOf(panel['fieldConfig'])['overrides']).length > 0
  return !hasNewOptions && !hasOverrides
}

/** Old and new heat maps share their type too: the old one has `dataFormat`, and the new one the option `calculate`. */
function isOldHeatMap(panel: Json): boolean {
  if (panel['type'] !== 'heatmap' || 'calculate' in recordOf(panel['options'])) return false
  return 'dataFormat' in panel || !('fieldConfig' in panel)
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
const reducerOf = (name: unknown, fallback: string): string => reducers[textOf(name)] ?? (textOf(name) || fallback)

/** Properties whose value is undefined are left out. */
const override = (matcherId: string, options: unknown, properties: Json): Json => ({
  matcher: { id: matcherId, options },
  properties: Object.entries(properties)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => ({ id: name, value })),
})

/** An override for the series with this name or, if it is written as `/…/`, for those that match it. */
const aliasOverride = (alias: string, properties: Json): Json =>
  override(/^\/.*\/[a-z]*$/.test(alias) ? 'byRegexp' : 'byName', alias, properties)

/**
 * Converts a polystat panel, which draws a polygon for each series, coloured by its value, to a stat panel with the
 * same colours.
 */
function migratePolystat(panel: Json): Json {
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
  const { thresholds, title, ...otherDefaults }: Json = {
    thresholds: topLevel['thresholds'],
    mappings: topLevel['mappings'],
    ...recordOf(defaults),
  }
  const steps = Array.isArray(thresholds) ? { mode: 'absolute', steps: thresholds } : thresholds
  return {
    fieldConfig: { defaults: { ...otherDefaults, displayName: title, thresholds: steps }, overrides },
    ...panel,
    options: { ...options, reduceOptions: { calcs, values, limit } },
  }
}

/** Converts an old graph's settings for individual series to overrides. */
function graphOverrides(panel: Json, rightAxis: Json): Json[] {
  const legend = recordOf(panel['legend'])
  const overrides: Json[] = []
  for (const [alias, color] of Object.entries(recordOf(panel['aliasColors']))) {
    if (typeof color === 'string')
      overrides.push(override('byName', alias, { color: { mode: 'fixed', fixedColor: color } }))
  }

  for (const series of recordsOf(panel['seriesOverrides']))
    overrides.push(aliasOverride(textOf(series['alias']), seriesProperties(series, rightAxis)))

  // Series that have only zeros or only nulls are left out of the legend and the tooltip, but are still drawn
  const hideFromLegend = { 'custom.hideFrom': { legend: true, tooltip: true, viz: false } }
  for (const [option, reducer] of Object.entries({ hideZero: 'allIsZero', hideEmpty: 'allIsNull' }))
    if (legend[option] === true) overrides.push(override('byValue', { reducer, op: 'gte', value: 0 }, hideFromLegend))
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

function migrateGraph(panel: Json): Json {
  const [leftAxis = {}, rightAxis = {}] = recordsOf(panel['yaxes'])
  const overrides = graphOverrides(panel, rightAxis)
  const xAxis = recordOf(panel['xaxis'])
  const xAxisMode = textOf(xAxis['mode'])
  const [xAxisReducer] = textsOf(xAxis['values'])
  const fieldConfig = recordOf(panel['fieldConfig'])
  const thresholds = recordsOf(panel['thresholds']).filter((threshold) => numberOf(threshold['value']) !== null)
  const custom = {
    ...lineOptions(panel),
    stacking: { mode: stackingMode(panel) },
    ...axisOptions(leftAxis),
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
    type: graphType(xAxisMode),
    fieldConfig: {
      defaults: {
        unit: panel['percentage'] === true ? 'percent' : (leftAxis['format'] ?? 'short'),
        decimals: panel['decimals'] ?? leftAxis['decimals'],
        min: leftAxis['min'],
        max: leftAxis['max'],
        custom,
        ...(panel['nullPointMode'] === 'null as zero' && { nullValueMode: 'null as zero' }),
        links: recordOf(panel['options'])['dataLinks'] ?? recordOf(fieldConfig['defaults'])['links'],
        ...(thresholds.length > 0 && { thresholds: { mode: 'absolute', steps: thresholdSteps(thresholds) } }),
      },
      overrides: [...overrides, ...recordsOf(fieldConfig['overrides'])],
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
      ...(xAxisMode === 'series' && { oldSeriesAxis: true }),
      reduceOptions: { calcs: [reducerOf(xAxisReducer, 'lastNotNull')] },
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
  const colorOf = ({ colorMode, fillColor, lineColor }: Json): string => {
    const color = colorMode === 'custom' ? textOf(fillColor ?? lineColor) : thresholdColors[textOf(colorMode)]
    return color || 'red'
  }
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

/** An old `fill` is the opacity in tenths, and a new `fillOpacity` in percent. */
const percentPerFill = 10
/** The `yaxis` of a series on the right axis. */
const rightAxisNumber = 2

function lineOptions(panel: Json): Json {
  const drawsNothing = panel['lines'] === false && panel['bars'] !== true && panel['points'] !== true
  return {
    drawStyle: drawStyleOf(panel) ?? 'line',
    lineWidth: drawsNothing ? 0 : (panel['linewidth'] ?? 1),
    fillOpacity: panel['bars'] === true ? 100 : (numberOf(panel['fill']) ?? 1) * percentPerFill,
    lineInterpolation: panel['steppedLine'] === true ? 'stepAfter' : 'linear',
    showPoints: panel['points'] === true ? 'always' : 'never',
  }
}

function axisOptions(axis: Json): Json {
  const isLogarithmic = (numberOf(axis['logBase']) ?? 1) > 1
  return {
    axisLabel: axis['label'],
    axisPlacement: axis['show'] === false ? 'hidden' : 'auto',
    scaleDistribution: isLogarithmic ? { type: 'log', log: axis['logBase'] } : { type: 'linear' },
  }
}

/**
 * Converts one of a graph's `seriesOverrides`. Undefined keeps the panel's default.
 * @param rightAxis the settings of the right axis, which a new panel stores with each series on that axis.
 */
function seriesProperties(series: Json, rightAxis: Json): Json {
  const ifGiven = <T>(name: string, value: T): T | undefined => (name in series ? value : undefined)
  const isRight = numberOf(series['yaxis']) === rightAxisNumber
  const hasNoLine = series['lines'] === false && series['bars'] !== true
  const hideFrom = { legend: series['legend'] === false, viz: series['hiddenSeries'] === true }

  return {
    'custom.fillOpacity': ifGiven('fill', (numberOf(series['fill']) ?? 0) * percentPerFill),
    'custom.lineWidth': hasNoLine ? 0 : ifGiven('linewidth', series['linewidth']),
    'custom.drawStyle': drawStyleOf(series),
    'custom.lineStyle': series['dashes'] === true ? { fill: 'dash' } : undefined,
    'custom.lineInterpolation': series['steppedLine'] === true ? 'stepAfter' : undefined,
    'custom.stacking': ifGiven('stack', { mode: series['stack'] === false ? 'none' : 'normal' }),
    'custom.transform': series['transform'],
    'custom.hideFrom': hideFrom.legend || hideFrom.viz ? hideFrom : undefined,
    'custom.axisPlacement': isRight ? 'right' : undefined,
    color: typeof series['color'] === 'string' ? { mode: 'fixed', fixedColor: series['color'] } : undefined,
    unit: isRight ? rightAxis['format'] : undefined,
    min: isRight ? rightAxis['min'] : undefined,
    max: isRight ? rightAxis['max'] : undefined,
    'custom.axisLabel': isRight ? rightAxis['label'] : undefined,
  }
}

/** Converts thresholds such as `"50,80"`, with one colour below, between and above them. */
function oldThresholds(text: unknown, colors: readonly string[]): Json | undefined {
  const valueTexts = Array.isArray(text) ? textsOf(text) : textOf(text).split(',')
  const values = valueTexts.map(numberOf).filter((value) => value !== null)
  if (colors.length === 0) return undefined
  return {
    mode: 'absolute',
    steps: colors.slice(0, values.length + 1).map((color, i) => ({ color, value: i === 0 ? null : values[i - 1] })),
  }
}

/** The values of `mappingType`, which says whether `valueMaps` or `rangeMaps` are in use. */
const mappingTypes = { values: 1, ranges: 2 }

/** Converts the texts that replace values, of a singlestat or of a table's column style. */
function oldMappings(owner: Json): readonly Json[] {
  const values = recordsOf(owner['valueMaps']).map((valueMap) =>
    valueMap['value'] === 'null'
      ? { type: 'special', options: { match: 'null', result: { text: valueMap['text'] } } }
      : { type: 'value', options: { [textOf(valueMap['value'])]: { text: valueMap['text'] } } },
  )
  const ranges = recordsOf(owner['rangeMaps'])
    .filter((rangeMap) => rangeMap['from'] !== 'null')
    .map((rangeMap) => ({
      type: 'range',
      options: { from: numberOf(rangeMap['from']), to: numberOf(rangeMap['to']), result: { text: rangeMap['text'] } },
    }))
  return numberOf(owner['mappingType']) === mappingTypes.ranges ? ranges : values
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

function migrateSingleStat(panel: Json): Json {
  const gauge = recordOf(panel['gauge'])
  const isGauge = gauge['show'] === true
  const hasTableQuery = recordsOf(panel['targets']).some(({ format }) => format === 'table')
  const column = hasTableQuery ? textOf(panel['tableColumn']) : ''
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

function migrateTable(panel: Json): Json {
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
  // The style for all columns is a default. It goes first, so that the others override it
  const isForAllColumns = ({ pattern }: Json): boolean => pattern === '/.*/'
  const oldStyles = recordsOf(panel['styles'])
  const styles = [...oldStyles.filter(isForAllColumns), ...oldStyles.filter((style) => !isForAllColumns(style))]

  return {
    ...panel,
    transformations: [
      ...recordsOf(panel['transformations']),
      ...(transformations[transform] ?? [{ id: 'merge', options: {} }]),
    ],
    fieldConfig: { defaults: {}, overrides: styles.map(columnOverride) },
    // `oldSort` is Promhive's own option, which panels.ts reads: the sort column by its number
    options: { showHeader: panel['showHeader'] !== false, oldSort: sort },
  }
}

/** Converts the style of an old table's columns to an override. */
function columnOverride(style: Json): Json {
  const type = textOf(style['type'])
  const thresholds = oldThresholds(style['thresholds'], textsOf(style['colors']))
  const colorMode = textOf(style['colorMode'])
  const pattern = textOf(style['pattern'])
  const isLink = style['link'] === true && textOf(style['linkUrl']) !== ''
  const numberUnit = type === 'number' ? style['unit'] : undefined
  const cellType = colorMode === 'value' ? 'color-text' : 'color-background'

  return aliasOverride(pattern, {
    displayName: textOf(style['alias']) === '' ? undefined : style['alias'],
    unit: type === 'date' ? 'dateTimeAsIso' : numberUnit,
    decimals: type === 'number' ? style['decimals'] : undefined,
    'custom.hidden': type === 'hidden',
    'custom.align': textOf(style['align']) === 'auto' ? undefined : style['align'],
    thresholds: colorMode === '' ? undefined : thresholds,
    'custom.cellOptions': colorMode === '' ? undefined : { type: cellType },
    mappings: type === 'string' ? oldMappings(style) : undefined,
    links: isLink
      ? [{ title: style['linkTooltip'], url: style['linkUrl'], targetBlank: style['linkTargetBlank'] }]
      : undefined,
  })
}

function migrateHeatMap(panel: Json): Json {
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

function migratePie(panel: Json): Json {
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
function migrateAlertList(panel: Json): Json {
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
