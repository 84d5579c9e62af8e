// Draws rules that the chart and `promhive init` ship, unchanged, and jobs that expose the series which they select.
// There is no model of these rules, so their alerts page nobody, and only results.ts judges them.
import { readdirSync, readFileSync } from 'node:fs'
import { parse } from 'yaml'
import { seededRng } from '../../../src/core/base/rng.ts'
import { readExpression, selectorsOf } from '../../../src/alerting/rules/expression.ts'
import { builtInRuleFile } from '../checks/built-in-rules.ts'
import { unroutedLabels, type Job } from './site.ts'

const folder = new URL('../../../charts/promhive/rules/', import.meta.url)
const rulesIn = (text: string) => parse(text).groups.flatMap(({ rules }) => rules)
export const chartRules = readdirSync(folder).flatMap((name) => rulesIn(readFileSync(new URL(name, folder), 'utf8')))
const initRules = parse(builtInRuleFile({ downAfterMs: 120_000 })).groups.flatMap(({ name, rules }) =>
  name === 'checks' ? [] : rules,
)

const selectorsIn = ({ expr }) => selectorsOf(readExpression(expr, {}).expr)

/** The chart's recording rules that these rules read, also through others. */
export function recordingsOf(rules) {
  const needed = new Set(rules)
  for (const rule of needed)
    for (const { name } of selectorsIn(rule)) for (const one of chartRules) if (one.record === name) needed.add(one)
  return chartRules.filter((rule) => needed.has(rule) && rule.record !== undefined)
}

/** A series that the selector matches, unless it has a complicated pattern. */
function seriesOf({ name, matchers }): string {
  const valueOf = ({ kind, value }) =>
    ({ '=': value, '=~': value.replace(/\|.*|[()*+?]/g, '').replaceAll('.', '0') })[kind] ?? 'other'
  const labels = new Map(matchers.filter((one) => one.name !== '__name__').map((one) => [one.name, valueOf(one)]))
  return `${name}{${Array.from(labels, ([label, value]) => `${label}=${JSON.stringify(value)}`)
    .sort()
    .join()}}`
}

export function shippedRules(seed: number, nowMs: () => number): { groups: object[]; jobs: Record<string, Job> } {
  const rng = seededRng(seed)
  const oneOf = (choices) => choices[rng.below(choices.length)]
  const chartAlerts = chartRules.filter(({ alert }) => alert !== undefined)
  const alerts = [...new Set([chartAlerts, chartAlerts, chartAlerts, initRules].map(oneOf))]
  const recordings = recordingsOf(alerts)
  const selectors = [...alerts, ...recordings]
    .flatMap(selectorsIn)
    .filter(({ name }) => /^(?!ALERTS$|up$)\w+$/.test(name))
  const lines = Array.from(new Set(selectors.map(seriesOf)), (series) => {
    const periodMs = 60_000 + rng.below(120_000)
    const levels = [0, 1, oneOf([0, 0.5, 100, 1e9])]
    const isCounter = /_(total|count|sum|bucket)\{/.test(series)
    return () => {
      const period = Math.floor(nowMs() / periodMs)
      // Counters stand still in the second half of each period
      return `${series} ${isCounter ? (period * periodMs) / 2 + Math.min(periodMs / 2, nowMs() % periodMs) : levels[period % 3]}`
    }
  })
  return {
    groups: [
      { name: 'recordings', rules: recordings },
      { name: 'alerts', labels: unroutedLabels, rules: alerts },
    ],
    jobs: {
      shipped: {
        interval: oneOf(['15s', '15s', '30s', '1m', '2m']),
        expose: () => lines.map((line) => line()).join('\n'),
      },
      unrelated: { interval: oneOf(['15s', '1m', '5m', '1h']), expose: () => 'pages_total 1' },
    },
  }
}
