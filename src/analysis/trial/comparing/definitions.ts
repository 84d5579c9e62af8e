// A trial runs Promhive beside a Prometheus. This compares the rules that Promhive has loaded (`ours`, `own`) with
// those that Prometheus runs (`theirs`, `other`). Paths of files may differ, and are ignored.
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
  const differs = (name: string, detail: string): void =>
    void found.push({
      subject: 'definition',
      name,
      verdict: 'different',
      detail,
      links: { ours: 'rules', theirs: 'rules' },
    })

  // Rules may share a name, so the equal ones are paired first
  const changed: Definition[] = []
  for (const own of definitionsOf(ours, features)) {
    const namesakes = unmatched.get(own.name) ?? []
    const at = namesakes.findIndex((other) => changesOf(own, other).length === 0)
    if (at < 0) changed.push(own)
    else found.push({ subject: 'definition', name: namesakes.splice(at, 1)[0]!.name, verdict: 'equal', detail: '' })
  }

  for (const own of changed) {
    const other = unmatched.get(own.name)?.shift()
    differs(own.name, other === undefined ? 'Only Promhive has this rule.' : changesOf(own, other).join(' '))
  }
  for (const { name } of [...unmatched.values()].flat()) differs(name, 'Only Prometheus has this rule.')
  return found
}

/** A sentence for each setting that differs. */
function changesOf({ parts: ours }: Definition, { parts: theirs }: Definition): string[] {
  return Object.keys({ ...ours, ...theirs })
    .filter((key) => (ours[key] ?? '') !== (theirs[key] ?? ''))
    .map((key) => `Its ${key} is ${ours[key] ?? 'missing'} in Promhive, and ${theirs[key] ?? 'missing'} in Prometheus.`)
}

export function definitionsOf(groups: readonly RuleGroupStatus[], features: PromqlFeatures): Definition[] {
  const named = (kind: string, labels: Labels) =>
    Object.fromEntries(labelPairs(labels).map(([name, value]) => [`${kind} ${name}`, value]))
  return groups.flatMap((group) =>
    group.rules.map((rule) => {
      // Versions print an expression differently
      const { expr } = parseExpr(rule.query, features)
      const parts = {
        expression: expr === null ? rule.query : printExpr(expr),
        interval: printDuration(group.intervalMs),
        limit: String(group.limit),
        ...named('label', rule.labels),
        ...(rule.kind === 'alerting' && {
          '"for"': printDuration(rule.holdMs),
          keep_firing_for: printDuration(rule.keepFiringMs),
          ...named('annotation', rule.annotations),
        }),
      }
      return { name: `${group.name} › ${rule.name}`, parts }
    }),
  )
}
