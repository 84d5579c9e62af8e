// Finds the target that a user means, and finds it again after it was renamed.
import { nearNames, suggestionOf } from '../../../protocols/http/similar-names.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { labelValue, quote } from '../../core/model/labels.ts'
import { redactUrl, withoutQuery } from '../../core/model/net/url.ts'
import { formerNamesOf } from '../../core/model/targets/former-names.ts'
import type { KnownTarget, TargetLookup } from '../../core/model/targets/lookup.ts'
import { refusal } from './input.ts'
import type { ChosenCheck } from './records.ts'

export type CheckName = Readonly<{ job: string; instance: string }>

export const nameOf = ({ labels }: Pick<KnownTarget, 'labels'>): CheckName => ({
  job: labelValue(labels, 'job'),
  instance: labelValue(labels, 'instance'),
})

export const keyOf = ({ job, instance }: CheckName): string => JSON.stringify([job, instance])

/** The target that had the check's labels when it was chosen; undefined if it is gone. */
export function targetOf(check: ChosenCheck, targets: TargetLookup): KnownTarget | undefined {
  const isChosenName = (name: CheckName): boolean => name.job === check.job && name.instance === check.instance
  // Several targets may have had the name in turn. The chosen one was the first to give it up
  const [renamed] = targets
    .customized()
    .flatMap((target) => formerNamesOf(target.allLabels).map((former) => ({ target, former })))
    .filter(({ former }) => isChosenName(former) && former.untilMs > check.chosenMs)
    .sort((a, b) => a.former.untilMs - b.former.untilMs)
  if (renamed !== undefined) return renamed.target

  const target = targets.find(check.job, check.instance)
  return target !== undefined && isChosenName(nameOf(target)) ? target : undefined
}

const withoutFinalSlash = (text: string): string => text.replace(/\/$/, '')

/** Whether the text is the target's name, or the address with which it was added. */
export function isMeant(given: string, target: KnownTarget): boolean {
  const { searchParams } = URL.parse(target.url) ?? {}
  const addresses = [labelValue(target.allLabels, '__address__'), searchParams?.get('target') ?? '']
  const names = [nameOf(target).instance, ...addresses].filter((name) => name !== '')
  return names.map(withoutFinalSlash).includes(withoutFinalSlash(given.trim()))
}

/**
 * Throws NOT_FOUND if no target is meant, and BAD_REQUEST if several are.
 * @param job '' for any.
 */
export function findCheck(given: string, job: string, targets: TargetLookup): CheckName {
  const candidates = targets.all().filter((target) => job === '' || nameOf(target).job === job)
  const meant = candidates.filter((target) => isMeant(given, target)).map(nameOf)
  // A name comes before the address of a second check of the same site
  const named = meant.filter(({ instance }) => withoutFinalSlash(instance) === withoutFinalSlash(given.trim()))
  const found = [...new Map((named.length > 0 ? named : meant).map((name) => [keyOf(name), name])).values()]
  if (found.length === 1) return found[0]!

  const shown = quote(withoutQuery(redactUrl(given)))
  if (found.length > 1) {
    const choices = found.slice(0, 5).map((name) => `${name.instance} of the job ${name.job}`)
    throw refusal(`${shown} means several targets, so give the name and the job of one: ${choices.join(', ')}`)
  }
  const instances = [...new Set(candidates.map((target) => nameOf(target).instance))]
  const similar = [...instances.filter((name) => name.endsWith(`://${given}`)), ...nearNames(given, instances)]
  const advice = suggestionOf([...new Set(similar)]) || ' Add it first with `promhive add`.'
  throw new PromhiveError('NOT_FOUND', `the server has no target ${shown}${job && ` in the job ${job}`}.${advice}`)
}
