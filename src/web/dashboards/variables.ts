// Converts the template variables of a Grafana dashboard for the web application, in the order of the file.
import type { OptionData, VariableData } from '../../../protocols/http/dashboards/dashboards.ts'
import { listOf, numberOf, recordOf, recordsOf, textOf, textsOf, type Json } from './json.ts'
import type { SourceClassifier } from './sources.ts'

const kinds: Readonly<Record<string, VariableData['kind']>> = {
  query: 'query',
  custom: 'custom',
  switch: 'custom',
  interval: 'interval',
  textbox: 'text',
  constant: 'constant',
  datasource: 'source',
  adhoc: 'filters',
}

/** The value of `hide` that hides the whole variable, and not only its label. */
const hidesVariable = 2

const queryOf = ({ query }: Json): string => textOf(typeof query === 'object' ? recordOf(query)['query'] : query)

/**
 * A variable that queries another data source keeps its saved values. `label_values` is the exception, because it means
 * the same in PromQL.
 */
export const keepsSavedValues = (variable: Json, classifySource: SourceClassifier): boolean =>
  variable['type'] === 'query' &&
  classifySource(variable['datasource']).kind === 'other' &&
  !/^\s*label_values\(/.test(queryOf(variable))

/** Null for an unknown kind of variable, and for filters of other data sources. */
export function variableOf(variable: Json, classifySource: SourceClassifier): VariableData | null {
  // The kind `other` is a data source that is not a Prometheus
  const hasOtherSource = classifySource(variable['datasource']).kind === 'other'
  const typeName = textOf(variable['type'])
  const declaredKind = Object.hasOwn(kinds, typeName) ? kinds[typeName] : undefined
  const usesSavedValues = keepsSavedValues(variable, classifySource)
  const kind = usesSavedValues ? 'custom' : declaredKind
  const name = textOf(variable['name'])
  if (kind === undefined || name === '') return null
  if (kind === 'filters' && hasOtherSource) return null

  const order = variable['staticOptionsOrder']
  const value = recordOf(variable['current'])['value']
  const query = usesSavedValues ? '' : queryOf(variable)
  const current = selectedValues(value).filter((selected) => selected !== '' || kind === 'text')
  const savedOptions = usesSavedValues
    ? current.map((selected) => ({ text: selected, value: selected }))
    : recordsOf(variable['options'])

  return {
    name,
    label: textOf(variable['label']),
    kind,
    query: query || fallbackQuery(variable, kind, current),
    pattern: textOf(variable['regex']),
    sort: numberOf(variable['sort']) ?? 0,
    isMulti: variable['multi'] === true,
    hasAll: variable['includeAll'] === true,
    allValue: textOf(variable['allValue']),
    current: kind === 'filters' ? filtersOf(variable['filters']) : current,
    // `fixed` has the filters that narrow the suggested labels and values
    ...(kind === 'filters' && { fixed: filtersOf(variable['baseFilters']) }),
    // The variable belongs to a row or tab in Grafana's new format
    ...(variable['isOfSection'] === true && { isOfSection: true }),
    options: offeredOptions(variable, kind, query, savedOptions),
    ...((order === 'after' || order === 'sorted') && { optionsOrder: order }),
    auto:
      variable['auto'] === true
        ? { count: numberOf(variable['auto_count']) ?? 30, min: textOf(variable['auto_min'], '10s') }
        : null,
    isHidden: numberOf(variable['hide']) === hidesVariable || kind === 'constant',
  }
}

function selectedValues(value: unknown): readonly string[] {
  if (Array.isArray(value)) return textsOf(value)
  return value === undefined || value === null ? [] : [textOf(value)]
}

function fallbackQuery(variable: Json, kind: VariableData['kind'], current: readonly string[]): string {
  // exported files also have the query in `definition`
  if (kind === 'query') return textOf(variable['definition'])
  return kind === 'constant' ? (current[0] ?? '') : ''
}

/** The options that are known without running a query. */
function offeredOptions(
  variable: Json,
  kind: VariableData['kind'],
  query: string,
  saved: readonly Json[],
): readonly OptionData[] {
  if (kind === 'filters') return optionsFromJson(recordsOf(variable['defaultKeys']))
  if (variable['valuesFormat'] === 'json') return parseJsonOptions(query)
  if (kind === 'custom' || kind === 'interval') return parseOptions(query, saved)
  return optionsFromJson(recordsOf(variable['staticOptions']))
}

/** Parses options such as `1m,5m` or `Name : value, …`; a backslash escapes a comma within an option. */
function parseOptions(query: string, saved: readonly Json[]): readonly OptionData[] {
  const parts = query.match(/(?:\\,|[^,])+/g) ?? []
  const options = parts.map((part) => {
    const option = part.replaceAll('\\,', ',').trim()
    const [, text = option, value = option] = /^(.+)\s:\s(.+)$/.exec(option) ?? []
    return { text: text.trim(), value: value.trim() }
  })
  if (options.length > 0) return options

  // Leaves out Grafana's entries for "All" and for the automatic interval
  return optionsFromJson(saved).filter(({ value }) => value !== '$__all' && !value.startsWith('$__auto'))
}

/** Invalid JSON gives no options, as in Grafana. */
function parseJsonOptions(query: string): readonly OptionData[] {
  try {
    return optionsFromJson(recordsOf(JSON.parse(query)))
  } catch {
    return []
  }
}

const optionsFromJson = (saved: readonly Json[]): readonly OptionData[] =>
  saved.map((option) => ({ text: textOf(option['text'] ?? option['value']), value: textOf(option['value']) }))

/** Ad hoc filters as in Grafana's URLs: `label|operator|value`, with its escapes for `|` and `,`. */
function filtersOf(saved: unknown): readonly string[] {
  const escape = (part: unknown): string => textOf(part).replaceAll('|', '__gfp__').replaceAll(',', '__gfc__')
  return recordsOf(saved).map(({ key, operator, value, values }) => {
    const operands = textsOf(values).length > 0 ? textsOf(values) : [value]
    return [key, operator, ...operands].map(escape).join('|')
  })
}

export const variablesOf = (dashboard: Json, classifySource: SourceClassifier): readonly VariableData[] =>
  listOf(recordOf(dashboard['templating'])['list']).flatMap((item) => variableOf(recordOf(item), classifySource) ?? [])
