// The queries of a dashboard's panels, with one value for each variable. Both engines get the same text, so the value
// need not be the one that a browser would choose. It only has to select some series.
//
// A trial, in which Promhive runs beside a Prometheus, runs these queries in the engines of both, and compares the
// results (../query-rounds.ts).
import { variableReference } from '../../../../protocols/http/dashboards/syntax.ts'
import type { DashboardData, VariableData } from '../../../../protocols/http/dashboards/dashboards.ts'
import { parseDuration, printDuration } from '../../../core/model/duration.ts'
import type { Prometheus } from '../source/prometheus.ts'
import type { QueryRange } from './expressions.ts'

/** `problem` says why there is no query to compare. */
export type NamedQuery = Readonly<{ name: string; query: string; range: QueryRange; problem?: string }>

/** Matches `label_values(label)` and `label_values(selector, label)`. */
const labelValuesQuery = /^label_values\((?:(.+),)?\s*(\w+)\s*\)$/s

export async function panelQueries(
  dashboard: DashboardData,
  range: QueryRange,
  prometheus: Pick<Prometheus, 'labelValues'>,
): Promise<NamedQuery[]> {
  const values = timeVariables(range, parseDuration(dashboard.scrapeInterval).ms)
  const fillVariables = (text: string): string =>
    text.replace(
      variableReference,
      // The groups have the name in `$name`, in `[[name:format]]` and in `${name}`
      (reference, plainName?: string, bracketedName?: string, _format?: string, bracedName?: string) =>
        values.get((plainName ?? bracketedName ?? bracedName)!) ?? reference,
    )

  for (const variable of dashboard.variables) {
    const value = await chooseValue({ ...variable, query: fillVariables(variable.query) }, range, prometheus)
    // The value goes into a PromQL string, so its backslashes are doubled
    if (value !== undefined) values.set(variable.name, value.replaceAll('\\', '\\\\'))
  }

  return dashboard.panels.flatMap(({ title, path, queries, missing }): NamedQuery[] => {
    const name = `${dashboard.title} › ${title || path}`
    // `missing` says why the panel cannot be drawn completely. It is '' for one that simply needs no query.
    if (queries.length === 0 && missing !== '')
      return [{ name, query: '', range, problem: 'The panel has no query for Prometheus.' }]
    return queries.map(({ ref, expr, isRange }) => {
      const query = fillVariables(expr)
      // A variable whose reference is still in the query has got no value
      const unresolved = dashboard.variables.find((variable) =>
        query.matchAll(variableReference).some((groups) => groups.includes(variable.name)),
      )
      return {
        name: queries.length > 1 ? `${name} (${ref})` : name,
        query,
        range: isRange ? range : { ...range, startMs: range.endMs, stepMs: 0 },
        ...(unresolved && { problem: `No value was found for the variable ${unresolved.name}.` }),
      }
    })
  })
}

/** The values of Grafana's built-in variables, such as `$__rate_interval` and `$__range_s`. */
function timeVariables({ startMs, endMs, stepMs }: QueryRange, scrapeIntervalMs: number): Map<string, string> {
  const lengths = {
    __interval: stepMs,
    __rate_interval: Math.max(stepMs + scrapeIntervalMs, 4 * scrapeIntervalMs),
    __range: endMs - startMs,
  }
  const values = new Map(Object.entries({ __from: String(startMs), __to: String(endMs) }))
  for (const [name, ms] of Object.entries(lengths)) {
    values.set(name, printDuration(ms))
    values.set(`${name}_ms`, String(ms))
    values.set(`${name}_s`, String(ms / 1000))
  }
  return values
}

/** Chooses a value for a variable; undefined if none is found. */
async function chooseValue(
  { kind, query, pattern, current, options, hasAll, allValue }: VariableData,
  { startMs, endMs }: QueryRange,
  prometheus: Pick<Prometheus, 'labelValues'>,
): Promise<string | undefined> {
  // `current` has the values that were selected when the dashboard was saved
  if (kind === 'constant' || kind === 'text') return current[0] || query

  // Values such as `$__all` are placeholders of Grafana
  const saved = [...current, ...options.map(({ value }) => value)].find(
    (value) => value !== '' && !value.startsWith('$__'),
  )
  const valueForAll = hasAll ? allValue || '.*' : undefined

  // Only `label_values` queries are run. The saved value is preferred if Prometheus still has it
  const [, selector, label] = labelValuesQuery.exec(query.trim()) ?? []
  if (label === undefined) return saved ?? valueForAll

  const parameters = {
    start: String(startMs / 1000),
    end: String(endMs / 1000),
    ...(selector && { 'match[]': selector }),
  }
  const found = await prometheus.labelValues(label, parameters).catch(() => null)
  // The variable's filter (`pattern`) is not applied here, so a found value is then the last resort
  if (found === null || pattern !== '') return saved ?? valueForAll ?? found?.[0]
  // Dashboards for several clusters also work without such a label, because the empty value matches
  return found.find((value) => value === saved) ?? found[0] ?? ''
}
