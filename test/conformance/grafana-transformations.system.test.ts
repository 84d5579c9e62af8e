// Seeded comparison of transformations with @grafana/data. The lists of transformations, reducers and operators are the
// library's.
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { nameOf } from '../../src/web/ui/dashboard/frames.ts'
import { transformed } from '../../src/web/ui/dashboard/transformations/tables.ts'
import {
  comparable,
  drawnFrames,
  draws,
  grafana,
  grafanaFrame,
  panelIn,
  rounds,
} from '../support/dashboards/grafana.ts'

const transformers = [...new Set(Object.values(grafana.standardTransformers))]
const reducers = Object.values(grafana.ReducerID).filter((id) => !/^p\d/.test(id) || id === 'p90')

beforeAll(() => {
  grafana.standardTransformersRegistry.setInit(() => transformers.map((one) => ({ ...one, transformation: () => one })))
  vi.stubGlobal('window', {})
  // The library warns of each filter for a column that a frame lacks
  vi.spyOn(console, 'warn').mockImplementation(() => {})
})
afterAll(() => {
  vi.unstubAllGlobals()
  vi.restoreAllMocks()
})

const each = (names, value) => Object.fromEntries(names.map((name) => [name, value()]))
const any = (one, list) => one(...Object.values(list))

/**
 * Draws the options of each transformation. `names` are those of all columns, and `numbers` those of the numeric ones.
 */
const optionsOf = {
  noop: () => ({}),
  merge: () => ({}),
  ensureColumns: () => ({}),
  seriesToRows: () => ({}),
  concatenate: ({ one }) => ({ frameNameMode: one('drop', 'field', 'label') }),
  joinByField: ({ one }) => ({ byField: one('host', 'host', 'disk', 'Time'), mode: one('outer', 'outerTabular', 'inner') }),
  limit: ({ one }) => ({ limitField: one(1, '2', 10, -1) }),
  sortBy: ({ one, flag, names }) => ({ sort: [{ field: one(...names), desc: flag() }] }),
  filterByRefId: ({ one }) => ({ [one('include', 'exclude')]: one('A', 'A|C', '/^(?:B|C)$/', 'merge-A-B') }),
  filterFieldsByName: ({ one, some, flag, names }) => ({
    [one('include', 'exclude')]: { names: some(...names, 'Value'), pattern: one('', '/Val/', 'h.*'), variable: one('', '{host,Time}') },
    byVariable: flag(),
  }),
  order: ({ one, some, flag, names }) => ({
    indexByName: each(some(...names), () => one(0, 1, 2, 3)),
    orderByMode: one('manual', 'auto'),
    orderBy: some({ type: 'label', name: 'host', desc: flag() }, { type: 'name', desc: flag() }),
  }),
  rename: ({ some, names }) => ({ renameByName: Object.fromEntries(some(...names).map((name) => [name, `new ${name}`])) }),
  organize: (draw) => ({ ...optionsOf.order(draw), ...optionsOf.rename(draw), [draw.one('excludeByName', 'includeByName')]: each(draw.some(...draw.names), draw.flag) }),
  renameByRegex: ({ one }) => ({ regex: one('(.*)', 'Value (.*)', '/(a)/g'), renamePattern: '<$1>' }),
  labelsToFields: ({ one }) => ({ mode: one('columns', 'rows'), keepLabels: one(undefined, ['host']), valueLabel: one(undefined, 'host', 'disk') }),
  filterByValue: ({ one, some, names }) => ({
    type: one('include', 'exclude'),
    match: one('any', 'all'),
    filters: some(1, 2).map(() => {
      const id = any(one, grafana.ValueMatcherID)
      return { fieldName: one(...names), config: { id, options: { value: /regex|string/.test(id) ? one('A', '1', 'b') : one(1, '5', 'b'), from: -1, to: '11' } } }
    }),
  }),
  reduce: ({ one, flag, names, numbers }) => ({
    mode: one('seriesToRows', 'reduceFields'),
    reducers: [...new Set([1, 2].map(() => (names.length - numbers.length > 1 ? one('lastNotNull', 'firstNotNull', 'count', 'uniqueValues') : one(...reducers))))],
    labelsToFields: flag(),
    includeTimeField: flag(),
  }),
  groupBy: ({ one, some, numbers }) => ({
    fields: {
      ...each(some(...numbers), () => ({ operation: one('aggregate', null), aggregations: [one(...reducers)] })),
      ...each(some('host', 'disk', 'Time'), () => ({ operation: one('groupby', 'aggregate'), aggregations: some('count', 'last') })),
    },
  }),
  groupingToMatrix: ({ one, numbers }) => ({ rowField: 'host', columnField: one('disk', 'Time'), valueField: one(...numbers), emptyValue: any(one, grafana.SpecialValue) }),
  transpose: ({ one }) => ({ firstFieldName: one('', 'Name'), restFieldsName: one('', 'Of'), emptyValue: any(one, grafana.SpecialValue) }),
  convertFieldType: ({ one, names, numbers }) => ({
    conversions: [one({ targetField: one(...names), destinationType: one('number', 'boolean') }, { targetField: one(...numbers, 'Time'), destinationType: one('string', 'time'), dateFormat: one('YYYY-MM-DD HH:mm', undefined) })],
  }),
  formatTime: ({ one }) => ({ timeField: 'Time', outputFormat: one('HH:mm', 'MMM Do, YYYY') }),
  formatString: ({ one }) => ({
    stringField: 'disk',
    outputFormat: one('Trim', 'Substring', ...['Upper', 'Lower', 'Sentence', 'Title', 'Pascal', 'Camel', 'Snake', 'Kebab'].map((name) => `${name} Case`)),
    substringStart: 1,
    substringEnd: 3,
  }),
  calculateField: ({ one, some, flag, numbers }) => {
    const field = one(...numbers)
    const operand = () => one(one(...numbers), '2', { fixed: '100' }, { matcher: { id: 'byName', options: one(...numbers) } })
    const window = { field, reducer: one('mean', 'variance', 'stdDev'), windowAlignment: one('trailing', 'centered'), ...one({ windowSizeMode: 'fixed', windowSize: one(2, 3) }, { windowSizeMode: 'percentage', windowSize: 0.5 }) }
    const mode = one(
      { mode: 'reduceRow', reduce: { reducer: one('sum', 'mean', 'min', 'max', 'count', 'diff', 'range', 'lastNotNull', 'stdDev'), include: some(...numbers) } },
      { mode: 'binary', binary: { left: one(operand(), { matcher: { id: 'byType', options: 'number' } }), right: operand(), operator: any(one, grafana.BinaryOperationID) } },
      { mode: 'unary', unary: { fieldName: field, operator: any(one, grafana.UnaryOperationID) } },
      { mode: 'cumulativeFunctions', cumulative: { field, reducer: one('sum', 'mean') } },
      { mode: 'windowFunctions', window },
      { mode: 'index', index: { asPercentile: flag() } },
    )
    return { ...mode, alias: one(undefined, 'result'), replaceFields: flag(), timeSeries: one(undefined, false) }
  },
} // prettier-ignore

/** The library spells the names of their columns differently beside frames that they have not changed. */
const namedByOthers = ['transpose', 'labelsToFields']

/** What dashboards usually do first. */
const preparations = [
  [], [], [{ id: 'merge' }], [{ id: 'labelsToFields', options: { valueLabel: '__name__' } }, { id: 'merge' }],
  ...['outer', 'outerTabular'].map((mode) => [{ id: 'joinByField', options: { byField: 'host', mode } }]),
] // prettier-ignore

/**
 * Whether the library has a defect for this input, which Promhive does not copy. docs/internals/dashboards.md lists
 * them.
 * @param fields of all frames before the transformation.
 */
function meetsDefect(id, options, fields) {
  // Tables that were merged or joined have `undefined` in their empty cells, which some functions take for a value
  const withGaps = fields.filter(({ values }) => values.includes(null))
  if (
    withGaps.length > 0 &&
    /p90|distinctCount|changeCount|"mean","windowAlignment":"trailing"/.test(JSON.stringify(options))
  )
    return true
  if (id === 'sortBy')
    return withGaps.some(
      ({ shown, kind, isEmptyZero }) => shown === options.sort[0].field && kind !== 'string' && !isEmptyZero,
    )
  // An empty time becomes the present
  if (id === 'convertFieldType') return withGaps.length > 0 && 'dateFormat' in options.conversions[0]
  // Numeric keys are compared with their texts, so matched rows are appended again
  if (id === 'joinByField') return options.mode === 'outerTabular' && options.byField === 'Time'
  // Columns with the same name are mixed up
  if (id === 'groupBy') return fields.some(({ name, shown }) => shown === `${name} 2` && name in options.fields)
  // These two are meant for series. Of a joined table, they make empty tables, or take its key for the value
  return (id === 'labelsToFields' || id === 'seriesToRows') && fields.some(({ ref }) => ref.startsWith('join'))
}

/** Whether the only remaining time keeps its number depends on a cache in the library. */
const tablesOf = (frames, name) =>
  frames
    .filter(({ fields }) => fields.some(({ values }) => values.length > 0))
    .map((frame) =>
      frame.fields.map((field) => [
        name(field, frame).replace(/^Time 1$/, 'Time'),
        ...Array.from(field.values, comparable),
      ]),
    )

async function expected(frames, steps) {
  const stream = grafana.transformDataFrame(structuredClone(steps), frames.map(grafanaFrame))
  const result = await new Promise((next, error) => stream.subscribe({ next, error }))
  return tablesOf(result, (field, frame) => grafana.getFieldDisplayName(field, frame, result))
}

it.each(Object.keys(optionsOf))('%s', async (id) => {
  let compared = 0
  for (let seed = 1; seed <= rounds; seed++) {
    const draw = draws(seed)
    const frames = drawnFrames(draw)
    const before = draw.one(...preparations)
    const input = transformed(frames, panelIn({ transformations: before }).transformations)
    if (input.length === 0) continue
    const namesOf = (isWanted) => [
      ...new Set(input.flatMap((frame) => frame.fields.filter(isWanted).map((field) => nameOf(field, frame)))),
    ]
    const options = optionsOf[id]({
      ...draw,
      names: namesOf(() => true),
      numbers: namesOf(({ kind }) => kind === 'number'),
    })
    const fields = input.flatMap((frame) =>
      frame.fields.map((field) => ({ ...field, ref: frame.ref, shown: nameOf(field, frame) })),
    )
    if (meetsDefect(id, options, fields)) continue
    compared++
    const steps = [
      ...before,
      {
        id,
        options,
        ...(draw.next() < 0.2 &&
          !namedByOthers.includes(id) && { filter: { id: 'byRefId', options: draw.one('A', 'B') } }),
      },
    ]
    const { transformations, missing } = panelIn({ transformations: steps })
    expect(missing).toBe('')
    expect(tablesOf(transformed(frames, transformations), nameOf), `seed ${seed}: ${JSON.stringify(steps)}`).toEqual(
      await expected(frames, steps),
    )
  }
  expect(compared).toBeGreaterThan(rounds / 2)
})

it('names every other transformation in its panel', () => {
  // Only Grafana's application has these, so test/unit/web/ui/dashboard/tables.test.ts has examples
  const outside = [
    'extractFields',
    'joinByLabels',
    'partitionByValues',
    'prepareTimeSeries',
    'rowsToFields',
    'timeSeriesTable',
  ]
  const others = Object.values(grafana.DataTransformerID).filter(
    (id) => !(id in optionsOf) && ![...outside, 'seriesToColumns'].includes(id),
  )
  expect(others.map((id) => panelIn({ transformations: [{ id }] }).missing)).toEqual(
    others.map((id) => `not shown: the transformation ${id}`),
  )
  expect(transformers.filter(({ id }) => outside.includes(id))).toEqual([])
})
