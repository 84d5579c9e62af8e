// Explains the variables in an expression that was copied from a dashboard. Offers to replace Grafana's built-in
// variables, such as `$__rate_interval`, with durations.
import { durationOf } from '../../time/times.ts'
import { Button } from '../../design/button.tsx'
import { Notice } from '../../design/notice.tsx'

/** PromQL's strings in double quotes, single quotes and backticks, and its comments. */
const stringOrComment = /"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`[^`]*`|#.*/
/** `${name}`, `${name:format}` or `$name`. The two groups capture the name with and without braces. */
const variableReference = /\$(?:\{(\w+)(?::\w+)?\}|(\w+))/
/** Matches strings and comments too, without capturing a name, so that a `$1` in them is skipped. */
const variablePattern = new RegExp(`${stringOrComment.source}|${variableReference.source}`, 'g')

const variableNames = (expr: string): string[] =>
  [...expr.matchAll(variablePattern)].flatMap(([, braced, bare]) => braced ?? bare ?? [])

/** Covers four scrapes at Prometheus' default interval. */
const rateMsMin = 300_000

type Props = Readonly<{
  exprs: readonly string[]
  rangeMs: number
  stepMs: number
  set: (exprs: readonly string[]) => void
}>

export function DashboardVariables({ exprs, rangeMs, stepMs, set }: Props) {
  const rateMs = Math.max(rateMsMin, 2 * stepMs)
  const builtInValues = new Map([
    ['__rate_interval', durationOf(rateMs)],
    ['__rate_interval_ms', String(rateMs)],
    ['__interval', durationOf(stepMs)],
    ['__interval_ms', String(stepMs)],
    ['__range', durationOf(rangeMs)],
    ['__range_s', String(rangeMs / 1000)],
    ['__range_ms', String(rangeMs)],
  ])
  const names = [...new Set(exprs.flatMap(variableNames))]
  if (names.length === 0) return null

  const builtInNames = names.filter((name) => builtInValues.has(name))
  const replaceBuiltIns = (expr: string): string =>
    expr.replace(
      variablePattern,
      (whole, braced?: string, bare?: string) => builtInValues.get(braced ?? bare ?? '') ?? whole,
    )
  return (
    <Notice kind="info">
      {names.map((name) => `$${name}`).join(', ')} {names.length === 1 ? 'is a variable' : 'are variables'} of
      dashboards, and not part of PromQL.{' '}
      {builtInNames.length === 0 ? (
        'Write a value instead.'
      ) : (
        <Button kind="link" onClick={() => set(exprs.map(replaceBuiltIns))}>
          Replace {builtInNames.map((name) => `$${name} with ${builtInValues.get(name)!}`).join(', ')}
        </Button>
      )}
    </Notice>
  )
}
