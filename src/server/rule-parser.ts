// The program of a thread that parses rule files, so that a large reload does not block the main thread.
// It returns the rules in pieces, each of which takes the main thread a few milliseconds.
//
//   ◀── {file, text, nameValidation}     ──▶ {rules}… {file, result: the rest}
import type { RuleFilesResult } from '../config/rule-files.ts'
import { parseRuleFile } from '../config/rule-files.ts'
import type { WorkerPort } from '../ports/compute.ts'
import type { PromqlFeatures } from '../promql/ast.ts'
import type { NameValidation } from '../relabel/rule.ts'
import type { RuleOptions } from '../rules/options.ts'
import { ruleChecks } from './prometheus/rule-checks.ts'

export type ParseOrder = Readonly<{ file: string; text: string; nameValidation: NameValidation | undefined }>
/** Rules of the next file in their order, or the file itself. The groups of the file say how many of these rules they have. */
export type ParsePiece =
  Readonly<{ rules: readonly RuleOptions[] }> | Readonly<{ file: string; result: RuleFilesResult; counts: readonly number[] }>

const rulesInPiece = 500

export function worker(port: WorkerPort, setup: unknown): void {
  const checks = ruleChecks(setup as PromqlFeatures)
  port.onMessage((message) => {
    const { file, text, nameValidation } = message as ParseOrder
    const result = parseRuleFile(text, file, { ...checks, ...(nameValidation !== undefined && { nameValidation }) })
    const rules = result.groups.flatMap((group) => group.rules)
    for (let i = 0; i < rules.length; i += rulesInPiece) port.send({ rules: rules.slice(i, i + rulesInPiece) } satisfies ParsePiece)
    const groups = result.groups.map((group) => ({ ...group, rules: [] }))
    const counts = result.groups.map((group) => group.rules.length)
    port.send({ file, result: { ...result, groups }, counts } satisfies ParsePiece)
  })
}
