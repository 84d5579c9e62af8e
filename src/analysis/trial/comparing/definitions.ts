// A trial runs Promhive beside a Prometheus. This compares the rules that Promhive has loaded (`ours`) with
// those that Prometheus runs (`theirs`). Paths of files may differ, and are ignored.
import type { RuleGroupStatus } from '../../../../protocols/bus/status.ts'
import type { Comparison } from '../../../../protocols/http/trial.ts'
import { printDuration } from '../../../core/model/duration.ts'
import { labelPairs, type Labels } from '../../../core/model/labels.ts'
import type { PromqlFeatures } from '../../../promql/ast.ts'
import { parseExpr } from '../../../promql/parse/parse.ts'
import { printExpr } from '../../../promql/print.ts'

/** A rule's name, and its settings as texts, keyed by the words that the report uses for them. */
type Definition = Readonly<{ name: string; parts: Readonly<Record<string, string>> }>

export function compareDefinitions(
  ours: readonly RuleGroupStatus[],
  theirs: readonly RuleGroupStatus[],
  features: PromqlFeatures,
): Comparison[] {
  // The rules of Prometheus by name. Each is removed when it is paired with one of Promhive.
  const unmatched = Map.groupBy(definitionsOf(theirs, features), ({ name }) => name)
  const found: Comparison[] = []
  const addDifference = (name: string, detail: string): void => {
    const links = { ours: 'rules', theirs: 'rules' }
    found.push({ subject: 'definition', name, verdict: 'different', detail, links })
  }

  // Rules may share a name, so the equal ones are paired first
  const changed: Definition[] = []
  for (const ourRule of definitionsOf(ours, features)) {
    const sameNamed = unmatched.get(ourRule.name) ?? []
    const equalIndex = sameNamed.findIndex((theirRule) => describeChanges(ourRule, theirRule).length === 0)
    if (equalIndex < 0) {
      changed.push(ourRule)
    } else {
      sameNamed.splice(equalIndex, 1)
      found.push({ subject: 'definition', name: ourRule.name, verdict: 'equal', detail: '' })
    }
  }

  for (const ourRule of changed) {
    const theirRule = unmatched.get(ourRule.name)?.shift()
    addDifference(
      ourRule.name,
      theirRule === undefined ? 'Only Promhive has this rule.' : describeChanges(ourRule, theirRule).join(' '),
    )
  }
  for (const { name } of [...unmatched.values()].flat()) addDifference(name, 'Only Prometheus has this rule.')
  return found
}

/** A sentence for each setting that differs. */
function describeChanges({ parts: ours }: Definition, { parts: theirs }: Definition): string[] {
  return Object.keys({ ...ours, ...theirs })
    .filter((key) => (ours[key] ?? '') !== (theirs[key] ?? ''))
    .map((key) => `Its ${key} is ${ours[key] ?? 'missing'} in Promhive, and ${theirs[key] ?? 'missing'} in Prometheus.`)
}

export function definitionsOf(groups: readonly RuleGroupStatus[], features: PromqlFeatures): Definition[] {
  const prefixedLabels = (kind: string, labels: Labels) =>
    Object.fromEntries(labelPairs(labels).map(([name, value]) => [`${kind} ${name}`, value]))
  return groups.flatMap((group) =>
    group.rules.map((rule) => {
      // Versions print an expression differently
      const { expr } = parseExpr(rule.query, features)
      const parts = {
        expression: expr === null ? rule.query : printExpr(expr),
        interval: printDuration(group.intervalMs),
        limit: String(group.limit),
        ...prefixedLabels('label', rule.labels),
        ...(rule.kind === 'alerting' && {
          '"for"': printDuration(rule.holdMs),
          keep_firing_for: printDuration(rule.keepFiringMs),
          ...prefixedLabels('annotation', rule.annotations),
        }),
      }
      return { name: `${group.name} › ${rule.name}`, parts }
    }),
  )
}
