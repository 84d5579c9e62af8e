// The fields that the settings of a panel get in the file. The expected ones are those of Grafana's schema.
import { expect, it } from 'vitest'
import { changedLines, edit, panelsOf } from '../../../support/dashboards/edits.ts'

const path = 'panels/0'
const textOf = (panel) => JSON.stringify({ title: 'T', panels: [{ type: 'timeseries', ...panel }] }, null, 2)
const after = (panel, ...edits) =>
  JSON.parse(edit(textOf(panel), ...edits.map((one) => ({ kind: 'panel', path, ...one })))).panels[0]
const byName = (options, properties) => ({
  matcher: { id: 'byName', options },
  properties: Object.entries(properties).map(([id, value]) => ({ id, value })),
})
const fixed = (fixedColor) => ({ fixedColor, mode: 'fixed' })

it.each([
  [{ style: 'area' }, { custom: { drawStyle: 'line', fillOpacity: 25 } }],
  [{ style: 'points' }, { custom: { drawStyle: 'points' } }],
  [{ decimals: 0 }, { decimals: 0 }],
  [{ decimals: null }, {}],
  [{ colorScheme: 'thresholds' }, { color: { mode: 'thresholds' } }],
])('writes %j as %j', (change, defaults) => {
  expect(after({}, change).fieldConfig).toEqual({ defaults, overrides: [] })
})

it('writes a whole legend, and keeps its mode and its other options while it is hidden', () => {
  expect(after({}, { legendPlacement: 'right' }).options).toEqual({
    legend: { calcs: [], displayMode: 'list', placement: 'right', showLegend: true },
  })
  const legend = { calcs: ['p95'], displayMode: 'table', placement: 'right', showLegend: true, sortBy: 'Max' }
  expect(after({ options: { legend } }, { legendMode: 'hidden' }).options.legend).toEqual({
    ...legend,
    showLegend: false,
  })
})

it('gives a series a colour in an override, which wins over patterns', () => {
  const colored = (overrides, ...colors) =>
    after({ fieldConfig: { overrides } }, ...colors.map((color) => ({ kind: 'seriesColor', name: 'a', color })))
      .fieldConfig.overrides
  const own = byName('a', { unit: 's' })
  const pattern = { ...byName('', { color: fixed('blue') }), matcher: { id: 'byRegexp', options: '.*' } }
  expect(colored([], 'red', 'green')).toEqual([byName('a', { color: fixed('green') })])
  expect(colored([], 'red', '')).toEqual([])
  expect(colored([own], 'red')).toEqual([byName('a', { unit: 's', color: fixed('red') })])
  expect(colored([own], 'red', '')).toEqual([own])
  expect(colored([own, pattern], 'red')).toEqual([own, pattern, byName('a', { color: fixed('red') })])
})

it('keeps the overrides and the order of a renamed column, and shows a column that was hidden in any way', () => {
  const table = {
    type: 'table',
    options: { sortBy: [{ displayName: 'CPU' }] },
    fieldConfig: {
      overrides: [byName('CPU', { unit: 's', displayName: 'Cores' }), byName('job', { 'custom.hidden': true })],
    },
    transformations: [
      {
        id: 'organize',
        options: { includeByName: { Value: true }, indexByName: { Value: 0 }, renameByName: { Value: 'CPU' } },
      },
    ],
  }
  const changed = after(
    table,
    { kind: 'column', name: 'Value', title: 'Load' },
    { kind: 'column', name: 'job', isHidden: false },
  )
  expect([changed.options.sortBy, changed.fieldConfig.overrides]).toEqual([
    [{ displayName: 'Load' }],
    [byName('Load', { unit: 's' })],
  ])
  expect(changed.transformations.map(({ options }) => options)).toEqual([
    {
      excludeByName: { job: false },
      includeByName: { Value: true, job: true },
      indexByName: { Value: 0 },
      renameByName: { Value: 'Load' },
    },
  ])
})

const mappings = [
  { type: 'value', options: { 0: { text: 'Down', icon: 'x', index: 1 }, 1: { text: 'Up', index: 0 } } },
  { type: 'range', options: { from: 2, to: null, result: { color: 'red', index: 2 } }, unknown: 'kept' },
  { id: 0, op: '=', type: 1, value: 'null', text: 'N/A' },
]
const mapped = textOf({ fieldConfig: { defaults: { mappings }, overrides: [] } })
const listed = panelsOf(mapped)[0].field.mappings
const remapped = (wanted) => edit(mapped, { kind: 'panel', path, mappings: wanted })
const entriesOf = (text) => JSON.parse(text).panels[0].fieldConfig.defaults.mappings

it('changes one line for the text or the bound of a mapping', () => {
  expect(remapped(listed)).toBe(mapped)
  expect(changedLines(mapped, remapped(listed.with(0, { ...listed[0], text: 'Off' })))).toEqual([
    expect.stringContaining('"Off"'),
  ])
  expect(changedLines(mapped, remapped(listed.with(2, { ...listed[2], to: 7 })))).toEqual([
    expect.stringContaining('"to": 7'),
  ])
})

it('removes and adds mappings, also for a value that has one', () => {
  expect(entriesOf(remapped(listed.slice(1)))).toEqual(
    mappings.with(0, { type: 'value', options: { 1: mappings[0].options[1] } }),
  )
  const added = [
    { ...listed[0], kind: 'regex', match: 'a.*' },
    ...['__proto__', '__proto__'].map((match) => ({ ...listed[1], match })),
  ]
  expect(panelsOf(remapped([...listed, ...added]))[0].field.mappings).toEqual([...listed, ...added])
  expect(entriesOf(remapped([...listed, added[0]])).at(-1)).toEqual({
    type: 'regex',
    options: { pattern: 'a.*', result: { index: 4, text: 'Down' } },
  })
})

it('converts an old graph without changing how it is drawn, or losing a key', () => {
  const graph = {
    type: 'graph',
    fill: 2,
    aliasColors: { a: 'red' },
    yaxes: [{ format: 's', min: '0', max: null }],
    options: { alertThreshold: true },
  }
  const converted = after(graph, { decimals: 1 })
  expect(converted).toMatchObject({ ...graph, type: 'timeseries' })
  expect(converted.fieldConfig.defaults).toEqual({
    unit: 's',
    min: 0,
    decimals: 1,
    custom: expect.objectContaining({ fillOpacity: 20 }),
  })
  expect(Object.keys(converted.options)).toEqual(['alertThreshold', 'legend'])
  const [before, now] = [graph, converted].map((panel) => panelsOf(textOf(panel))[0])
  expect([now.field, now.overrides, now.options.legend]).toEqual([
    { ...before.field, decimals: 1 },
    before.overrides,
    before.options.legend,
  ])
})

it('writes the text of an old panel where that has it', () => {
  expect(after({ type: 'text', content: 'a', options: {} }, { content: 'b' })).toEqual({
    type: 'text',
    content: 'b',
    options: {},
  })
})
