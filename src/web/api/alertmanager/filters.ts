// Parameters that select alerts, groups, silences and receivers.
import { matchesAll, readMatcher, type MatcherMode } from '../../../alerting/alertmanager/matching/matchers.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { labelsFromObject } from '../../../core/model/labels.ts'
import { checkPatterns, type CompiledMatcher } from '../../../core/model/matching.ts'
import { compileRegex } from '../../../core/model/regex.ts'
import type { Form } from '../edge/form.ts'
import { allReceivers, type AlertmanagerBackend } from './backend.ts'

/** Reads a repeated parameter such as `filter=a="b"&filter=…`. Throws BAD_REQUEST. */
export function parseMatchersParameter(form: Form, name: string, mode: MatcherMode): readonly CompiledMatcher[] {
  let patternBytes = 0
  return form.all(name).flatMap((text) => {
    const { matchers, problem } = readMatcher(text, mode)
    if (matchers === null) {
      const message = name === 'filter' ? problem : `failed to parse ${name} param: ${problem}`
      throw new PromhiveError('BAD_REQUEST', message)
    }
    // The size limit applies to all regular expressions of the parameter together
    patternBytes = checkPatterns(matchers, patternBytes)
    return matchers
  })
}

/**
 * Tests the receivers of an alert or group with `receiver=`, a regular expression for a name, and `receiver_matchers=`,
 * for the labels. As in Alertmanager, each parameter may be satisfied by another receiver.
 */
export function receiverFilter(backend: AlertmanagerBackend, form: Form): (receivers: readonly string[]) => boolean {
  const pattern = form.first('receiver')
  const matchers = parseMatchersParameter(form, 'receiver_matchers', backend.matcherMode)
  if (pattern === '' && matchers.length === 0) return () => true
  const regex = pattern === '' ? null : compileReceiverPattern(pattern)

  const matchedByName = new Set<string>()
  const matchedByLabels = new Set<string>()
  for (const { name, labels } of allReceivers(backend)) {
    if (regex === null || regex.test(name)) matchedByName.add(name)
    if (matchesAll(matchers, labelsFromObject(labels))) matchedByLabels.add(name)
  }
  return (receivers) =>
    receivers.some((name) => matchedByName.has(name)) && receivers.some((name) => matchedByLabels.has(name))
}

function compileReceiverPattern(pattern: string): ReturnType<typeof compileRegex> {
  try {
    return compileRegex(`^(?:${pattern})$`)
  } catch (thrown) {
    throw new PromhiveError('BAD_REQUEST', `failed to parse receiver param: ${messageOf(thrown)}`, {}, thrown)
  }
}
