// Finds the target that a user means, and finds it again after it was renamed.
import type { TargetFilter } from '../../../protocols/http/availability/status-page.ts'
import { nearNames, suggestionOf } from '../../../protocols/http/similar-names.ts'
import { sha256Hex } from '../../core/base/digests.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { labelPairs, labelsKey, labelValue, quote, withLabel, type Labels } from '../../core/model/labels.ts'
import { redactUrl, withoutQuery } from '../../core/model/net/url.ts'
import { formerNamesOf } from '../../core/model/targets/former-names.ts'
import type { KnownTarget, TargetLookup } from '../../core/model/targets/lookup.ts'
import { teamLabel } from '../../core/model/targets/setting-labels.ts'
import { teamOf } from '../availability/targets.ts'
import { refusal } from './input.ts'
import type { CheckName, ChosenCheck } from './records.ts'

const jobAndInstance = (labels: Labels): [string, string] => [labelValue(labels, 'job'), labelValue(labels, 'instance')]

const targetsByName = new WeakMap<readonly KnownTarget[], ReadonlyMap<string, readonly KnownTarget[]>>()

export function targetsNamed(job: string, instance: string, targets: TargetLookup): readonly KnownTarget[] {
  const byName = targetsByName.getOrInsertComputed(targets.all(), (all) =>
    Map.groupBy(all, ({ labels }) => labelsKey(jobAndInstance(labels))),
  )
  return byName.get(labelsKey([job, instance])) ?? []
}

/** That of the site if the target is a probe of a blackbox exporter. */
const addressOf = ({ url, allLabels }: KnownTarget): string =>
  URL.parse(url)?.searchParams.get('target') ?? labelValue(allLabels, '__address__')

const distinctionsOf = (labels: Labels, names: readonly string[]): CheckName['distinctions'] =>
  [...new Set(names)].map((name) => ({ name, value: labelValue(labels, name) }))

const hasDistinctions = ({ distinctions }: CheckName, labels: Labels): boolean =>
  distinctions.every(({ name, value }) => labelValue(labels, name) === value)

const isToldByTeam = ({ distinctions }: CheckName): boolean => distinctions.some(({ name }) => name === teamLabel)

export function nameOf(target: KnownTarget, targets: TargetLookup): CheckName {
  const { labels } = target
  const [job, instance] = jobAndInstance(labels)
  const team = teamOf(labels)
  const address = addressOf(target)
  const differingLabels = targetsNamed(job, instance, targets).flatMap((other) => {
    if (teamOf(other.labels) !== team) return [teamLabel]
    // Probes of one site from several places are one check
    if (addressOf(other) === address) return []
    const names = [...labelPairs(labels), ...labelPairs(other.labels)].map(([name]) => name)
    return names.filter((name) => labelValue(labels, name) !== labelValue(other.labels, name))
  })
  return { job, instance, team, addressHash: sha256Hex(address), distinctions: distinctionsOf(labels, differingLabels) }
}

export const keyOf = ({ job, instance, team, addressHash }: CheckName): string =>
  JSON.stringify([job, instance, team, addressHash])

/** Whether a series, an alert or a report's target with these labels is about the check. */
export const isAbout = (check: CheckName, labels: Labels): boolean =>
  labelValue(labels, 'instance') === check.instance &&
  labelValue(labels, 'job') === check.job &&
  hasDistinctions(check, labels)

export const passes = (name: Pick<CheckName, 'job' | 'team'>, { job, team = name.team }: TargetFilter): boolean =>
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
  const isChosen = ({ labels }: KnownTarget, team = teamOf(labels)): boolean =>
    team === check.team && hasDistinctions(check, withLabel(labels, teamLabel, team))
  const present = targetsNamed(check.job, check.instance, targets)
  const atAddress = present.filter((target) => sha256Hex(addressOf(target)) === check.addressHash)
  const chosen =
    renamed.find(({ target, team }) => isChosen(target, team))?.target ??
    atAddress.find(({ labels }) => teamOf(labels) === check.team) ??
    present.find((target) => isChosen(target))
  if (chosen !== undefined || isToldByTeam(check)) return chosen

  // A change of the team in a file leaves no record. At another address, it is another team's target
  const hasOneTeam = new Set(atAddress.map(({ labels }) => teamOf(labels))).size === 1
  const renamedLater = renamed.find(({ target }) => sha256Hex(addressOf(target)) === check.addressHash)
  return renamedLater?.target ?? (hasOneTeam ? atAddress[0] : undefined)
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
  const labelNames = [...check.distinctions, ...name.distinctions].map((distinction) => distinction.name)
  return { ...name, distinctions: distinctionsOf(target.labels, labelNames) }
}

const withoutFinalSlash = (text: string): string => text.replace(/\/$/, '')

/** Whether the text is the target's name, or the address with which it was added. */
export function isMeant(given: string, target: KnownTarget): boolean {
  const addresses = [labelValue(target.allLabels, '__address__'), addressOf(target)]
  const names = [labelValue(target.labels, 'instance'), ...addresses].filter((name) => name !== '')
  return names.map(withoutFinalSlash).includes(withoutFinalSlash(given.trim()))
}

/** Throws NOT_FOUND if no target is meant, and BAD_REQUEST if several are. */
export function findCheck(given: string, filter: TargetFilter, targets: TargetLookup): CheckName {
  const candidates = targets
    .all()
    .filter(({ labels }) => passes({ job: labelValue(labels, 'job'), team: teamOf(labels) }, filter))
  const meant = candidates.filter((target) => isMeant(given, target)).map((target) => nameOf(target, targets))
  // A name comes before the address of a second check of the same site
  const named = meant.filter(({ instance }) => withoutFinalSlash(instance) === withoutFinalSlash(given.trim()))
  const found = [...new Map((named.length > 0 ? named : meant).map((name) => [keyOf(name), name])).values()]
  if (found.length === 1) return found[0]!

  const shown = quote(withoutQuery(redactUrl(given)))
  if (found.length > 1) {
    const choices = found.slice(0, 5).map(({ instance, job, distinctions }) => {
      const labels = distinctions.map(({ name, value }) => ` and the ${name} ${quote(value)}`)
      return `${instance} of the job ${job}${labels.join('')}`
    })
    throw refusal(
      `${shown} means several targets, so give the name, address, job or team of one: ${choices.join(', ')}`,
    )
  }
  const instances = [...new Set(candidates.map((target) => labelValue(target.labels, 'instance')))]
  const similar = [
    ...instances.filter((name) => name.endsWith(`://${given}`) || name.startsWith(`${given}:`)),
    ...nearNames(given, instances),
  ]
  const teams = targets.all().flatMap((target) => (isMeant(given, target) ? quote(teamOf(target.labels)) : []))
  const advice =
    filter.team !== undefined && teams.length > 0
      ? ` Teams that have it: ${[...new Set(teams)].join(', ')}.`
      : suggestionOf([...new Set(similar)]) || ' Add it first with `promhive add`.'
  const inJob = filter.job && ` in the job ${filter.job}`
  const ofTeam = filter.team === undefined ? '' : ` of the team ${quote(filter.team)}`
  throw new PromhiveError('NOT_FOUND', `the server has no target ${shown}${inJob}${ofTeam}.${advice}`)
}
