// The variables of the open page. Their options are requested in the order in which they depend on each other,
// and their values are in the address.
import { useEffect, useRef, useState } from 'preact/hooks'
import type { DashboardData, VariableData } from '../../../../protocols/http/dashboards.ts'
import { callApi } from '../../api.ts'
import { findsOf, settlePatterns } from '../patterns/patterns.ts'
import type { Shown } from '../queries.ts'
import { durationOf } from '../times.ts'
import { optionsOf, questionOf, wholePattern } from './options.ts'
import { chosenOf, inExpression, inOrder, needsOf, withAuto, type Held, type Option, type Scope } from './variables.ts'

export type VariableState = Readonly<{ scope: Scope; held: readonly Held[]; problems: readonly string[] }>

/** The value of `$datasource`. */
const ownSource: readonly Option[] = [{ text: 'Promhive', value: 'Promhive' }]

/** Null until all variables have their options. @param changed names of variables that depend on one that the user has just changed. */
export function useVariables(
  dashboard: DashboardData,
  address: URLSearchParams,
  shown: Shown,
  range: string,
  changed: Readonly<{ current: ReadonlySet<string> }>,
): VariableState | null {
  const [state, setState] = useState<VariableState | null>(null)
  /** Answers for this time range, by their requests. */
  const heard = useRef<Readonly<{ range: string; answers: Map<string, readonly string[]> }>>({ range, answers: new Map() })
  const given = dashboard.variables.map(({ name }) => address.getAll(`var-${name}`).join('\0')).join('\0\0')
  useEffect(() => {
    const own = new AbortController()
    if (heard.current.range !== range) heard.current = { range, answers: new Map() }
    const { answers } = heard.current
    const load = async (): Promise<void> => {
      const rangeMs = shown.endMs - shown.startMs
      const scope: Record<string, Held | string> = timesFor(shown)
      const problems: string[] = []
      for (const wave of inOrder(dashboard.variables)) {
        const found = await Promise.all(
          wave.map(async (variable) => {
            let options: readonly Option[] = []
            try {
              options = await optionsFor(variable, scope, shown, answers, own.signal)
            } catch (thrown) {
              if (own.signal.aborted) throw thrown
              problems.push(`${variable.label || variable.name}: ${thrown instanceof Error ? thrown.message : String(thrown)}`)
            }
            const values = address.getAll(`var-${variable.name}`)
            const chosen = chosenOf(variable, options, values.length === 0 ? null : values, changed.current.has(variable.name))
            return withAuto({ variable, options, chosen }, rangeMs)
          }),
        )
        for (const held of found) scope[held.variable.name] = held
      }
      if (!own.signal.aborted) setState({ scope, held: dashboard.variables.map(({ name }) => scope[name] as Held), problems })
    }
    load().catch(() => {})
    return () => own.abort()
  }, [dashboard, given, range])
  return state
}

const timesFor = ({ startMs, endMs }: Shown): Record<string, string> => ({
  __from: String(startMs),
  __to: String(endMs),
  __range: durationOf(Math.round((endMs - startMs) / 1000) * 1000),
  __range_s: String(Math.round((endMs - startMs) / 1000)),
  __range_ms: String(endMs - startMs),
})

async function optionsFor(
  variable: VariableData,
  scope: Scope,
  { startMs, endMs }: Shown,
  answers: Map<string, readonly string[]>,
  signal: AbortSignal,
): Promise<readonly Option[]> {
  if (variable.kind === 'source') return ownSource
  if (variable.kind !== 'query') return variable.options
  const question = questionOf(inExpression(variable.query, scope), startMs, endMs)
  if (question === null) return []
  const key = `${question.path} ${JSON.stringify(question.parameters)}`
  const answer = answers.get(key) ?? question.read((await callApi(question.path, question.parameters, signal)).data)
  answers.set(key, answer)
  if (variable.pattern === '') return optionsOf(answer, null, variable.sort)
  const pattern = wholePattern(inExpression(variable.pattern, scope))
  for (;;) {
    const finds = answer.map((text) => findsOf(pattern, text))
    if (!(await settlePatterns())) return optionsOf(answer, finds, variable.sort)
  }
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
