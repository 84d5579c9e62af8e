// The transformations and options that src/web/ui/dashboard/transformations/ supports.
//
// Each option has a rule for its supported values (options.ts). Anything else gets a remark, which tells the viewer
// what the panel does not show.
//
// `any(…)` and `anything` accept all values, `off` only false, `reducer` the known functions that reduce a series to
// one value, and `*` stands for all other members. Grafana calls each table or series of a result a frame.
import type { TransformationData } from '../../../../protocols/http/dashboards/dashboards.ts'
import { recordOf, textOf, type Json } from '../json.ts'
import { any, anything, dateFormat, off, oneOf, reducer, unsupported, type Rules } from './options.ts'

const joinRules = { byField: anything, mode: oneOf('outer', 'outerTabular', 'inner') }
const orderRules = {
  indexByName: anything,
  orderByMode: oneOf('manual', 'auto'),
  orderBy: { type: oneOf('name', 'label'), ...any('name', 'desc') },
}
const nameFilterRules = any('names', 'pattern', 'variable')
const emptyValue = oneOf('empty', 'null', 'zero', 'true', 'false')
const operand = (...matchers: readonly string[]): Rules => ({
  fixed: anything,
  matcher: { id: oneOf(...matchers), options: anything },
})
const conditions = [
  'isNull',
  'isNotNull',
  'equal',
  'notEqual',
  'greater',
  'greaterOrEqual',
  'lower',
  'lowerOrEqual',
  'between',
  'regex',
  'substring',
  'notSubstring',
]
const letterCases = ['Upper', 'Lower', 'Sentence', 'Title', 'Pascal', 'Camel', 'Snake', 'Kebab'].map(
  (name) => `${name} Case`,
)

/** Grafana also writes options that it never reads, such as `reducers` for `merge` and `fields` for `sortBy`. */
export const supportedTransformations: Readonly<Record<string, Rules>> = {
  calculateField: {
    ...any('alias', 'replaceFields', 'timeSeries'),
    mode: oneOf('reduceRow', 'binary', 'unary', 'cumulativeFunctions', 'windowFunctions', 'index'),
    reduce: { reducer, include: anything, nullValueMode: oneOf('null', 'connected', 'null as zero') },
    binary: {
      left: operand('byName', 'byType'),
      right: operand('byName'),
      operator: oneOf('+', '-', '*', '/', '%', '**'),
      reducer: anything,
    },
    unary: { operator: oneOf('abs', 'exp', 'ln', 'round', 'floor', 'ceil', 'percent'), fieldName: anything },
    cumulative: { field: anything, reducer: oneOf('sum', 'mean') },
    window: {
      ...any('field', 'windowSize'),
      reducer: oneOf('mean', 'variance', 'stdDev'),
      windowAlignment: oneOf('trailing', 'centered'),
      windowSizeMode: oneOf('percentage', 'fixed'),
    },
    index: any('asPercentile'),
  },
  // The frames of Prometheus have no names, so these options have no effect
  concatenate: any('frameNameMode', 'frameNameLabel'),
  convertFieldType: {
    fields: anything,
    conversions: { targetField: anything, destinationType: oneOf('number', 'string', 'time', 'boolean'), dateFormat },
  },
  ensureColumns: {},
  extractFields: {
    ...any('source', 'replace', 'keepTime', 'regExp', 'delimiter'),
    format: oneOf('auto', 'json', 'kvp', 'regexp'),
  },
  filterByRefId: any('include', 'exclude'),
  filterByValue: {
    type: oneOf('include', 'exclude'),
    match: oneOf('any', 'all'),
    filters: { fieldName: anything, config: { id: oneOf(...conditions), options: anything } },
  },
  filterFieldsByName: { include: nameFilterRules, exclude: nameFilterRules, byVariable: anything },
  formatString: {
    ...any('stringField', 'substringStart', 'substringEnd'),
    outputFormat: oneOf(...letterCases, 'Trim', 'Substring'),
  },
  formatTime: { ...any('timeField', 'useTimezone'), outputFormat: dateFormat },
  groupBy: { fields: { '*': { operation: oneOf('groupby', 'aggregate'), aggregations: reducer } } },
  groupingToMatrix: { ...any('columnField', 'rowField', 'valueField'), emptyValue },
  joinByField: joinRules,
  joinByLabels: any('value', 'join'),
  labelsToFields: { ...any('keepLabels', 'valueLabel'), mode: oneOf('columns', 'rows') },
  limit: any('limitField'),
  merge: any('reducers'),
  noop: {},
  order: orderRules,
  organize: { ...orderRules, ...any('excludeByName', 'includeByName', 'renameByName') },
  partitionByValues: { ...any('fields', 'keepFields'), naming: any('asLabels') },
  prepareTimeSeries: { format: oneOf('wide', 'multi', 'many') },
  reduce: {
    ...any('includeTimeField', 'labelsToFields'),
    reducers: reducer,
    mode: oneOf('seriesToRows', 'reduceFields'),
    fields: off,
  },
  rename: any('renameByName'),
  renameByRegex: any('regex', 'renamePattern'),
  rowsToFields: {
    mappings: { fieldName: anything, handlerKey: oneOf('field.name', 'field.value', 'field.label', '__ignore') },
  },
  seriesToColumns: { ...joinRules, reducers: anything },
  seriesToRows: any('reducers'),
  sortBy: { fields: anything, sort: any('field', 'desc', 'index') },
  timeSeriesTable: { '*': { stat: reducer, timeField: anything } },
  transpose: { ...any('firstFieldName', 'restFieldsName'), emptyValue },
}

/** A transformation with an unsupported mode is left out. One with an unknown option runs without it. */
export function checkedTransformation(
  transformation: Json,
): Readonly<{ applied: readonly TransformationData[]; remarks: readonly string[] }> {
  const id = textOf(transformation['id'])
  const options = recordOf(transformation['options'])
  const filter = recordOf(transformation['filter'])
  if (!Object.hasOwn(supportedTransformations, id)) return { applied: [], remarks: [`the transformation ${id}`] }

  const findings = [
    ...unsupported(options, supportedTransformations[id]),
    ...unsupported(transformation, {
      '*': anything,
      topic: oneOf('series'),
      filter: { id: oneOf('byRefId'), options: anything },
    }),
  ]

  const unsupportedModes = findings.filter(({ hasRule }) => hasRule).map(({ text }) => text)
  if (unsupportedModes.length > 0)
    return { applied: [], remarks: [`the transformation ${id} with ${unsupportedModes.join(', ')}`] }
  return {
    // A `filter` restricts the transformation to some queries. The web application reads it as the option `frames`
    applied: [{ id, options: { ...options, ...('options' in filter && { frames: filter['options'] }) } }],
    remarks: findings.map(({ text }) => `the option ${text} of ${id}`),
  }
}
