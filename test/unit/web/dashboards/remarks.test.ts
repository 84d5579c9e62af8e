// A setting that changes values, rows or times is either applied or named.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { checkDashboards } from '../../../../src/cli/tool/check/dashboards.ts'
import { dashboardOf } from '../../../../src/web/dashboards/dashboard.ts'
import { documentsOf } from '../../../../src/web/dashboards/documents.ts'
import { edited } from '../../../../src/web/dashboards/editing/edits.ts'
import { arranged } from '../../../../src/web/ui/dashboard/arrange.ts'
import { requestsOf } from '../../../../src/web/ui/dashboard/queries.ts'
import { readable } from '../../../../src/web/ui/dashboard/variables/variables.ts'

const open = (file) =>
  dashboardOf(documentsOf(JSON.stringify(file), 'a.json')[0].dashboard, {
    uid: 'a',
    folder: '',
    isOwn: false,
    readOnly: '',
  })
const stat = (more = {}) => ({ type: 'stat', title: 'Up', targets: [{ expr: 'up' }], ...more })
const step = (id, options) => ({ transformations: [{ id, options }] })
const asking = (expr) => ({ targets: [{ expr }] })
const templating = {
  list: [
    { name: 'stream', type: 'query', datasource: { type: 'loki' }, query: 'streams' },
    { name: 'pod', type: 'query', query: 'label_values(up{s="$stream"}, pod)' },
    { name: 'by', type: 'groupby' },
    ...['left', 'right'].map((name) => ({
      name,
      type: 'datasource',
      query: 'prometheus',
      current: { text: 'prod', value: 'p1' },
    })),
  ],
}

it.each([
  ['the transformation calculateField with mode=fourier', step('calculateField', { mode: 'fourier' })],
  ['the transformation joinByField with mode=left', step('joinByField', { mode: 'left' })],
  ['the transformation reduce with reducers=mode', step('reduce', { reducers: ['max', 'mode'] })],
  [
    'the transformation filterByValue with filters.config.id=odd',
    step('filterByValue', { filters: [{ config: { id: 'odd' } }] }),
  ],
  ['the transformation constructor', step('constructor', {})],
  ['the option offset=3 of limit', step('limit', { offset: 3 }), 1],
  ['the option reduceOptions.calcs=mode', { options: { reduceOptions: { calcs: ['mode'] } } }],
  ['the option reduceOptions.calcs=last_time', { type: 'singlestat', valueName: 'last_time' }],
  ['the option timeShift=yesterday', { timeShift: 'yesterday' }],
  ['the option timeCompare=1d', { timeCompare: '1d' }],
  ['the option bucketSize=5', { type: 'histogram', options: { bucketSize: 5 } }],
  ['the option ofTomorrow=3', { options: { ofTomorrow: 3, bucketSize: 5, justifyMode: 'center' } }],
  ['the option timezone=Asia/Tokyo', { type: 'timeseries', options: { timezone: ['Asia/Tokyo'] } }],
  ['the option yAxis.max=5', { type: 'heatmap', options: { calculate: false, yAxis: { max: 5 } } }],
  ['the option folder', { type: 'alertlist', options: { folder: { uid: 'a' } } }],
  ['the option dashboardAlerts=true', { type: 'alertlist', onlyAlertsOnDashboard: true }],
  ['the option folderUID=a', { type: 'dashlist', options: { folderUID: 'a' } }],
  ['the option mappings.type=script', { fieldConfig: { defaults: { mappings: [{ type: 'script' }] } } }],
  ['the variable format date:WW', asking('vector(${__to:date:WW})')],
  ['the variable format base64', asking('up{a="${left:base64}"}')],
  ['the variable ${__user.login}', asking('up{user="${__user.login}"}')],
  ['the variable $by', asking('sum by ($by) (up)')],
  ['the values of $stream from Loki', asking('up{pod="$pod"}')],
  ['a copy for each data source', { repeat: 'left' }],
])('a panel names %s', (remark, more, applied = 0) => {
  const [{ missing, transformations }] = open({ templating, panels: [stat(more)] }).panels
  expect([missing, transformations.length]).toEqual([`not shown: ${remark}`, applied])
})

it.each([
  [['prod', 'staging'], true],
  [[{ type: 'prometheus', uid: 'a' }, { type: 'prometheus', uid: 'b' }], true],
  [['$left', '${right}'], true],
  [['$left', { uid: '${left}' }], false],
  [['Prometheus', { type: 'prometheus', uid: 'prometheus' }, null, '$left'], false],
  [['$left', { type: 'prometheus', uid: 'p1' }], false],
  [['staging', 'staging'], false],
])('the data sources %j are named: %s', (sources, isNamed) => {
  const { panels } = open({ templating, panels: sources.map((datasource) => stat({ datasource })) })
  expect(panels.map(({ missing }) => missing.includes('the data source'))).toEqual(sources.map(() => isNamed))
}) // prettier-ignore

const sourceRemark = (name) => `not shown: the data source ${name} (these values are this server's)`
const remarksIn = (file) => open(file).panels.map(({ missing }) => missing)

it.each(['$left', null, 'default'])('a fixed data source beside %s is named', (datasource) => {
  expect(remarksIn({ templating, panels: [stat({ datasource }), stat({ datasource: 'staging' })] })).toEqual([
    '',
    sourceRemark('staging'),
  ])
})

/** A dashboard of the new format with a panel for each query. */
function resourceOf(queries) {
  const panelOf = (spec) => ({
    kind: 'Panel',
    spec: { vizConfig: { kind: 'stat' }, data: { spec: { queries: [{ spec }] } } },
  })
  const items = queries.map((_, i) => ({ spec: { element: { name: `p${i}` } } }))
  return {
    elements: Object.fromEntries(queries.map((one, i) => [`p${i}`, panelOf(one)])),
    layout: { kind: 'AutoGridLayout', spec: { items } },
  }
}

it.each([
  ['names', (names) => ({ panels: names.map((datasource) => stat({ datasource })) })],
  [
    'queries',
    (names) => ({
      panels: names.map((uid) => stat({ targets: [{ expr: 'up', datasource: { type: 'prometheus', uid } }] })),
    }),
  ],
  [
    'v2alpha1',
    (names) =>
      resourceOf(names.map((uid) => ({ datasource: { uid }, query: { kind: 'prometheus', spec: { expr: 'up' } } }))),
  ],
  [
    'v2',
    (names) =>
      resourceOf(names.map((name) => ({ query: { group: 'prometheus', datasource: { name }, spec: { expr: 'up' } } }))),
  ],
])('data sources in %s are told apart, and a new panel gets that of the others', (_, fileOf) => {
  expect(remarksIn(fileOf(['prod', 'staging']))).toEqual(['prod', 'staging'].map(sourceRemark))
  const edits = [{ kind: 'add', title: 'New', type: 'stat', unit: '', exprs: ['up'] }]
  expect(remarksIn(JSON.parse(edited({ text: JSON.stringify(fileOf(['prod'])), edits, path: '' }).text))).toEqual([
    '',
    '',
  ])
})

it('a dashboard names an unknown time zone, and a grouping of all queries', () => {
  expect(open({ timezone: 'Mars/Base', templating, panels: [] }).missing).toBe(
    'not shown: the time zone Mars/Base and the grouping by $by',
  )
})

it('an export has its constants and library panels, which can be edited', () => {
  const file = {
    __inputs: [{ name: 'VAR_JOB', type: 'constant', value: 'node' }],
    __elements: { one: { uid: 'one', model: stat() } },
    templating: { list: [{ name: 'job', type: 'constant', query: '${VAR_JOB}' }] },
    panels: [{ libraryPanel: { uid: 'one' } }, { libraryPanel: { uid: 'two', name: 'Absent' } }],
  }
  const { text } = edited({
    text: JSON.stringify(file),
    path: '',
    edits: [{ kind: 'panel', path: 'panels/0', title: 'Changed' }],
  })
  const { variables, panels } = open(JSON.parse(text))
  expect(variables[0].query).toBe('node')
  expect(panels).toMatchObject([
    { kind: 'stat', title: 'Changed', missing: '' },
    { kind: 'none', title: 'Absent', missing: expect.stringContaining('library panel') },
  ])
})

const custom = (name, query) => ({ kind: 'CustomVariable', spec: { name, query } })
const grid = { kind: 'AutoGridLayout', spec: { items: [{ spec: { element: { name: 'one' } } }] } }
const sections =
  (kind, key) =>
  (...all) => ({ kind, spec: { [key]: all.map((spec) => ({ spec: { layout: grid, ...spec } })) } })
const tabs = sections('TabsLayout', 'tabs')
const rows = sections('RowsLayout', 'rows')
const when = (visibility, kind, spec) => ({
  conditionalRendering: { spec: { visibility, items: [{ kind: `ConditionalRendering${kind}`, spec }] } },
})
const repeat = (value) => ({ repeat: { value } })

it.each([
  ['variables of tabs', tabs({ variables: [custom('a', 'own')] }, { variables: [custom('b', 'z')] }, {}), ['own x + y', '1 + 2 z', '1 + 2 x + y']],
  ['nested repeats', tabs({ ...repeat('a'), layout: rows({ ...repeat('b'), hideHeader: true }) }), ['1 x', '1 y', '2 x', '2 y']],
  ['a condition of a copy', tabs({ ...repeat('a'), ...when('hide', 'Variable', { variable: 'a', operator: 'equals', value: '1' }), layout: rows({}) }), ['2 x + y']],
  ['a pattern', rows(when('show', 'Variable', { variable: 'b', operator: 'notMatches', value: '.+' })), []],
  ['a condition on the range', rows(when('show', 'TimeRangeSize', { value: '5m' }), when('show', 'TimeRangeSize', { value: '1d' })), ['1 + 2 x + y']],
  ['a switch', rows({ variables: [{ kind: 'SwitchVariable', spec: { name: 'a', current: '1', enabledValue: '1', disabledValue: '0' } }] }), ['On x + y']],
  ['an unknown layout', { kind: 'SpiralLayout' }, ['not shown: panels of the kind SpiralLayout']],
])('the new format has %s', (_, layout, titles) => {
  const elements = { one: { spec: { title: '$a $b', vizConfig: { group: 'text' } } } }
  const { variables, panels } = open({ variables: [custom('a', '1,2'), custom('b', 'x,y')], elements, layout })
  const held = (variable) => ({ variable, options: variable.options, chosen: variable.current[0] ? variable.current : variable.options.map(({ value }) => value) })
  const scope = { __range_ms: '3600000', ...Object.fromEntries(variables.map((one) => [one.name, held(one)])) }
  const placed = arranged(panels, scope).sections.flatMap((section) => section.panels)
  expect(placed.map((one) => one.panel.missing || readable(one.panel.title, { ...scope, ...one.scope }))).toEqual(titles)
}) // prettier-ignore

it('the filters of a tab apply only to its panels, and its base filters to none', () => {
  const [filters, baseFilters] = ['job', 'team'].map((key) => [{ key, operator: '=', value: 'a' }])
  const data = { spec: { queries: [{ spec: { query: { spec: { expr: 'up' } } } }] } }
  const layout = tabs({ variables: [{ kind: 'AdhocVariable', spec: { name: 'f', filters, baseFilters } }] }, {})
  const { variables, panels } = open({ elements: { one: { spec: { vizConfig: { group: 'stat' }, data } } }, layout })
  const scope = { f: { variable: variables[0], options: [], chosen: variables[0].current } }
  const requests = panels.flatMap((panel) => requestsOf(panel, { startMs: 0, endMs: 60_000 }, 100, 15_000, scope))
  expect(requests.map(({ expr }) => expr)).toEqual(['up{job="a"}', 'up'])
})

it('check dashboards prints the same remarks', () => {
  const directory = mkdtempSync(join(tmpdir(), 'dashboards-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const check = (path, lintFatal) => {
    const lines = []
    const print = (line) => lines.push(line.replaceAll(directory, '.'))
    return [
      checkDashboards([join(directory, path)], { lintFatal }, { print, printError: print, readFile: readFileSync }),
      ...lines.filter(Boolean),
    ]
  }
  expect(check('', false)).toEqual([1, '  FAILED: there is no JSON or YAML file in .'])
  writeFileSync(join(directory, 'a.json'), `\uFEFF${JSON.stringify({ title: 'A', panels: [stat()] })}`)
  writeFileSync(join(directory, 'b.json'), JSON.stringify({ title: 'B\nC', panels: [stat(), stat(step('spatial'))] }))
  expect(check('', true)).toEqual([
    3,
    'Checking ./a.json',
    '  SUCCESS: "A": 1 panels found',
    'Checking ./b.json',
    '  WARNING: "B C": 1 of 2 panels have remarks',
    '    panels/1 "Up": not shown: the transformation spatial',
  ])
  writeFileSync(join(directory, 'cut.json'), '{"panels": [')
  expect(
    [check('a.json', true), check('b.json', false), check('cut.json', false), check('gone.json', false)].map(
      ([code]) => code,
    ),
  ).toEqual([0, 0, 1, 1])
})

it('names the encoding of a file in UTF-16', () => {
  expect(() => documentsOf(Buffer.from('\uFEFF{"panels":[]}', 'utf16le').toString(), 'a.json')).toThrow(
    'a.json: it is in UTF-16',
  )
})
