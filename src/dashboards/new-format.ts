// Converts the format that Grafana writes since version 13, which stores panels, queries and positions separately, to the classic format.
import { appendAll } from '../base/append-all.ts'
import { numberOf, recordOf, recordsOf, textOf, type Json } from './json.ts'
import { withPath } from './panel-paths.ts'

const sorts = ['disabled', 'alphabeticalAsc', 'alphabeticalDesc', 'numericalAsc', 'numericalDesc', 'alphabeticalCaseInsensitiveAsc', 'alphabeticalCaseInsensitiveDesc', 'naturalAsc', 'naturalDesc'] // prettier-ignore
const variableTypes: Readonly<Record<string, string>> = {
  QueryVariable: 'query',
  CustomVariable: 'custom',
  IntervalVariable: 'interval',
  TextVariable: 'textbox',
  ConstantVariable: 'constant',
  DatasourceVariable: 'datasource',
  AdhocVariable: 'adhoc',
}
const columns = 24

/** @param spec with `elements` and `layout`. */
export function classicForm(spec: Json): Json {
  const times = recordOf(spec['timeSettings'])
  const elements = recordOf(spec['elements'])
  const { panels } = arranged(recordOf(spec['layout']), elements, 0)
  return {
    ...spec,
    time: { from: times['from'], to: times['to'] },
    refresh: times['autoRefresh'],
    templating: { list: recordsOf(spec['variables']).map(variable) },
    annotations: { list: recordsOf(spec['annotations']).map((one) => annotation(recordOf(one['spec']))) },
    panels,
  }
}

function variable(whole: Json): Json {
  const { kind, spec: given } = whole
  const spec = recordOf(given)
  const query = recordOf(spec['query'])
  return {
    ...spec,
    type: variableTypes[textOf(kind)] ?? '',
    // the classic format stores the type of a data source variable as its query
    query: kind === 'DatasourceVariable' ? spec['pluginId'] : 'spec' in query ? queryText(recordOf(query['spec'])) : spec['query'],
    // filter variables have no query, and name their data source themselves
    datasource: kind === 'AdhocVariable' ? (spec['datasource'] ?? sourceOf(whole)) : sourceOf(query),
    sort: Math.max(0, sorts.indexOf(textOf(spec['sort']))),
    hide: { hideLabel: 1, hideVariable: 2 }[textOf(spec['hide'])] ?? 0,
  }
}

const queryText = (spec: Json): unknown => ('query' in spec ? spec['query'] : spec['__legacyStringValue'])

/** The first versions of the format have the type of the data source in `kind`. */
function sourceOf(query: Json): Json {
  const type = textOf(query['group']) || textOf(query['kind'])
  const named = recordOf(query['datasource'])
  return { type: type === 'DataQuery' ? '' : type, uid: named['name'] ?? named['uid'] }
}

function annotation(spec: Json): Json {
  const query = recordOf(spec['query'])
  return { ...spec, ...recordOf(spec['legacyOptions']), datasource: sourceOf(query), target: recordOf(query['spec']) }
}

/** @param item of a layout, which names the panel among the elements. */
function panel(item: Json, elements: Json, gridPos: Json): Json {
  const name = textOf(recordOf(item['element'])['name'])
  return withPath(classicPanel(recordOf(elements[name]), gridPos, recordOf(item['repeat'])), `elements/${name}`)
}

function classicPanel(element: Json, gridPos: Json, repeat: Json): Json {
  const spec = recordOf(element['spec'])
  const data = recordOf(recordOf(spec['data'])['spec'])
  const viz = recordOf(spec['vizConfig'])
  const options = recordOf(data['queryOptions'])
  const queries = recordsOf(data['queries']).map((one) => recordOf(one['spec']))
  return {
    id: spec['id'],
    title: spec['title'],
    description: spec['description'],
    links: spec['links'],
    transparent: spec['transparent'],
    type: element['kind'] === 'LibraryPanel' ? 'library-panel' : textOf(viz['group']) || viz['kind'],
    ...recordOf(viz['spec']),
    gridPos,
    repeat: repeat['value'],
    repeatDirection: repeat['direction'],
    maxPerRow: repeat['maxPerRow'],
    ...options,
    transformations: recordsOf(data['transformations']).map((one) => ({
      id: textOf(one['group']) || one['kind'],
      ...recordOf(one['spec']),
    })),
    targets: queries.map((one) => {
      const query = recordOf(one['query'])
      return { ...recordOf(query['spec']), refId: one['refId'], hide: one['hidden'], datasource: sourceOf(query) }
    }),
  }
}

type Arranged = Readonly<{ panels: readonly Json[]; height: number }>

/** @param top line at which the layout begins. */
function arranged(layout: Json, elements: Json, top: number): Arranged {
  const spec = recordOf(layout['spec'])
  if (layout['kind'] === 'RowsLayout') return inRows(recordsOf(spec['rows']), elements, top)
  // tabs are shown one below the other
  if (layout['kind'] === 'TabsLayout') return inRows(recordsOf(spec['tabs']), elements, top)
  const items = recordsOf(spec['items'])
  return layout['kind'] === 'AutoGridLayout' ? evenly(items, spec, elements, top) : asPlaced(items, elements, top)
}

function inRows(rows: readonly Json[], elements: Json, top: number): Arranged {
  let y = top
  const panels: Json[] = []
  for (const { spec: given } of rows) {
    const spec = recordOf(given)
    const isCollapsed = spec['collapse'] === true
    if (spec['hideHeader'] !== true) {
      const row = { type: 'row', title: spec['title'], collapsed: isCollapsed, repeat: recordOf(spec['repeat'])['value'] }
      panels.push({ ...row, gridPos: { x: 0, y: y++, w: columns, h: 1 } })
    }
    const inside = arranged(recordOf(spec['layout']), elements, y)
    appendAll(panels, inside.panels)
    y += inside.height
  }
  return { panels, height: y - top }
}

function asPlaced(items: readonly Json[], elements: Json, top: number): Arranged {
  let height = 0
  const panels = items.flatMap(({ kind, spec: given }): readonly Json[] => {
    const spec = recordOf(given)
    const y = numberOf(spec['y']) ?? 0
    if (kind === 'GridLayoutRow') {
      const inside = asPlaced(recordsOf(spec['elements']), elements, top + y + 1)
      height = Math.max(height, y + 1 + inside.height)
      const gridPos = { x: 0, y: top + y, w: columns, h: 1 }
      return [
        { type: 'row', title: spec['title'], collapsed: spec['collapsed'], repeat: recordOf(spec['repeat'])['value'], gridPos },
        ...inside.panels,
      ]
    }
    const gridPos = { x: spec['x'], y: top + y, w: spec['width'], h: spec['height'] }
    height = Math.max(height, y + (numberOf(spec['height']) ?? 0))
    return [panel(spec, elements, gridPos)]
  })
  return { panels, height }
}

/** Places panels of equal size, as many side by side as the layout allows. */
function evenly(items: readonly Json[], spec: Json, elements: Json, top: number): Arranged {
  const perRow = Math.max(1, Math.min(items.length, numberOf(spec['maxColumnCount']) ?? 3, columns))
  const w = Math.floor(columns / perRow)
  const h = { short: 5, tall: 14 }[textOf(spec['rowHeightMode'])] ?? 9
  const panels = items.map(({ spec: item }, i) => {
    const gridPos = { x: (i % perRow) * w, y: top + Math.floor(i / perRow) * h, w, h }
    return panel(recordOf(item), elements, gridPos)
  })
  return { panels, height: Math.ceil(items.length / perRow) * h }
}
