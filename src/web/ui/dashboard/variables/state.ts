// The variables of the open page. Their options are requested in the order in which they depend on each other,
// and their values are in the address.
//
// `held` is a variable with its options and chosen values. The scope has these by name, and also built-in variables
// such as `__from`. Gaps are the server's warnings that data is missing.
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { DashboardData, VariableData } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { callApi, gapsIn, isTransient, messageOf, type RequestHeaders } from '../../server/api.ts'
import { headersOfDashboard } from '../panel-headers.ts'
import { useGaps } from '../../server/load.ts'
import type { Shown } from '../queries.ts'
import { stepsOf, stepVariables } from '../steps.ts'
import { durationMs, durationOf } from '../../time/times.ts'
import {
  chosenOf,
  inExpression,
  inOrder,
  inPattern,
  inSettings,
  needsOf,
  withAuto,
  type Held,
  type Option,
  type Scope,
} from './variables.ts'

export type VariableState = Readonly<{
  scope: Scope
  held: readonly Held[]
  problems: readonly string[]
  gaps: readonly string[]
}>

/** The only option of a variable that chooses a data source, such as `$datasource`. */
const ownSource: readonly Option[] = [{ text: 'Promhive', value: 'Promhive' }]

/** A dashboard that refreshes requests options again this often, so that *All* includes new values. */
const reloadEveryMs = 60_000

/**
 * The last response for each variable, by name. The current `version` changes whenever options must be requested again;
 * responses with another version are outdated.
 */
type OptionCache = Readonly<{
  version: string
  responses: Map<
    string,
    Readonly<{ query: string; version: string; values: readonly string[]; gaps: readonly string[] }>
  >
}>

/**
 * Null until all variables have their options. `isPrevious` is true while a new choice in the address is loading.
 * @param shown the time range in ms, which moves with each refresh.
 * @param range the time range as the user chose it, which does not.
 * @param changed names of variables that depend on one that the user has just changed. Their values in the address are
 * ignored if the new options lack them.
 */
export function useVariables(
  dashboard: DashboardData,
  address: URLSearchParams,
  shown: Shown,
  range: string,
  changed: Readonly<{ current: ReadonlySet<string> }>,
): (VariableState & Readonly<{ isPrevious: boolean }>) | null {
  const [state, setState] = useState<VariableState | null>(null)
  const cache = useRef<OptionCache['responses']>(new Map())
  /** The inputs of the last completed load. */
  const loaded = useRef<Readonly<{ dashboard: DashboardData; given: string; range: string }> | null>(null)

  // The version changes with the chosen range, and each time that refreshes have moved it by `reloadEveryMs`
  const openedMs = useMemo(() => shown.endMs, [range])
  const version = `${range} ${Math.floor((shown.endMs - openedMs) / reloadEveryMs)}`
  /** The values in the address, as one text for comparisons. */
  const given = dashboard.variables.map(({ name }) => address.getAll(`var-${name}`).join('\0')).join('\0\0')

  useEffect(() => {
    const controller = new AbortController()
    // True if only time has passed since the last load, and the user has changed nothing
    const isReload =
      loaded.current?.dashboard === dashboard && loaded.current.given === given && loaded.current.range === range

    const load = async (): Promise<void> => {
      const rangeMs = shown.endMs - shown.startMs
      const scope: Record<string, Held | string> = {
        ...timesFor(shown),
        __dashboard: dashboard.title,
        '__dashboard.uid': dashboard.uid,
      }
      const intervals = intervalsOf(dashboard, rangeMs)
      const problems: string[] = []

      // The variables of a wave depend only on earlier waves, so they load in parallel
      for (const wave of inOrder(dashboard.variables)) {
        const found = await Promise.all(
          wave.map(async (variable) => {
            let options: readonly Option[] = []
            try {
              options = await optionsFor(
                variable,
                { ...intervals, ...scope },
                shown,
                { version, responses: cache.current },
                controller.signal,
                headersOfDashboard(dashboard),
              )
            } catch (thrown) {
              if (controller.signal.aborted) throw thrown
              problems.push(`${variable.label || variable.name}: ${messageOf(thrown)}`)
            }

            const values = address.getAll(`var-${variable.name}`)
            // A reload keeps the selection. Otherwise a default such as the first option would change with the options
            const before =
              isReload && variable.kind === 'query' ? state?.held.find((one) => one.variable === variable) : undefined
            if (before !== undefined && before.chosen.length > 0 && state?.problems.length === 0)
              return { ...before, options }

            const chosen = chosenOf(
              variable,
              options,
              values.length === 0 ? null : values,
              changed.current.has(variable.name),
            )
            return withAuto({ variable, options, chosen }, rangeMs)
          }),
        )
        for (const held of found) scope[held.variable.name] = held
      }

      if (controller.signal.aborted) return
      loaded.current = { dashboard, given, range }
      const gaps = dashboard.variables
        .flatMap(({ name }) => cache.current.get(name)?.gaps ?? [])
        .map((text) => `variables may lack values: ${text}`)
      setState({ scope, held: dashboard.variables.map(({ name }) => scope[name] as Held), problems, gaps })
    }

    // An aborted load rejects. Failed requests are reported through `problems`
    load().catch(() => {})
    return () => controller.abort()
  }, [dashboard, given, version])
  useGaps(state?.gaps)

  // After a choice, the previous values stay until the variables that depend on it have their options
  const isPrevious = loaded.current?.given !== given
  return useMemo(
    () => state && { ...state, isPrevious, scope: { ...state.scope, ...timesFor(shown) } },
    [state, shown, isPrevious],
  )
}

/** The variables that follow from the time range. */
export const timesFor = ({ startMs, endMs }: Shown): Record<string, string> => ({
  __from: String(startMs),
  __to: String(endMs),
  __range: durationOf(Math.round((endMs - startMs) / 1000) * 1000),
  __range_s: String(Math.round((endMs - startMs) / 1000)),
  __range_ms: String(endMs - startMs),
})

/** `$__interval` and the like for the queries of variables. No panel's width applies, so 1,000 points are assumed. */
function intervalsOf({ scrapeInterval }: DashboardData, rangeMs: number): Record<string, string> {
  const scrapeMs = durationMs(scrapeInterval) ?? 15_000
  const steps = stepsOf({ rangeMs, points: 1_000, panelInterval: '', queryInterval: '', factor: 1, scrapeMs })
  return stepVariables(steps, rangeMs)
}

/** The options of one variable. A cached response is used if it is complete, and has the same query and version. */
async function optionsFor(
  variable: VariableData,
  scope: Scope,
  { startMs, endMs }: Shown,
  { version, responses }: OptionCache,
  signal: AbortSignal,
  headers: RequestHeaders,
): Promise<readonly Option[]> {
  if (variable.kind === 'source') return ownSource
  if (variable.kind !== 'query') return inSettings(variable.options, scope)

  const { matchingOptions, optionsRequestOf, withFixedOptions } = await import('./options.ts')
  const query = inExpression(variable.query, scope)
  const request = optionsRequestOf(query, startMs, endMs)
  if (request === null) return variable.options

  let response = responses.get(variable.name)
  if (response?.query !== query || response.version !== version || response.gaps.length > 0) {
    try {
      const { data, warnings } = await callApi(request.path, request.parameters, signal, headers)
      response = { query, version, values: request.read(data), gaps: gapsIn(warnings) }
      responses.set(variable.name, response)
    } catch (thrown) {
      // While the server cannot be reached, the previous options stay
      if (!isTransient(thrown) || response?.query !== query) throw thrown
    }
  }

  return withFixedOptions(
    await matchingOptions(response.values, inPattern(variable.pattern, scope), variable.sort),
    variable,
  )
}

/** The variables that depend on this one, directly or through others. */
export function dependentsOf(name: string, variables: readonly VariableData[]): ReadonlySet<string> {
  const found = new Set([name])
  for (let before = 0; before < found.size;) {
    before = found.size
    for (const variable of variables) if (needsOf(variable).some((one) => found.has(one))) found.add(variable.name)
  }
  found.delete(name)
  return found
}
