// A server for backtests with its samples in memory, and the result of a backtest in the form of stored series.
import { parseAlertmanagerConfig } from '../../../src/config/alertmanager/alertmanager-config.ts'
import { parseConfig } from '../../../src/config/prometheus-config.ts'
import { parseRuleFile } from '../../../src/config/rule-files.ts'
import { labelsFromObject, printLabels, withoutLabels } from '../../../src/core/model/labels.ts'
import { Budget, matrixSeries, plan, runQuery, vectorSamplesOf } from '../../../src/promql/engine.ts'
import { allFeatures, stableFeatures } from '../../../src/promql/parse/parse.ts'
import { MemoryStorage } from '../../../src/promql/promqltest/storage.ts'
import { readExpression } from '../../../src/alerting/rules/expression.ts'
import { ruleChecks } from '../../../src/server/prometheus/rule-checks.ts'

const features = { ...stableFeatures, experimentalFunctions: allFeatures.experimentalFunctions }

function valid({ problems, ...result }) {
  if (problems.length > 0) throw new Error(JSON.stringify(problems))
  return result
}

export const groupsOf = (text, file = 'rules.yml') => valid(parseRuleFile(text, file, ruleChecks(features))).groups
export const routesOf = (text) => valid(parseAlertmanagerConfig(text, 'alertmanager.yml')).config

export function memoryServer(configText = 'global: { evaluation_interval: 15s }') {
  const storage = new MemoryStorage()
  const { config } = valid(parseConfig(configText, 'prometheus.yml', { env: () => '' }))
  const source = async (text, grid) => {
    const options = {
      ...grid,
      lookbackMs: 300_000,
      defaultSubqueryStepMs: config.global.evaluationIntervalMs,
      features,
    }
    const { value } = runQuery(
      plan(readExpression(text, features).expr, options),
      storage,
      new Budget({ samplesMax: 50_000_000 }),
    )
    if (value.kind === 'matrix' || value.kind === 'samples')
      return matrixSeries(value).map((one) => ({ ...one, timesMs: one.times }))
    return vectorSamplesOf(value).map(({ labels, value: number }) => ({
      labels,
      timesMs: [grid.startMs],
      values: [number],
    }))
  }
  return {
    storage,
    server: { config, features, externalUrl: '', resendDelayMs: 60_000, groups: [], isHive: false, source },
  }
}

/** A line for each sample of ALERTS that the rules of this name would have written. */
export function alertSamples({ rules, endMs }, name) {
  const lines = []
  for (const { alerts, intervalMs } of rules.filter((rule) => rule.name === name))
    for (const { labels, periods } of alerts)
      for (const { activeAtMs, firedAtMs, endedAtMs } of periods)
        for (let ms = activeAtMs; ms < (endedAtMs ?? endMs + 1); ms += intervalMs)
          lines.push(
            `${ms} ${printLabels(labelsFromObject({ ...labels, alertstate: ms >= (firedAtMs ?? Infinity) ? 'firing' : 'pending' }))}`,
          )
  return lines.sort()
}

/** The same lines for stored series. */
export function storedAlertSamples(series, queryOffsetMs = 0) {
  const lineOf = (labels, ms) => `${ms + queryOffsetMs} ${printLabels(withoutLabels(labels, new Set(['__name__'])))}`
  return series.flatMap(({ labels, timesMs }) => Array.from(timesMs, (ms) => lineOf(labels, ms))).sort()
}
