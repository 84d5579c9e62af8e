// Converts a panel from Grafana's classic JSON format to the `PanelData` that the web application draws. Each part that
// cannot be shown gets a remark: a phrase such as "data links", which the panel lists after "not shown:".
import {
  availabilityOption,
  heatSchemes,
  type FieldData,
  type HeatColors,
  type PanelData,
  type PanelKind,
  type PanelOptions,
} from '../../../protocols/http/dashboards/dashboards.ts'
import { alertListOf } from './alert-list.ts'
import { conditionOf } from './conditions.ts'
import { fieldOf, linkOf, overrideOf, unknownMatchers } from './fields.ts'
import { defined, numberOf, recordOf, recordsOf, textOf, textsOf, type Json } from './json.ts'
import { migratedPanel } from './old-panels.ts'
import { pathOf } from './panel-paths.ts'
import { queriesOf } from './queries.ts'
import { unappliedOptions, unappliedSettings } from './remarks/settings.ts'
import { checkedTransformation } from './remarks/transformations.ts'
import type { VariableRemarks } from './remarks/variables.ts'
import type { SourceClassifier } from './sources.ts'

/** By Grafana's panel type. */
const kinds: Readonly<Record<string, PanelKind>> = {
  row: 'row',
  timeseries: 'graph',
  trend: 'graph',
  stat: 'stat',
  gauge: 'gauge',
  bargauge: 'bars',
  table: 'table',
  'table-old': 'table',
  text: 'text',
  heatmap: 'heat',
  piechart: 'pie',
  'state-timeline': 'timeline',
  'status-history': 'timeline',
  barchart: 'columns',
  histogram: 'histogram',
  alertlist: 'alerts',
  dashlist: 'dashboards',
}
/** Kinds of panels without queries of their own. */
const withoutQueries: readonly PanelKind[] = ['row', 'text', 'alerts', 'dashboards', 'availability']

/** `none` is a panel that cannot be drawn. */
function kindOf(type: string, options: Json): PanelKind {
  if (type === 'bargauge' && availabilityOption in options) return 'availability'
  return Object.hasOwn(kinds, type) ? kinds[type]! : 'none'
}

/** What a panel needs to know of its dashboard. */
export type PanelContext = Readonly<{
  /** Classifies a reference to a data source. This server answers the queries of all Prometheus sources. */
  classifySource: SourceClassifier
  /** The dashboard's panels, because one may reuse the results of another. */
  panelsById: ReadonlyMap<number, Json>
  /** The version of Grafana's format in which the file was saved. */
  schemaVersion: number
  /** Prometheus data sources that probably mean different servers, although this server is queried for all of them. */
  distinctSources: ReadonlySet<string>
  /** Returns remarks on the unsupported uses of variables in a text. */
  variableRemarks: VariableRemarks
}>

/** The `schemaVersion` of Grafana 8.2. In older files, the transformation `labelsToFields` also merges its results. */
const separateMergeVersion = 31
const gridColumns = 24
const defaultSize = { width: 12, height: 8 }
const defaultMaxPerRow = 4

const optionalText = (value: unknown): string | undefined => textOf(value) || undefined

export const missingText = (remarks: readonly string[]): string =>
  remarks.length === 0 ? '' : `not shown: ${[...new Set(remarks)].join(' and ')}`

export function panelOf(
  original: Json,
  { classifySource, panelsById, schemaVersion, distinctSources, variableRemarks }: PanelContext,
): PanelData {
  const panel = migratedPanel(original)
  const type = textOf(panel['type'])
  const options = recordOf(panel['options'])
  const config = recordOf(panel['fieldConfig'])
  const kind = kindOf(type, options)

  const {
    queries,
    sources,
    others: otherSources,
    transformations: writtenTransformations,
  } = queriesOf(withoutQueries.includes(kind) ? {} : panel, classifySource, panelsById)

  const withImpliedMerge = (step: Json): Json[] =>
    step['id'] === 'labelsToFields' && schemaVersion < separateMergeVersion ? [step, { id: 'merge' }] : [step]
  // Split each enabled transformation into what can be applied, and remarks on the rest
  const checked = writtenTransformations
    .filter(({ disabled }) => disabled !== true)
    .flatMap(withImpliedMerge)
    .map(checkedTransformation)
  const transformations = checked.flatMap(({ applied }) => applied)

  const { condition, remarks: conditionRemarks } = conditionOf(panel)
  const field = fieldOf(recordOf(config['defaults']))
  const overrides = recordsOf(config['overrides']).flatMap((override) => overrideOf(override) ?? [])

  const settingsWithVariables = [
    panel['title'],
    panel['interval'],
    panel['timeFrom'],
    panel['timeShift'],
    transformations,
    queries.filter(({ isHidden }) => !isHidden),
  ]

  const isRepeatedPerSource = classifySource(`$${textOf(panel['repeat'])}`).kind === 'prometheus'
  // Nothing can be drawn if the type is unknown, or if all visible queries go to other data sources
  const isUnsupported = kind === 'none' || (otherSources.length > 0 && queries.every(({ isHidden }) => isHidden))
  const remarks = isUnsupported
    ? [undrawableRemark(type, kind, otherSources)]
    : [
        ...(otherSources.length > 0 ? [`what it asks ${otherSources.join(', ')}`] : []),
        ...sources
          .filter((name) => distinctSources.has(name))
          .map((name) => `the data source ${name} (these values are this server's)`),
        ...(isRepeatedPerSource ? ['a copy for each data source'] : []),
        ...checked.flatMap((transformation) => transformation.remarks),
        ...variableRemarks(JSON.stringify(settingsWithVariables)),
        ...(queries.length > 0 ? unappliedSettings(kind, panel) : []),
        ...unappliedOptions(kind, options),
        ...conditionRemarks,
        ...unknownMatchers(recordsOf(config['overrides'])).map((id) => `the override ${id}`),
        ...unsupportedOptions(kind, options, [field, ...overrides.map((override) => override.field)]),
      ]

  const place = recordOf(panel['gridPos'])
  return {
    id: numberOf(panel['id']) ?? 0,
    // Where the panel is in the file, for edits
    path: pathOf(original),
    kind: isUnsupported ? 'none' : kind,
    title: textOf(panel['title']),
    description: textOf(panel['description']),
    place: [
      numberOf(place['x']) ?? 0,
      numberOf(place['y']) ?? 0,
      numberOf(place['w']) ?? defaultSize.width,
      numberOf(place['h']) ?? defaultSize.height,
    ],
    repeat: textOf(panel['repeat']),
    isRepeatedDown: panel['repeatDirection'] === 'v',
    maxPerRow: maxPerRowOf(panel),
    isCollapsed: panel['collapsed'] === true,
    isTransparent: panel['transparent'] === true,
    // These three come from the nested rows and tabs of Grafana's new format (new-format.ts)
    ...(kind === 'row' && typeof panel['depth'] === 'number' && { depth: Math.max(0, panel['depth']) }),
    ...(condition !== null && { condition }),
    ...('sectionVariables' in panel && { sectionVariables: textsOf(panel['sectionVariables']) }),
    missing: missingText(remarks),
    queries,
    interval: textOf(panel['interval']),
    // 0 if the panel sets no limit
    maxPoints: numberOf(panel['maxDataPoints']) ?? 0,
    timeFrom: textOf(panel['timeFrom']),
    timeShift: textOf(panel['timeShift']),
    transformations,
    field,
    overrides,
    options: isUnsupported ? {} : optionsOf(kind, options, panel),
    links: recordsOf(panel['links'])
      .map(linkOf)
      .filter(({ url }) => url !== ''),
  }
}

/** How many repetitions of a panel fit into a row. Old files give their minimum width in columns instead. */
function maxPerRowOf(panel: Json): number {
  const minSpan = numberOf(panel['minSpan'])
  const fittingCount = minSpan === null ? defaultMaxPerRow : Math.max(1, Math.floor(gridColumns / minSpan))
  return numberOf(panel['maxPerRow']) ?? fittingCount
}

/** Kinds of panels that cannot show data links, because they draw no clickable element for each series. */
const withoutDataLinks: readonly PanelKind[] = ['heat', 'histogram', 'timeline']
const unsupportedCells: Readonly<Record<string, string>> = {
  sparkline: 'sparklines in cells',
  image: 'images in cells',
}

/**
 * Remarks on data links, colour schemes and kinds of table cells that cannot be drawn. remarks/settings.ts checks the
 * other field settings (`unappliedSettings`) and panel options (`unappliedOptions`).
 */
function unsupportedOptions(kind: PanelKind, options: Json, fields: readonly FieldData[]): readonly string[] {
  const color = recordOf(options['color'])
  const hasUnknownScheme =
    color['mode'] !== 'opacity' && textOf(color['scheme']) !== '' && heatColorsOf(color).scheme === undefined

  const remarks = new Set<string>()
  if (withoutDataLinks.includes(kind) && fields.some(({ links }) => links !== undefined)) remarks.add('data links')
  if (kind === 'heat' && hasUnknownScheme) remarks.add(`the colour scheme ${textOf(color['scheme'])}`)
  if (kind === 'table')
    for (const { cell = '' } of fields) if (Object.hasOwn(unsupportedCells, cell)) remarks.add(unsupportedCells[cell]!)
  return [...remarks]
}

function heatColorsOf(color: Json): HeatColors {
  const isOpacity = color['mode'] === 'opacity'
  return defined<HeatColors>({
    scheme: isOpacity ? undefined : heatSchemes.find((name) => name === color['scheme']),
    fill: isOpacity ? textOf(color['fill']) : undefined,
    isReversed: color['reverse'] === true ? true : undefined,
    min: numberOf(color['min']) ?? undefined,
    max: numberOf(color['max']) ?? undefined,
  })
}

/** The remark for a panel that cannot be drawn at all. @param otherSources its data sources other than Prometheus. */
function undrawableRemark(type: string, kind: PanelKind, otherSources: readonly string[]): string {
  if (type === 'logs') return `log lines from ${otherSources[0] ?? 'another data source'}`
  if (type === 'library-panel') return "a library panel, which lives in Grafana's database"
  if (otherSources.length > 0) return `it asks ${otherSources.join(', ')}, not this server`
  const typeName = kind === 'none' && type === '' ? 'without a name' : type
  return `panels of the kind ${typeName}`
}

/** Only the options that this kind of panel reads. */
function optionsOf(kind: PanelKind, options: Json, panel: Json): PanelOptions {
  const reduce = recordOf(options['reduceOptions'])
  const legend = recordOf(options['legend'])
  const calcs = textsOf(reduce['calcs'])

  return defined<PanelOptions>({
    ...(calcs.length > 0 && { calcs }),
    ...(reduce['values'] === true && { showsRows: true }),
    fields: optionalText(reduce['fields']),
    limit: numberOf(reduce['limit']) ?? undefined,
    showsChange: options['showPercentChange'] === true || undefined,
    orientation: optionalText(options['orientation']),
    colorMode: optionalText(options['colorMode']),
    graphMode: optionalText(options['graphMode']),
    textMode: optionalText(options['textMode']),
    ...('legend' in options && legendOptions(legend)),
    ...(kind === 'table' && tableOptions(options)),
    ...(kind === 'text' && {
      // old files have these options at the top level of the panel
      content: textOf(options['content']) || textOf(panel['content']),
      mode: textOf(options['mode']) || textOf(panel['mode'], 'markdown'),
    }),
    ...(kind === 'pie' && { isDonut: options['pieType'] === 'donut', sliceOrder: optionalText(options['sort']) }),
    ...(kind === 'bars' && { namePlacement: optionalText(options['namePlacement']) }),
    ...(kind === 'histogram' && { combinesSeries: options['combine'] === true || undefined }),
    ...(kind === 'heat' && {
      countsItself: options['calculate'] === true,
      yUnit: optionalText(recordOf(options['yAxis'])['unit']),
      cellUnit: optionalText(recordOf(options['cellValues'])['unit']),
      cellDecimals: numberOf(recordOf(options['cellValues'])['decimals']) ?? undefined,
      heatColors: heatColorsOf(recordOf(options['color'])),
    }),
    ...(kind === 'dashboards' && {
      search: optionalText(options['query'] ?? panel['query']),
      tags: textsOf(options['tags'] ?? panel['tags']),
      limit: numberOf(options['maxItems']) ?? undefined,
      keepsTime: options['keepTime'] === true,
      keepsVariables: options['includeVars'] === true,
    }),
    ...(kind === 'availability' && { checksVariable: textOf(options[availabilityOption]) }),
    ...(kind === 'alerts' && { alertList: alertListOf(options) }),
    ...(kind === 'columns' && {
      stacking: optionalText(options['stacking']),
      xField: optionalText(options['xField']),
      showValue: optionalText(options['showValue']),
      // `oldSeriesAxis` is set when an old graph with a bar for each series is converted
      hasBarPerSeries: options['oldSeriesAxis'] === true || undefined,
    }),
    ...(kind === 'timeline' && {
      showValue: optionalText(options['showValue']),
      mergesValues: panel['type'] === 'state-timeline' && options['mergeValues'] !== false,
    }),
  })
}

function legendOptions(legend: Json) {
  const mode = textOf(legend['displayMode'], 'list')
  const sortColumn = textOf(legend['sortBy'])
  return {
    legend: {
      isShown: legend['showLegend'] !== false && legend['show'] !== false && mode !== 'hidden',
      mode,
      placement: textOf(legend['placement'], 'bottom'),
      calcs: textsOf(legend['calcs']),
    },
    sortBy: sortColumn === '' ? undefined : { name: sortColumn, isDescending: legend['sortDesc'] === true },
  }
}

function tableOptions(options: Json) {
  const footer = recordOf(options['footer'])
  const [footerReducer = 'sum'] = textsOf(footer['reducer'])
  const countsRows = footerReducer === 'count' && footer['countRows'] === true
  const reducer = countsRows ? 'countAll' : footerReducer
  // Which of several tables in the result is shown
  const tableIndex = Math.floor(numberOf(options['frameIndex']) ?? 0)

  return {
    sortBy: tableOrder(options),
    footer: footer['show'] === true ? { reducer, fields: textsOf(footer['fields']) } : undefined,
    tableIndex: tableIndex > 0 ? tableIndex : undefined,
    hidesHeader: options['showHeader'] === false ? true : undefined,
  }
}

/** The column by which a table is sorted. An old table names the column by its number. */
function tableOrder(options: Json): PanelOptions['sortBy'] {
  const oldSort = recordOf(options['oldSort'])
  const column = numberOf(oldSort['col'])
  if (column !== null) return { name: `#${column}`, isDescending: oldSort['desc'] === true }

  const sort = recordsOf(options['sortBy'])[0]
  return sort && { name: textOf(sort['displayName']), isDescending: sort['desc'] === true }
}
