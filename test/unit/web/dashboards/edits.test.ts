// Each kind of edit, in each format of dashboards.
import { describe, expect, it } from 'vitest'
import { dashboardIn, edited } from '../../../../src/web/dashboards/editing/edits.ts'
import { arranged } from '../../../../src/web/ui/dashboard/arrange.ts'
import { changedLines, edit, opened, panelsOf, spellings } from '../../../support/dashboards/edits.ts'

const panel = (title, x, y, more = {}) => ({
  type: 'timeseries',
  title,
  unknown: 'kept',
  gridPos: { x, y, w: 12, h: 8 },
  targets: [{ refId: 'A', expr: 'up' }],
  ...more,
})
const row = (title, y, more = {}) => ({ type: 'row', title, gridPos: { x: 0, y, w: 24, h: 1 }, ...more })
const classic = {
  uid: 'u',
  title: 'T',
  panels: [
    row('first', 0),
    panel('a', 0, 1),
    panel('b', 12, 1),
    row('second', 9, { collapsed: true, panels: [panel('c', 0, 10)] }),
  ],
}

const oldPanel = (title) => ({
  type: 'graph',
  title,
  unknown: 'kept',
  span: 6,
  yaxes: [{ format: 'short' }],
  targets: [{ refId: 'A', expr: 'up' }],
})
const oldRows = {
  uid: 'u',
  title: 'T',
  rows: [
    { title: 'first', showTitle: true, height: 300, panels: [oldPanel('a'), oldPanel('b')] },
    { title: 'second', collapse: true, height: 300, panels: [oldPanel('c')] },
  ],
}

const query = {
  kind: 'PanelQuery',
  spec: { refId: 'A', query: { kind: 'DataQuery', group: 'prometheus', spec: { expr: 'up' } } },
}
const element = (title, id) => ({
  kind: 'Panel',
  spec: {
    id,
    title,
    unknown: 'kept',
    data: { spec: { queries: [query] } },
    vizConfig: { group: 'timeseries', spec: {} },
  },
})
const item = (name, x) => ({ kind: 'GridLayoutItem', spec: { x, y: 0, width: 12, height: 8, element: { name } } })
const rowOf = (title, ...items) => ({ spec: { title, layout: { kind: 'GridLayout', spec: { items } } } })
const layout = {
  kind: 'RowsLayout',
  spec: { rows: [rowOf('first', item('a', 0), item('b', 12)), rowOf('second', item('c', 0))] },
}
const resource = {
  metadata: { name: 'u' },
  spec: { title: 'T', elements: { a: element('a', 1), b: element('b', 2), c: element('c', 3) }, layout },
}
const gridRow = (title, y, ...elements) => ({ kind: 'GridLayoutRow', spec: { title, y, elements } })
const withLayout = (kind, spec) => ({ ...resource, spec: { ...resource.spec, layout: { kind, spec } } })
const gridRows = withLayout('GridLayout', {
  items: [gridRow('first', 0, item('a', 0), item('b', 12)), gridRow('second', 9, item('c', 0))],
})

/** Each row with its panels and their places. */
const drawn = (text) =>
  arranged(opened(text).panels, {}).sections.map(({ panels }) =>
    panels.map(({ panel, place }) => `${panel.title} ${place.join()}`).join('; '),
  )

describe.each(
  Object.entries({
    classic,
    'a response of the API': { meta: {}, dashboard: classic },
    'old rows': oldRows,
    resource,
    'rows in a grid': gridRows,
  }),
)('%s', (_, json) => {
  const text = `${JSON.stringify(json, null, 2)}\n`
  const [a, b, c] = panelsOf(text).map(({ path }) => path)
  const first = (...edits) => panelsOf(edit(text, ...edits.map((one) => ({ path: a, ...one }))))[0]

  it.each(Object.entries(spellings))('changes one line for a title or an expression, %s', (_, spell) => {
    for (const one of [
      { kind: 'dashboard', title: 'new' },
      { kind: 'panel', path: c, title: 'new' },
      { kind: 'query', path: b, index: 0, expr: 'new' },
    ])
      expect(changedLines(spell(text), edit(spell(text), one))).toEqual([expect.stringContaining('"new"')])
  })

  it.each(Object.entries(spellings))('writes new parts like the rest of the file, %s', (_, spell) => {
    const add = { kind: 'add', title: 'd', type: 'stat', unit: '', exprs: ['up'] }
    expect(edit(spell(text), add)).toBe(spell(edit(text, add)))
  })

  it('sets kind, unit, thresholds and queries', () => {
    const thresholds = [
      { color: 'green', value: null },
      { color: 'red', value: 9 },
      { color: 'orange', value: -5 },
    ]
    expect(first({ kind: 'panel', unit: 'bytes' }).field.unit).toBe('bytes')
    expect(first({ kind: 'panel', thresholds }).field).toMatchObject({
      thresholdsStyle: 'dashed',
      thresholds: { steps: [thresholds[0], thresholds[2], thresholds[1]] },
    })
    expect(first({ kind: 'panel', type: 'table' })).toMatchObject({
      kind: 'table',
      queries: [{ format: 'table', isInstant: true, isRange: false }],
    })
    expect(first({ kind: 'panel', type: 'table' }, { kind: 'panel', type: 'stat' })).toMatchObject({
      kind: 'stat',
      queries: first().queries,
    })
    const { queries } = first(
      { kind: 'query', index: 1, expr: 'x', legend: '{{job}}' },
      { kind: 'removeQuery', index: 0 },
    )
    expect(queries).toMatchObject([{ ref: 'B', expr: 'x', legend: '{{job}}' }])
  })

  it('makes heat maps of buckets, whose bounds have the unit', () => {
    const heat = { kind: 'panel', type: 'heatmap' }
    const buckets = { kind: 'query', index: 0, expr: 'rate(took_seconds_bucket[1m])' }
    const expected = { kind: 'heat', options: { countsItself: false, yUnit: 's' }, queries: [{ format: 'heatmap' }] }
    expect(first(heat, buckets)).toMatchObject(expected)
    expect(first(buckets, { kind: 'panel', unit: 'reqps' }, heat)).toMatchObject(expected)
    expect(first(buckets, heat, { kind: 'panel', unit: 'ms' }).options.yUnit).toBe('ms')
    expect(first(buckets, heat, { kind: 'panel', unit: '' }, buckets).options.yUnit).toBeUndefined()
    expect(first(buckets, heat, { kind: 'panel', type: 'timeseries' }).field.unit).not.toBe('s')
  })

  it('replaces the thresholds that came with a kind, and keeps chosen ones', () => {
    const [timeline, stat] = ['state-timeline', 'stat'].map((type) => ({ kind: 'panel', type }))
    const colorsAfter = (...edits) => first(...edits).field.thresholds.steps.map(({ color }) => color)
    expect(colorsAfter(stat, timeline)).toEqual(['red', 'green'])
    expect(colorsAfter(timeline, stat)).toEqual(['text'])
    expect(colorsAfter(stat, { kind: 'panel', thresholds: [{ color: 'purple', value: null }] }, timeline)).toEqual([
      'purple',
    ])
  })

  it('patches a panel by its JSON', () => {
    const { json: own } = edited({ text, edits: [], path: b }).panel
    expect(changedLines(text, edit(text, { kind: 'json', path: b, json: own.replace('kept', 'other') }))).toEqual([
      expect.stringContaining('other'),
    ])
    for (const wrong of ['{', '[]', '1'])
      expect(() => edit(text, { kind: 'json', path: b, json: wrong })).toThrow("the panel's JSON")
  })

  it('moves, resizes, duplicates and deletes', () => {
    expect(drawn(text)).toEqual(['a 0,0,12,8; b 12,0,12,8', 'c 0,0,12,8'])
    const widened = edit(text, { kind: 'place', path: a, place: [0, 0, 24, 4] })
    expect(drawn(widened)).toEqual(['a 0,0,24,4; b 12,4,12,8', 'c 0,0,12,8'])
    expect(drawn(edit(widened, { kind: 'place', path: panelsOf(widened)[0].path, place: [0, 4, 24, 4] }))[0]).toBe(
      'b 12,0,12,8; a 0,8,24,4',
    )
    expect(drawn(edit(text, { kind: 'place', path: c, place: [6, 0, 6, 3] }))[1]).toBe('c 6,0,6,3')
    const copied = edit(text, { kind: 'duplicate', path: a })
    expect(drawn(copied)).toEqual(['a 0,0,12,8; b 12,0,12,8; a 0,8,12,8', 'c 0,0,12,8'])
    expect([copied.match(/kept/g).length, panelsOf(copied)[2].id > panelsOf(copied)[0].id]).toEqual([4, true])
    expect(drawn(edit(text, { kind: 'remove', path: b }))).toEqual(['a 0,0,12,8', 'c 0,0,12,8'])
  })

  it('sets and clears stacking, minimum and maximum', () => {
    const set = { kind: 'panel', stacking: 'percent', min: 0, max: 1.5 }
    expect(first(set).field).toMatchObject({ stacking: 'percent', min: 0, max: 1.5 })
    const { stacking, min, max } = first(set, { kind: 'panel', stacking: 'none', min: null }).field
    expect([stacking, min, max]).toEqual(['none', undefined, 1.5])
  })

  it('moves panels between rows, also a new one and into an empty row', () => {
    let now = edit(text, { kind: 'add', title: 'd', type: 'stat', unit: '', exprs: ['up'] })
    const move = (title, row, place) => {
      const pathOf = () => panelsOf(now).find((one) => one.title === title).path
      const result = edited({ text: now, path: '', edits: [{ kind: 'move', path: pathOf(), row, place }] })
      now = result.text
      expect(result.panel.path).toBe(pathOf())
      return drawn(now)
    }
    expect(move('d', 1, [12, 0, 12, 20])).toEqual(['a 0,0,12,8; d 12,0,12,20; b 12,20,12,8', 'c 0,0,12,8'])
    expect(move('c', 1, [0, 8, 6, 4])).toEqual(['a 0,0,12,8; d 12,0,12,20; c 0,8,6,4; b 12,20,12,8', ''])
    expect(move('d', 2, [3, 5, 6, 4])).toEqual(['a 0,0,12,8; b 12,0,12,8; c 0,8,6,4', 'd 3,0,6,4'])
    expect(move('a', 2, [0, 4, 6, 4])).toEqual(['c 0,0,6,4; b 12,0,12,8', 'd 3,0,6,4; a 0,4,6,4'])
    expect(now.match(/kept/g)).toHaveLength(3)
    expect(() => move('a', 3, [0, 0, 6, 4])).toThrow('it has no row 3')
  })

  it('adds, renames, collapses, moves and deletes rows', () => {
    const rows = (...edits) => {
      const { sections } = arranged(opened(edit(text, ...edits)).panels, {})
      return sections.map(
        ({ row, panels }) =>
          `${row?.title ?? ''}${row?.isCollapsed ? '+' : ''}: ${panels.map(({ panel }) => panel.title).join('')}`,
      )
    }
    const [open, close] = [false, true].map((isCollapsed) => (row) => ({ kind: 'row', row, isCollapsed }))
    const third = { kind: 'addRow', title: 'third' }
    const into = (row) => ({
      kind: 'add',
      title: 'd',
      type: 'stat',
      unit: '',
      exprs: [],
      into: { row, place: [0, 8, 12, 8] },
    })
    expect(changedLines(text, edit(text, { kind: 'row', row: 2, title: 'new' }))).toEqual([
      expect.stringContaining('"new"'),
    ])
    expect(rows(open(2), close(1))).toEqual(['first+: ab', 'second: c'])
    expect(rows(close(2), third, into(3), into(2), into(1))).toEqual(['first: abd', 'second+: cd', 'third: d'])
    expect(rows(close(2), third, { kind: 'moveRow', row: 3, to: 1 })).toEqual(['third: ', 'first: ab', 'second+: c'])
    expect(rows(close(2), { kind: 'moveRow', row: 1, to: 2 })).toEqual(['second+: c', 'first: ab'])
    expect(rows(open(2), { kind: 'removeRow', row: 1, keepsPanels: false })).toEqual(['second: c'])
    expect(rows(open(2), { kind: 'removeRow', row: 1, keepsPanels: true })).toEqual([': ab', 'second: c'])
    expect(rows(close(1), { kind: 'removeRow', row: 2, keepsPanels: true })).toEqual(['first+: abc'])
    expect(drawn(edit(text, { kind: 'removeRow', row: 2, keepsPanels: true }))).toEqual([
      'a 0,0,12,8; b 12,0,12,8; c 0,8,12,8',
    ])
    expect(edit(text, close(1), { kind: 'moveRow', row: 1, to: 2 }, open(1)).match(/kept/g)).toHaveLength(3)
    expect(edit(text, { kind: 'removeRow', row: 1, keepsPanels: false }).match(/kept/g)).toHaveLength(1)
    for (const row of [0, 3])
      for (const one of [
        { kind: 'row', title: 'x' },
        { kind: 'moveRow', to: 1 },
        { kind: 'removeRow', keepsPanels: false },
      ])
        expect(() => edit(text, { ...one, row })).toThrow(`it has no row ${row}`)
  })

  it('sets and removes a second axis and repeats', () => {
    const axis = { kind: 'rightAxis', name: 'A', isOn: true, unit: 's' }
    expect(first(axis, { ...axis, unit: 'ms' }).overrides).toMatchObject([
      { match: ['A'], field: { axis: 'right', unit: 'ms' } },
    ])
    expect(first(axis, { ...axis, isOn: false }).overrides).toEqual([])
    const repeat = { kind: 'repeat', variable: 'job', maxPerRow: 3 }
    expect(first(repeat, { kind: 'repeat', direction: 'v' })).toMatchObject({
      repeat: 'job',
      isRepeatedDown: true,
      maxPerRow: 3,
    })
    expect(first(repeat, { kind: 'repeat', variable: '' }).repeat).toBe('')
    const repeated = edit(text, { kind: 'row', row: 1, repeat: 'job' })
    expect(opened(repeated).panels[0].repeat).toBe('job')
    expect(edit(repeated, { kind: 'row', row: 1, repeat: '' })).toBe(text)
  })

  it('sets the folder, the time range, and variables without a query', () => {
    const variables = (query) =>
      ['custom', 'interval', 'text'].map((type) => ({ kind: 'variable', name: type, type, query, isMulti: false }))
    const time = { from: 'now-7d', to: 'now-1h' }
    const changed = edit(
      text,
      { kind: 'dashboard', folder: ' Shop ', time },
      ...variables('1m'),
      ...variables('5m, 1h'),
    )
    const options = [{ value: '5m' }, { value: '1h' }]
    expect(dashboardIn(changed).folderTitle).toBe('Shop')
    expect(opened(changed)).toMatchObject({
      ...time,
      variables: [
        { kind: 'custom', options },
        { kind: 'interval', options, current: ['5m'] },
        { kind: 'text', current: ['5m, 1h'] },
      ],
    })
  })

  it('sets what the viewer needs for styles, legends, colours, mappings, columns and texts', () => {
    const legend = { legendMode: 'table', legendPlacement: 'right', legendReducers: ['max'] }
    const mappings = [{ kind: 'range', match: '', from: 1, to: null, text: 'Up', color: 'green' }]
    expect(
      first(
        { kind: 'panel', style: 'bars', decimals: 2, mappings, ...legend },
        { kind: 'seriesColor', name: 'x', color: 'red' },
      ),
    ).toMatchObject({
      field: { drawStyle: 'bars', fillOpacity: 100, decimals: 2, mappings },
      options: { legend: { isShown: true, mode: 'table', placement: 'right', calcs: ['max'] } },
      overrides: [{ matcher: 'byName', match: ['x'], field: { colorMode: 'fixed', color: 'red' } }],
    })
    expect(first({ kind: 'panel', legendMode: 'hidden' }).options.legend.isShown).toBe(false)
    expect(first({ kind: 'panel', type: 'heatmap', legendMode: 'hidden' }).options.legend.isShown).toBe(false)
    expect(first({ kind: 'panel', type: 'stat', reducer: 'max', coloring: 'background' }).options).toMatchObject({
      calcs: ['max'],
      colorMode: 'background',
    })
    expect(first({ kind: 'panel', type: 'text', content: '# Hi' })).toMatchObject({
      kind: 'text',
      options: { content: '# Hi', mode: 'markdown' },
    })
    const columns = [
      { kind: 'column', name: 'Time', isHidden: true },
      { kind: 'column', name: 'Value', title: 'Up' },
    ]
    expect(
      first({ kind: 'panel', type: 'table' }, ...columns, { kind: 'panel', isMerged: true }).transformations,
    ).toMatchObject([
      { id: 'merge' },
      { id: 'organize', options: { excludeByName: { Time: true }, renameByName: { Value: 'Up' } } },
    ])
  })

  it('adds, changes and removes a variable', () => {
    const variable = { kind: 'variable', name: 'job', query: 'label_values(job)', isMulti: true }
    const added = edit(text, variable)
    expect(opened(added).variables).toMatchObject([
      { name: 'job', kind: 'query', query: 'label_values(job)', isMulti: true, hasAll: true },
    ])
    expect(changedLines(added, edit(added, { ...variable, query: 'label_values(up, job)' }))).toHaveLength(1)
    expect(opened(edit(added, { kind: 'removeVariable', name: 'job' })).variables).toEqual([])
  })

  it('saves the chosen values of variables', () => {
    const added = edit(
      text,
      { kind: 'variable', name: 'zone', type: 'custom', query: 'a,b,c', isMulti: true },
      { kind: 'variable', name: 'step', type: 'interval', query: '1m,5m', isMulti: false },
      { kind: 'variable', name: 'note', type: 'text', query: 'hello', isMulti: false },
    )
    const choose = (name, ...values) => ({
      kind: 'variableDefault',
      name,
      chosen: values.map((value) => ({ text: value, value })),
    })
    expect(
      opened(edit(added, choose('zone', 'b', 'c'), choose('step', '5m'), choose('note', ''))).variables,
    ).toMatchObject([{ current: ['b', 'c'] }, { current: ['5m'] }, { current: [''], query: '' }])
    expect(() => edit(added, choose('other', 'a'))).toThrow('it has no variable "other"')
  })

  it('hides the time and the metric name in a new table, and shows the time again in other kinds', () => {
    const asTable = edit(text, { kind: 'add', title: 'new', type: 'table', unit: '', exprs: ['up'] })
    const added = (file) => panelsOf(file).find(({ title }) => title === 'new')
    expect(added(asTable).transformations).toMatchObject([
      { id: 'organize', options: { excludeByName: { Time: true, __name__: true } } },
    ])
    const { path } = added(asTable)
    const toGraph = { kind: 'panel', path, type: 'timeseries' }
    expect(added(edit(asTable, toGraph)).transformations).toEqual([])
    const [renaming] = added(
      edit(asTable, { kind: 'column', path, name: 'Value', title: 'Up' }, toGraph),
    ).transformations
    expect([renaming.options.excludeByName, renaming.options.renameByName]).toEqual([
      { __name__: true },
      { Value: 'Up' },
    ])
  })

  it('changes the uid where the file has it', () => {
    expect(changedLines(text, edit(text, { kind: 'dashboard', uid: 'copy' }))).toHaveLength(1)
  })

  it.each(['', 'panels/99', 'panels/0', 'elements/constructor', '__proto__'])('has no panel at %j', (path) => {
    expect(() => edit(text, { kind: 'panel', path, title: 'x' })).toThrow('it has no panel')
  })
})

it('saves ad hoc filters as defaults', () => {
  const text = JSON.stringify({ panels: [], templating: { list: [{ name: 'f', type: 'adhoc' }] } })
  const values = ['job|=~|a__gfp__b', 'pod|=__gfp__|x|y']
  const saved = edit(text, { kind: 'variableDefault', name: 'f', chosen: values.map((value) => ({ text: '', value })) })
  expect(JSON.parse(saved).templating.list[0].filters).toEqual([
    { key: 'job', operator: '=~', value: 'a|b' },
    { key: 'pod', operator: '=|', value: 'x', values: ['x', 'y'] },
  ])
  expect(opened(saved).variables[0].current).toEqual(values)
})

it('moves a panel into an automatic layout and out of it', () => {
  const automatic = { spec: { title: 'second', layout: { kind: 'AutoGridLayout', spec: { items: [] } } } }
  const text = JSON.stringify(withLayout('TabsLayout', { tabs: [rowOf('first', item('a', 0)), automatic] }))
  const move = { kind: 'move', path: 'elements/a', place: [0, 0, 12, 8] }
  const moved = edit(text, { ...move, row: 2 })
  expect(drawn(moved)).toEqual(['', 'a 0,0,24,9'])
  expect(JSON.parse(edit(moved, { ...move, row: 1 }))).toEqual(JSON.parse(text))
})

it('gives a grid its first row, and takes it away again', () => {
  const text = JSON.stringify(withLayout('GridLayout', { items: [item('a', 0)] }))
  const added = edit(text, { kind: 'addRow', title: 'new' })
  expect(JSON.parse(added).spec.layout.spec.rows).toEqual([
    {
      kind: 'RowsLayoutRow',
      spec: { title: '', collapse: false, hideHeader: true, layout: JSON.parse(text).spec.layout },
    },
    {
      kind: 'RowsLayoutRow',
      spec: { title: 'new', collapse: false, layout: { kind: 'GridLayout', spec: { items: [] } } },
    },
  ])
  expect(drawn(edit(added, { kind: 'removeRow', row: 1, keepsPanels: true }))).toEqual(['a 0,0,12,8'])
})

it('stores the panels of a collapsed row inside it, where they take no room', () => {
  const collapsed = edit(JSON.stringify(classic), { kind: 'row', row: 1, isCollapsed: true })
  expect(JSON.parse(collapsed).panels).toEqual([
    row('first', 0, { collapsed: true, panels: classic.panels.slice(1, 3) }),
    row('second', 1, { collapsed: true, panels: [panel('c', 0, 10)] }),
  ])
  expect(JSON.parse(edit(collapsed, { kind: 'row', row: 1, isCollapsed: false })).panels).toEqual(
    classic.panels.with(0, row('first', 0, { collapsed: false, panels: [] })),
  )
})

it('refuses to collapse a tab', () => {
  const text = JSON.stringify(withLayout('TabsLayout', { tabs: [rowOf('first', item('a', 0))] }))
  expect(() => edit(text, { kind: 'row', row: 1, isCollapsed: true })).toThrow('this row is a tab in Grafana')
})

it.each([
  ['v2beta1', { kind: 'merge', spec: { id: 'merge', options: {} } }],
  ['v2', { kind: 'Transformation', group: 'merge', spec: { options: {} } }],
])('writes a transformation as %s has it', (version, expected) => {
  const text = JSON.stringify({ apiVersion: `dashboard.grafana.app/${version}`, ...resource })
  const { spec } = JSON.parse(edit(text, { kind: 'panel', path: 'elements/a', isMerged: true }))
  expect(spec.elements.a.spec.data.spec.transformations).toEqual([expected])
})

it('keeps the spelling of panels whose order changes', () => {
  const panels = [row('first', 0), panel('a', 0, 1, { max: 7 }), row('second', 9), panel('b', 0, 10)].map(
    (one, id) => ({ id, ...one }),
  )
  const text = JSON.stringify({ panels }).replace('"max":7', '"max":7.00')
  expect(edit(text, { kind: 'move', path: 'panels/1', row: 2, place: [12, 0, 12, 8] })).toContain('"max":7.00')
})

it('fills a new dashboard from left to right', () => {
  const text = edit(
    '',
    ...['a', 'b', 'c'].map((title) => ({ kind: 'add', title, type: 'timeseries', unit: '', exprs: ['up'] })),
  )
  expect(drawn(text)).toEqual(['a 0,0,12,8; b 12,0,12,8; c 0,8,12,8'])
  expect(JSON.parse(text).panels[2]).toMatchObject({ id: 3, datasource: { type: 'prometheus', uid: '${datasource}' } })
})

it('moves later rows down when a row grows', () => {
  const { text } = edited({
    text: JSON.stringify(classic),
    edits: [{ kind: 'place', path: 'panels/1', place: [0, 0, 12, 11] }],
    path: '',
  })
  expect(JSON.parse(text).panels[3].gridPos.y).toBe(12)
})

it.each([
  ['timeseries', 'palette-classic', 'stat', 'thresholds'],
  ['stat', 'thresholds', 'piechart', 'palette-classic'],
  ['stat', 'fixed', 'timeseries', 'fixed'],
])('a %s coloured by %s becomes a %s coloured by %s', (type, mode, wanted, expected) => {
  const text = JSON.stringify({
    title: 'T',
    panels: [panel('a', 0, 0, { type, fieldConfig: { defaults: { color: { mode } } } })],
  })
  expect(panelsOf(edit(text, { kind: 'panel', path: 'panels/0', type: wanted }))[0].field.colorMode).toBe(expected)
})
