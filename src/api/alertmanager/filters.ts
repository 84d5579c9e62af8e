// Parameters that select alerts, groups, silences and receivers.
import { matchesAll, readMatcher, type MatcherMode } from '../../alerting/matching/matchers.ts'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import { labelsFromObject } from '../../model/labels.ts'
import { checkPatterns, type CompiledMatcher } from '../../model/matching.ts'
import { compileRegex } from '../../model/regex.ts'
import type { Form } from '../edge/form.ts'
import { allReceivers, type AlertmanagerBackend } from './backend.ts'

/** `filter=a="b"&filter=…`. Throws BAD_REQUEST. */
export function matchersOf(form: Form, name: string, mode: MatcherMode): readonly CompiledMatcher[] {
  let bytes = 0
  return form.all(name).flatMap((text) => {
    const { matchers, problem } = readMatcher(text, mode)
    if (matchers === null) throw new PromhiveError('BAD_REQUEST', name === 'filter' ? problem : `failed to parse ${name} param: ${problem}`)
    bytes = checkPatterns(matchers, bytes)
    return matchers
  })
}

/** Selects receivers by name with `receiver=`, a regular expression, and `receiver_matchers=`, for the receivers' labels. */
export function receiverFilter(backend: AlertmanagerBackend, form: Form): (receiver: string) => boolean {
  const pattern = form.first('receiver')
  const matchers = matchersOf(form, 'receiver_matchers', backend.matcherMode)
  if (pattern === '' && matchers.length === 0) return () => true
  let regex: { test: (text: string) => boolean } = { test: () => true }
  try {
    if (pattern !== '') regex = compileRegex(`^(?:${pattern})$`)
  } catch (thrown) {
    throw new PromhiveError('BAD_REQUEST', `failed to parse receiver param: ${messageOf(thrown)}`, {}, thrown)
  }
  const chosen = new Set(
    allReceivers(backend)
      .filter(({ name, labels }) => regex.test(name) && matchesAll(matchers, labelsFromObject(labels)))
      .map(({ name }) => name),
  )
  return (receiver) => chosen.has(receiver)
}
