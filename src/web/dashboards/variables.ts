// Converts the template variables of a Grafana dashboard for the web application, in the order of the file.
import type { OptionData, VariableData } from '../../../protocols/http/dashboards/dashboards.ts'
import { listOf, numberOf, recordOf, recordsOf, textOf, textsOf, type Json } from './json.ts'
import type { SourceOf } from './sources.ts'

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
export const keepsSavedValues = (from: Json, sourceOf: SourceOf): boolean =>
  from['type'] === 'query' && sourceOf(from['datasource']).kind === 'other' && !/^\s*label_values\(/.test(queryOf(from))

/** Null for an unknown kind of variable, and for filters of other data sources. */
export function variableOf(from: Json, sourceOf: SourceOf): VariableData | null {
  // The kind `other` is a data source that is not a Prometheus
  const isElsewhere = sourceOf(from['datasource']).kind === 'other'
  const typeName = textOf(from['type'])
  const found = Object.hasOwn(kinds, typeName) ? kinds[typeName] : undefined
  const isSaved = keepsSavedValues(from, sourceOf)
  const kind = isSaved ? 'custom' : found
  const name = textOf(from['name'])
  if (kind === undefined || name === '') return null
  if (kind === 'filters' && isElsewhere) return null

  const order = from['staticOptionsOrder']
  const value = recordOf(from['current'])['value']
  const text = isSaved ? '' : queryOf(from)
  const current = selectedValues(value).filter((one) => one !== '' || kind === 'text')
  const savedOptions = isSaved ? current.map((one) => ({ text: one, value: one })) : recordsOf(from['options'])

  return {
    name,
    label: textOf(from['label']),
    kind,
    query: text || fallbackQuery(from, kind, current),
    pattern: textOf(from['regex']),
    sort: numberOf(from['sort']) ?? 0,
    isMulti: from['multi'] === true,
    hasAll: from['includeAll'] === true,
    allValue: textOf(from['allValue']),
    current: kind === 'filters' ? filtersOf(from['filters']) : current,
    // `fixed` has the filters that narrow the suggested labels and values
    ...(kind === 'filters' && { fixed: filtersOf(from['baseFilters']) }),
    // The variable belongs to a row or tab in Grafana's new format
    ...(from['isOfSection'] === true && { isOfSection: true }),
    options: offeredOptions(from, kind, text, savedOptions),
    ...((order === 'after' || order === 'sorted') && { optionsOrder: order }),
    auto:
      from['auto'] === true
        ? { count: numberOf(from['auto_count']) ?? 30, min: textOf(from['auto_min'], '10s') }
        : null,
    isHidden: numberOf(from['hide']) === hidesVariable || kind === 'constant',
  }
}

function selectedValues(value: unknown): readonly string[] {
  if (Array.isArray(value)) return textsOf(value)
  return value === undefined || value === null ? [] : [textOf(value)]
}

function fallbackQuery(from: Json, kind: VariableData['kind'], current: readonly string[]): string {
  // exported files also have the query in `definition`
  if (kind === 'query') return textOf(from['definition'])
  return kind === 'constant' ? (current[0] ?? '') : ''
}

/** The options that are known without running a query. */
function offeredOptions(
  from: Json,
  kind: VariableData['kind'],
  query: string,
  saved: readonly Json[],
): readonly OptionData[] {
  if (kind === 'filters') return namedOptions(recordsOf(from['defaultKeys']))
  if (from['valuesFormat'] === 'json') return jsonOptions(query)
  if (kind === 'custom' || kind === 'interval') return optionsOf(query, saved)
  return namedOptions(recordsOf(from['staticOptions']))
}

/** Parses options such as `1m,5m` or `Name : value, …`; a backslash escapes a comma within an option. */
function optionsOf(query: string, saved: readonly Json[]): readonly OptionData[] {
  const parts = query.match(/(?:\\,|[^,])+/g) ?? []
  const found = parts.map((part) => {
    const text = part.replaceAll('\\,', ',').trim()
    const named = /^(.+)\s:\s(.+)$/.exec(text)
    return named === null ? { text, value: text } : { text: named[1]!.trim(), value: named[2]!.trim() }
  })
  if (found.length > 0) return found
  // Leaves out Grafana's entries for "All" and for the automatic interval
  return namedOptions(saved).filter(({ value }) => value !== '$__all' && !value.startsWith('$__auto'))
}

/** Invalid JSON gives no options, as in Grafana. */
function jsonOptions(query: string): readonly OptionData[] {
  try {
    return namedOptions(recordsOf(JSON.parse(query)))
  } catch {
    return []
  }
}

const namedOptions = (saved: readonly Json[]): readonly OptionData[] =>
  saved.map((one) => ({ text: textOf(one['text'] ?? one['value']), value: textOf(one['value']) }))

/** Ad hoc filters as in Grafana's URLs: `label|operator|value`, with its escapes for `|` and `,`. */
const filtersOf = (saved: unknown): readonly string[] =>
  recordsOf(saved).map(({ key, operator, value, values }) =>
    [key, operator, ...(textsOf(values).length > 0 ? textsOf(values) : [value])]
      .map((part) => textOf(part).replaceAll('|', '__gfp__').replaceAll(',', '__gfc__'))
      .join('|'),
  )

export const variablesOf = (dashboard: Json, sourceOf: SourceOf): readonly VariableData[] =>
  listOf(recordOf(dashboard['templating'])['list']).flatMap((one) => variableOf(recordOf(one), sourceOf) ?? [])
