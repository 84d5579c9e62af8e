// Parses changed rule files during a reload: small changes at once, large ones on a thread that ends afterwards.
import { PromhiveError } from '../../base/errors.ts'
import { parseRuleFile, readRuleFile, type RuleFilesResult } from '../../config/rule-files.ts'
import type { Compute, WorkerEntry } from '../../ports/compute.ts'
import type { PromqlFeatures } from '../../promql/ast.ts'
import type { RuleOptions } from '../../rules/options.ts'
import type { ParseOrder, ParsePiece } from '../rule-parser.ts'
import type { ParseRuleFiles } from './configuration.ts'
import { ruleChecks } from './rule-checks.ts'

/** Size of a text that is parsed in a few milliseconds. */
const inlineLengthMax = 16 << 10

const parser: WorkerEntry = {
  // Built programs are in the same places as the sources, as CommonJS
  module: new URL(import.meta.url.endsWith('.ts') ? '../rule-parser.ts' : '../rule-parser.cjs', import.meta.url),
  inline: async (port, setup) => (await import('../rule-parser.ts')).worker(port, setup),
}

export function ruleFileParser(compute: Compute, features: PromqlFeatures): ParseRuleFiles {
  return async (globs, options, before) => {
    const known = new Map(before)
    const stamps = new Map<string, string>()
    const orders: ParseOrder[] = []
    let length = 0
    for (const file of new Set(globs.flatMap((pattern) => options.glob(pattern)))) {
      // If the file cannot be read, loading the configuration finds and reports this again
      const read = readRuleFile(file, options, [])
      if (read === null || before.get(file)?.stamp === read.stamp) continue
      const text = read.text()
      length += text.length
      stamps.set(file, read.stamp)
      orders.push({ file, text, nameValidation: options.nameValidation })
    }
    const take = (file: string, result: RuleFilesResult): void => void known.set(file, { stamp: stamps.get(file)!, result })
    if (length > inlineLengthMax) await parseOnThread(compute, features, orders, take)
    else {
      const checks = { ...ruleChecks(features), ...(options.nameValidation !== undefined && { nameValidation: options.nameValidation }) }
      for (const { file, text } of orders) take(file, parseRuleFile(text, file, checks))
    }
    return known
  }
}

async function parseOnThread(
  compute: Compute,
  features: PromqlFeatures,
  orders: readonly ParseOrder[],
  take: (file: string, result: RuleFilesResult) => void,
): Promise<void> {
  const done = Promise.withResolvers<void>()
  const thread = await compute.start(parser, features, (why) =>
    done.reject(new PromhiveError('INTERNAL', `cannot parse rule files: the thread ended: ${why}`)),
  )
  let rules: RuleOptions[] = []
  let waiting = orders.length
  thread.onMessage((message) => {
    const piece = message as ParsePiece
    if ('rules' in piece) {
      for (const rule of piece.rules) rules.push(rule)
      return
    }
    let at = 0
    const groups = piece.result.groups.map((group, i) => ({ ...group, rules: rules.slice(at, (at += piece.counts[i]!)) }))
    rules = []
    take(piece.file, { ...piece.result, groups })
    if (--waiting === 0) done.resolve()
  })
  for (const order of orders) thread.send(order)
  try {
    await done.promise
  } finally {
    done.promise.catch(() => {}) // from now on, the end of the thread is expected
    await thread.end()
  }
}
