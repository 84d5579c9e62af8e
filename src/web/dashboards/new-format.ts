// Converts the format that Grafana writes since version 13, which stores panels, queries and positions separately, to
// the classic format.
//
// The new format has its panels in `elements`, and a tree of layouts (rows, tabs and grids) that refer to them by name.
// The classic one has a flat list of panels and rows, each with a position in one grid. Rows and tabs may have
// variables of their own, which become variables of the dashboard; `renames` maps their names to those that they have
// there.
import { appendAll } from '../../core/base/append-all.ts'
import { numberOf, recordOf, recordsOf, textOf, type Json } from './json.ts'
import { withPath } from './panel-paths.ts'
import { SectionVariables, withRenames, type Renames } from './section-variables.ts'

/** The sort orders of variables. The classic format stores the index. */
const sortOrders = [
  'disabled',
  'alphabeticalAsc',
  'alphabeticalDesc',
  'numericalAsc',
  'numericalDesc',
  'alphabeticalCaseInsensitiveAsc',
  'alphabeticalCaseInsensitiveDesc',
  'naturalAsc',
  'naturalDesc',
]
export const classicVariableTypes: Readonly<Record<string, string>> = {
  QueryVariable: 'query',
  CustomVariable: 'custom',
  IntervalVariable: 'interval',
  TextVariable: 'textbox',
  ConstantVariable: 'constant',
  DatasourceVariable: 'datasource',
  AdhocVariable: 'adhoc',
  SwitchVariable: 'switch',
  GroupByVariable: 'groupby',
}
/** The classic format has numbers for what a variable hides, and 0 for a visible variable. */
const hideCodes: Readonly<Record<string, number>> = { hideLabel: 1, hideVariable: 2 }

const columns = 24
/** The height of a grid line with its gap. */
const linePx = 38

/** What the conversion of a layout needs from its surroundings. `depth` counts the rows and tabs around it. */
type Context = Readonly<{ elements: Json; variables: SectionVariables; renames: Renames; depth: number }>

/** @param spec with `elements` and `layout`. */
export function classicForm(spec: Json): Json {
  const timeSettings = recordOf(spec['timeSettings'])
  const variables = new SectionVariables(spec)
  const context: Context = { elements: recordOf(spec['elements']), variables, renames: new Map(), depth: 0 }
  const top = 0
  const { panels } = flattenLayout(recordOf(spec['layout']), context, top)
  return {
    ...spec,
    time: { from: timeSettings['from'], to: timeSettings['to'] },
    refresh: timeSettings['autoRefresh'],
    timezone: timeSettings['timezone'],
    weekStart: timeSettings['weekStart'],
    fiscalYearStartMonth: timeSettings['fiscalYearStartMonth'],
    timepicker: { nowDelay: timeSettings['nowDelay'] },
    templating: { list: variables.all.map(classicVariable) },
    annotations: {
      list: recordsOf(spec['annotations']).map((annotation) => classicAnnotation(recordOf(annotation['spec']))),
    },
    panels,
  }
}

/** Converts a variable. Like most objects of the new format, it has its type in `kind` and its settings in `spec`. */
function classicVariable(variable: Json): Json {
  const { kind, spec: rawSpec } = variable
  const spec = recordOf(rawSpec)
  return {
    ...spec,
    // `SectionVariables` sets this flag on the variables of a row or tab
    isOfSection: variable['isOfSection'],
    type: classicVariableTypes[textOf(kind)] ?? '',
    query: variableQuery(kind, spec),
    datasource: variableDataSource(variable),
    sort: Math.max(0, sortOrders.indexOf(textOf(spec['sort']))),
    hide: hideCodes[textOf(spec['hide'])] ?? 0,
    ...(kind === 'SwitchVariable' && {
      current: { value: spec['current'] },
      options: [
        { text: 'On', value: spec['enabledValue'] ?? 'true' },
        { text: 'Off', value: spec['disabledValue'] ?? 'false' },
      ],
    }),
  }
}

function variableDataSource(variable: Json): unknown {
  const spec = recordOf(variable['spec'])
  if (variable['kind'] !== 'AdhocVariable') return classicDataSource(recordOf(spec['query']))
  // A filter variable has no query, and names its data source itself. Its `kind` is not the type of that source
  return spec['datasource'] ?? classicDataSource({ ...variable, kind: '' })
}

function variableQuery(kind: unknown, spec: Json): unknown {
  // The classic format stores the type of a data source variable as its query
  if (kind === 'DatasourceVariable') return spec['pluginId']
  const query = recordOf(spec['query'])
  return 'spec' in query ? queryText(recordOf(query['spec'])) : spec['query']
}

const queryText = (spec: Json): unknown => ('query' in spec ? spec['query'] : spec['__legacyStringValue'])

/**
 * The data source of a query. Its type is in `group`, or in `kind` in the first versions of the format. In later
 * versions, `kind` is always `DataQuery`, which is not a type.
 */
function classicDataSource(query: Json): Json {
  const type = textOf(query['group']) || textOf(query['kind'])
  const datasource = recordOf(query['datasource'])
  return { type: type === 'DataQuery' ? '' : type, uid: datasource['name'] ?? datasource['uid'] }
}

function classicAnnotation(spec: Json): Json {
  const query = recordOf(spec['query'])
  return {
    ...spec,
    ...recordOf(spec['legacyOptions']),
    datasource: classicDataSource(query),
    target: recordOf(query['spec']),
  }
}

/** How a row, tab or item of a layout is repeated, and when it is shown. */
function repeatAndCondition(owner: Json, renames: Renames): Json {
  const renamed = (name: unknown): unknown => renames.get(textOf(name)) ?? name
  const { value, direction, maxPerRow } = recordOf(owner['repeat'])
  const condition = recordOf(recordOf(owner['conditionalRendering'])['spec'])
  const items = recordsOf(condition['items']).map(({ kind, spec }) => ({
    kind,
    spec: { ...recordOf(spec), variable: renamed(recordOf(spec)['variable']) },
  }))
  return {
    repeat: renamed(value),
    repeatDirection: direction,
    maxPerRow,
    ...(items.length > 0 && { condition: { ...condition, items } }),
  }
}

/** Converts the panel that an item of a layout names. The result carries the panel's path in the file, for edits. */
function placedPanel(item: Json, { elements, renames }: Context, gridPos: Json): Json {
  const name = textOf(recordOf(item['element'])['name'])
  const element = withRenames(recordOf(elements[name]), renames)
  return withPath(
    {
      ...classicPanel(element),
      gridPos,
      ...(renames.size > 0 && { sectionVariables: [...renames.values()] }),
      ...repeatAndCondition(item, renames),
    },
    `elements/${name}`,
  )
}

function classicPanel(element: Json): Json {
  const spec = recordOf(element['spec'])
  const data = recordOf(recordOf(spec['data'])['spec'])
  const viz = recordOf(spec['vizConfig'])
  const options = recordOf(data['queryOptions'])
  const queries = recordsOf(data['queries']).map((panelQuery) => recordOf(panelQuery['spec']))
  return {
    id: spec['id'],
    title: spec['title'],
    description: spec['description'],
    links: spec['links'],
    transparent: spec['transparent'],
    type: element['kind'] === 'LibraryPanel' ? 'library-panel' : textOf(viz['group']) || viz['kind'],
    ...recordOf(viz['spec']),
    libraryPanel: spec['libraryPanel'],
    ...options,
    transformations: recordsOf(data['transformations']).map((step) => ({
      id: textOf(step['group']) || step['kind'],
      ...recordOf(step['spec']),
    })),
    targets: queries.map((panelQuery) => {
      const query = recordOf(panelQuery['query'])
      // The version v2alpha1 has the data source beside the query
      return {
        ...recordOf(query['spec']),
        refId: panelQuery['refId'],
        hide: panelQuery['hidden'],
        datasource: classicDataSource({ datasource: panelQuery['datasource'], ...query }),
      }
    }),
  }
}

/** `height` is the number of grid lines that the panels take. */
type Flattened = Readonly<{ panels: readonly Json[]; height: number }>

/** Flattens a layout to classic panels and rows. @param top the grid line at which the layout begins. */
function flattenLayout(layout: Json, context: Context, top: number): Flattened {
  const spec = recordOf(layout['spec'])
  if (layout['kind'] === 'RowsLayout') return flattenRows(recordsOf(spec['rows']), context, top)
  // tabs are shown one below the other
  if (layout['kind'] === 'TabsLayout') return flattenRows(recordsOf(spec['tabs']), context, top)
  const items = recordsOf(spec['items'])
  if (layout['kind'] === 'AutoGridLayout') return flattenAutoGrid(items, spec, context, top)
  if ((layout['kind'] ?? 'GridLayout') === 'GridLayout') return flattenGrid(items, context, top)

  // An unknown layout becomes a panel of an unknown type, which the page reports by name
  const height = 3
  return { panels: [{ type: layout['kind'], gridPos: { x: 0, y: top, w: columns, h: height } }], height }
}

/** Converts each row or tab to a classic row, followed by the panels of its own layout. */
function flattenRows(rows: readonly Json[], context: Context, top: number): Flattened {
  let y = top
  const panels: Json[] = []
  for (const { spec: rawSpec } of rows) {
    const spec = recordOf(rawSpec)
    const { depth } = context
    const renames = context.variables.add(spec, context.renames)

    // A row without a header becomes a transparent row without a title
    const header =
      spec['hideHeader'] === true
        ? { transparent: true }
        : { title: spec['title'], collapsed: spec['collapse'] === true }
    panels.push({
      type: 'row',
      depth,
      ...withRenames(header, renames),
      ...repeatAndCondition(spec, renames),
      gridPos: { x: 0, y: y++, w: columns, h: 1 },
    })

    const content = flattenLayout(recordOf(spec['layout']), { ...context, renames, depth: depth + 1 }, y)
    appendAll(panels, content.panels)
    y += content.height
  }
  return { panels, height: y - top }
}

/** Converts the items of a grid, which have their own positions. */
function flattenGrid(items: readonly Json[], context: Context, top: number): Flattened {
  let height = 0
  const panels = items.flatMap(({ kind, spec: rawSpec }): readonly Json[] => {
    const spec = recordOf(rawSpec)
    const y = numberOf(spec['y']) ?? 0
    if (kind === 'GridLayoutRow') {
      const content = flattenGrid(recordsOf(spec['elements']), context, top + y + 1)
      height = Math.max(height, y + 1 + content.height)
      const gridPos = { x: 0, y: top + y, w: columns, h: 1 }
      return [
        {
          type: 'row',
          title: spec['title'],
          collapsed: spec['collapsed'],
          repeat: recordOf(spec['repeat'])['value'],
          gridPos,
        },
        ...content.panels,
      ]
    }

    const gridPos = { x: spec['x'], y: top + y, w: spec['width'], h: spec['height'] }
    height = Math.max(height, y + (numberOf(spec['height']) ?? 0))
    return [placedPanel(spec, context, gridPos)]
  })
  return { panels, height }
}

/** The height of the panels of an automatic layout, in grid lines. */
function autoGridHeight({ rowHeightMode, rowHeight }: Json): number {
  const customPx = numberOf(rowHeight) ?? 320
  const linesByMode: Readonly<Record<string, number>> = { short: 5, tall: 14, custom: Math.ceil(customPx / linePx) }
  const standardLines = 9
  return linesByMode[textOf(rowHeightMode)] ?? standardLines
}

/** Places panels of equal size, as many side by side as the layout allows. */
function flattenAutoGrid(items: readonly Json[], spec: Json, context: Context, top: number): Flattened {
  const perRowMax = numberOf(spec['maxColumnCount']) ?? 3
  const perRow = Math.max(1, Math.min(items.length, perRowMax, columns))
  const width = Math.floor(columns / perRow)
  const height = autoGridHeight(spec)

  const panels = items.map(({ spec: item }, i) => {
    const gridPos = { x: (i % perRow) * width, y: top + Math.floor(i / perRow) * height, w: width, h: height }
    return placedPanel(recordOf(item), context, gridPos)
  })
  return { panels, height: Math.ceil(items.length / perRow) * height }
}
