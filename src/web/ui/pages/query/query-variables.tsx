// Explains the variables in an expression that was copied from a dashboard, and offers durations in place of Grafana's
// own.
import { durationOf } from '../../time/times.ts'
import { Button } from '../../design/button.tsx'
import { Notice } from '../../design/notice.tsx'

/**
 * Matches strings and comments, too, so that `"$1"` in them is skipped. A variable is `${name}`, `${name:format}` or
 * `$name`. The two groups capture the name with and without braces.
 */
const variable = /"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`[^`]*`|#.*|\$(?:\{(\w+)(?::\w+)?\}|(\w+))/g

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
  const values = new Map([
    ['__rate_interval', durationOf(rateMs)],
    ['__rate_interval_ms', String(rateMs)],
    ['__interval', durationOf(stepMs)],
    ['__interval_ms', String(stepMs)],
    ['__range', durationOf(rangeMs)],
    ['__range_s', String(rangeMs / 1000)],
    ['__range_ms', String(rangeMs)],
  ])
  const names = [
    ...new Set(
      exprs.flatMap((expr) => [...expr.matchAll(variable)].flatMap(([, braced, bare]) => braced ?? bare ?? [])),
    ),
  ]
  if (names.length === 0) return null
  const known = names.filter((name) => values.has(name))
  const replaced = (expr: string): string =>
    expr.replace(variable, (whole, braced?: string, bare?: string) => values.get(braced ?? bare ?? '') ?? whole)
  return (
    <Notice kind="info">
      {names.map((name) => `$${name}`).join(', ')} {names.length === 1 ? 'is a variable' : 'are variables'} of
      dashboards, and not part of PromQL.{' '}
      {known.length === 0 ? (
        'Write a value instead.'
      ) : (
        <Button kind="link" onClick={() => set(exprs.map(replaced))}>
          Replace {known.map((name) => `$${name} with ${values.get(name)!}`).join(', ')}
        </Button>
      )}
    </Notice>
  )
}
