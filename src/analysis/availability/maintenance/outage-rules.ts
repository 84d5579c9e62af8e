// Finds the user's own rules for a target that is down, so that a silence of their alerts covers the target.
import type { RuleGroup } from '../../../alerting/rules/options.ts'
import { targetDownAnnotation } from '../../../core/model/alerts/outage.ts'
import { labelPairs, labelsFrom, labelValue } from '../../../core/model/labels.ts'
import type { OutageRule } from './window.ts'

/** `up == 0` or `probe_success < 1`, with or without matchers. */
const plainOutage = /^\s*(\w+)\s*(?:\{[^{}]*\})?\s*(?:==\s*0|<\s*1|!=\s*1)\s*$/

/** The metric of an expression that only asks whether that is 0; undefined for all others. */
export const plainOutageMetric = (expr: string): string | undefined => plainOutage.exec(expr)?.[1]

export function ownOutageRules(groups: readonly RuleGroup[]): OutageRule[] {
  return groups.flatMap((group) =>
    group.rules.flatMap((rule): OutageRule[] => {
      if (rule.kind !== 'alert' || rule.origin !== undefined) return []
      const isAnnotated = labelValue(rule.annotations, targetDownAnnotation) === 'true'
      const isPlain = ['up', 'probe_success'].includes(plainOutageMetric(rule.expr) ?? '')
      if (!isAnnotated && !isPlain) return []

      const pairs = new Map([...labelPairs(group.labels), ...labelPairs(rule.labels), ['alertname', rule.name]])
      const fixedPairs = [...pairs].filter(([, value]) => value !== '' && !value.includes('{{'))
      return [{ metric: /\bprobe_success\b/.test(rule.expr) ? 'probe_success' : 'up', labels: labelsFrom(fixedPairs) }]
    }),
  )
}
