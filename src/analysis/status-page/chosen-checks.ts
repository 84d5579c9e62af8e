// Finds the target that a user means, and finds it again after it was renamed.
import type { TargetFilter } from '../../../protocols/http/availability/status-page.ts'
import { nearNames, suggestionOf } from '../../../protocols/http/similar-names.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { labelsKey, labelValue, quote, type Labels } from '../../core/model/labels.ts'
import { redactUrl, withoutQuery } from '../../core/model/net/url.ts'
import { formerNamesOf } from '../../core/model/targets/former-names.ts'
import type { KnownTarget, TargetLookup } from '../../core/model/targets/lookup.ts'
import { teamOf } from '../availability/targets.ts'
import { refusal } from './input.ts'
import type { CheckName, ChosenCheck } from './records.ts'

const jobAndInstance = (labels: Labels): [string, string] => [labelValue(labels, 'job'), labelValue(labels, 'instance')]

const targetsByName = new WeakMap<readonly KnownTarget[], ReadonlyMap<string, readonly KnownTarget[]>>()

function targetsNamed(job: string, instance: string, targets: TargetLookup): readonly KnownTarget[] {
  const byName = targetsByName.getOrInsertComputed(targets.all(), (all) =>
    Map.groupBy(all, ({ labels }) => labelsKey(jobAndInstance(labels))),
  )
  return byName.get(labelsKey([job, instance])) ?? []
}

export function nameOf({ labels }: KnownTarget, targets: TargetLookup): CheckName {
  const [job, instance] = jobAndInstance(labels)
  const team = teamOf(labels)
  const hasNamesakes = targetsNamed(job, instance, targets).some((other) => teamOf(other.labels) !== team)
  return { job, instance, team, hasNamesakes }
}

export const keyOf = ({ job, instance, team }: CheckName): string => JSON.stringify([job, instance, team])

/** Whether a series, an alert or a report's target with these labels is about the check. */
export const isAbout = ({ job, instance, team, hasNamesakes }: CheckName, labels: Labels): boolean =>
  labelValue(labels, 'instance') === instance &&
  labelValue(labels, 'job') === job &&
  (!hasNamesakes || teamOf(labels) === team)

export const passes = (name: CheckName, { job, team = name.team }: TargetFilter): boolean =>
  (job === '' || name.job === job) && name.team === team

/** The target that had the check's labels when it was chosen; undefined if it is gone. */
export function targetOf(check: ChosenCheck, targets: TargetLookup): KnownTarget | undefined {
  // Several targets may have had the name in turn. The chosen one was the first to give it up
  const renamed = targets
    .customized()
    .flatMap(formerNamesWithTeams)
    .filter(
      ({ job, instance, untilMs }) => job === check.job && instance === check.instance && untilMs > check.chosenMs,
    )
    .sort((a, b) => a.untilMs - b.untilMs)
  const present = targetsNamed(check.job, check.instance, targets)
  const candidates = [...renamed, ...present.map((target) => ({ target, team: teamOf(target.labels) }))]
  const ofTeam = candidates.find(({ team }) => team === check.team)
  if (ofTeam !== undefined || check.hasNamesakes) return ofTeam?.target

  // A change of the team in a file leaves no record
  return renamed[0]?.target ?? present.find((target) => !nameOf(target, targets).hasNamesakes)
}

/** A former name has a team only if that change gave the target another one. */
function formerNamesWithTeams(target: KnownTarget) {
  return formerNamesOf(target.allLabels).map((former, index, all) => {
    const team = all.slice(index).find((later) => later.team !== undefined)?.team ?? teamOf(target.labels)
    return { ...former, team, target }
  })
}

/** The name that the check's target has now, or had last. */
export function presentNameOf(check: ChosenCheck, targets: TargetLookup): CheckName {
  const target = targetOf(check, targets)
  if (target === undefined) return check
  const name = nameOf(target, targets)
  // The samples and the alert of a namesake outlast its removal
  return check.hasNamesakes ? { ...name, hasNamesakes: true } : name
}

const withoutFinalSlash = (text: string): string => text.replace(/\/$/, '')

/** Whether the text is the target's name, or the address with which it was added. */
export function isMeant(given: string, target: KnownTarget): boolean {
  const { searchParams } = URL.parse(target.url) ?? {}
  const addresses = [labelValue(target.allLabels, '__address__'), searchParams?.get('target') ?? '']
  const names = [labelValue(target.labels, 'instance'), ...addresses].filter((name) => name !== '')
  return names.map(withoutFinalSlash).includes(withoutFinalSlash(given.trim()))
}

/** Throws NOT_FOUND if no target is meant, and BAD_REQUEST if several are. */
export function findCheck(given: string, filter: TargetFilter, targets: TargetLookup): CheckName {
  const candidates = targets.all().filter((target) => passes(nameOf(target, targets), filter))
  const meant = candidates.filter((target) => isMeant(given, target)).map((target) => nameOf(target, targets))
  // A name comes before the address of a second check of the same site
  const named = meant.filter(({ instance }) => withoutFinalSlash(instance) === withoutFinalSlash(given.trim()))
  const found = [...new Map((named.length > 0 ? named : meant).map((name) => [keyOf(name), name])).values()]
  if (found.length === 1) return found[0]!

  const shown = quote(withoutQuery(redactUrl(given)))
  if (found.length > 1) {
    const choices = found.slice(0, 5).map((name) => {
      const team = name.hasNamesakes ? ` and the team ${quote(name.team)}` : ''
      return `${name.instance} of the job ${name.job}${team}`
    })
    throw refusal(`${shown} means several targets, so give the name, job or team of one: ${choices.join(', ')}`)
  }
  const instances = [...new Set(candidates.map((target) => labelValue(target.labels, 'instance')))]
  const similar = [...instances.filter((name) => name.endsWith(`://${given}`)), ...nearNames(given, instances)]
  const advice = suggestionOf([...new Set(similar)]) || ' Add it first with `promhive add`.'
  const inJob = filter.job && ` in the job ${filter.job}`
  const ofTeam = filter.team === undefined ? '' : ` of the team ${quote(filter.team)}`
  throw new PromhiveError('NOT_FOUND', `the server has no target ${shown}${inJob}${ofTeam}.${advice}`)
}
