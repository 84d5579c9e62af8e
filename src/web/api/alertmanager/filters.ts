// Parameters that select alerts, groups, silences and receivers.
import { matchesAll, readMatcher, type MatcherMode } from '../../../alerting/alertmanager/matching/matchers.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { labelsFromObject } from '../../../core/model/labels.ts'
import { checkPatterns, type CompiledMatcher } from '../../../core/model/matching.ts'
import { compileRegex } from '../../../core/model/regex.ts'
import type { Form } from '../edge/form.ts'
import { allReceivers, type AlertmanagerBackend } from './backend.ts'

/** `filter=a="b"&filter=…`. Throws BAD_REQUEST. */
export function matchersOf(form: Form, name: string, mode: MatcherMode): readonly CompiledMatcher[] {
  let patternBytes = 0
  return form.all(name).flatMap((text) => {
    const { matchers, problem } = readMatcher(text, mode)
    if (matchers === null)
      throw new PromhiveError('BAD_REQUEST', name === 'filter' ? problem : `failed to parse ${name} param: ${problem}`)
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
  const matchers = matchersOf(form, 'receiver_matchers', backend.matcherMode)
  if (pattern === '' && matchers.length === 0) return () => true
  let regex: { test: (text: string) => boolean } = { test: () => true }
  try {
    if (pattern !== '') regex = compileRegex(`^(?:${pattern})$`)
  } catch (thrown) {
    throw new PromhiveError('BAD_REQUEST', `failed to parse receiver param: ${messageOf(thrown)}`, {}, thrown)
  }

  const all = allReceivers(backend)
  const byName = new Set(all.map(({ name }) => name).filter((name) => regex.test(name)))
  const byLabels = new Set(
    all.filter(({ labels }) => matchesAll(matchers, labelsFromObject(labels))).map(({ name }) => name),
  )
  return (receivers) => receivers.some((name) => byName.has(name)) && receivers.some((name) => byLabels.has(name))
}
