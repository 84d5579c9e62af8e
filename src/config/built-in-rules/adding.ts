// Adds rules that come with the program to a configuration, in memory. An edit of the user's files would be undone by
// Ansible or a package, and no later correction would reach it.
import type { AlertingRuleOptions, RuleGroup, RuleOptions } from '../../alerting/rules/options.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { crc32c } from '../../core/base/crc32c.ts'
import type { Loaded } from '../loaded.ts'
import { recognizeStarter, type Starter } from './starters.ts'

export type LoadedRules = Pick<Loaded, 'config' | 'groups' | 'sharedChecksum'>

/**
 * Replaces unedited starter rules, and drops those that are turned off. They stay in their group and file, so pauses
 * and the nodes of an older release still find them.
 * @param presentVersion returns undefined to keep the starter rule.
 */
export function withPresentStarters<T extends LoadedRules>(
  loaded: T,
  presentVersion: (rule: AlertingRuleOptions, starter: Starter) => RuleOptions | undefined,
): T {
  const upgrade = (rule: RuleOptions): RuleOptions[] => {
    if (rule.kind !== 'alert') return [rule]
    const starter = recognizeStarter(rule)
    if (starter === null) return [rule]
    if (loaded.config.builtInRules.disabled.includes(rule.name)) return []

    const present = presentVersion(rule, starter)
    return [present === undefined ? rule : { ...present, position: rule.position, origin: 'starter' }]
  }
  const groups = loaded.groups.map((group) => {
    const rules = group.rules.flatMap(upgrade)
    // A reload skips the groups that are the same objects as before
    return group.rules.every((rule, i) => rule === rules[i]) ? group : { ...group, rules }
  })
  return { ...loaded, groups }
}

/** The part of `offered` that is neither turned off nor replaced by a rule of the same name. */
export function missingGroups({ config, groups }: LoadedRules, offered: readonly RuleGroup[]): RuleGroup[] {
  const unwanted = new Set([...operatorRules(groups).map(({ name }) => name), ...config.builtInRules.disabled])
  return offered
    .map((group) => ({
      ...group,
      rules: group.rules
        .filter(({ name }) => !unwanted.has(name))
        .map((rule) => ({ ...rule, origin: 'built-in' as const })),
    }))
    .filter(({ rules }) => rules.length > 0)
}

/** @param added a result of `missingGroups`. */
export function withGroups<T extends LoadedRules>(loaded: T, added: readonly RuleGroup[]): T {
  const groups = [...loaded.groups]
  const newNames: string[] = []
  for (const group of added) {
    // Joining the starter rules of the same group keeps the checksum, which the nodes of an older release compare
    const index = groups.findIndex(
      ({ name, rules }) => name === group.name && rules.some(({ origin }) => origin === 'starter'),
    )
    const host = groups[index]
    if (host === undefined) {
      groups.push(group)
      // A node of an older release lacks the groups of services. They can wait for its upgrade, whereas another
      // checksum would report the configurations as different
      if (group.needsMetric === undefined) newNames.push(group.name)
    } else groups[index] = { ...host, rules: [...host.rules, ...group.rules] }
  }
  return { ...loaded, groups, sharedChecksum: checksumWithNames(loaded.sharedChecksum, newNames) }
}

/**
 * Nodes with equal checksums are assumed to have the same groups and jobs. So additions must change the checksum, or
 * one could be assigned to a node that lacks it.
 */
export function checksumWithNames(checksum: number, names: readonly string[]): number {
  const bytes = utf8Bytes(names.join('\0'))
  return crc32c(bytes, 0, bytes.length, checksum)
}

/** Lets rules that arrive after the files, by the API or from Kubernetes, replace built-in ones too. */
export function withoutReplacedRules(groups: readonly RuleGroup[]): readonly RuleGroup[] {
  const isBuiltIn = ({ origin }: RuleOptions): boolean => origin === 'built-in'
  if (!groups.some(({ rules }) => rules.some(isBuiltIn))) return groups

  const ownNames = new Set(operatorRules(groups).flatMap((rule) => (isBuiltIn(rule) ? [] : rule.name)))
  const isReplaced = (rule: RuleOptions): boolean => isBuiltIn(rule) && ownNames.has(rule.name)
  return groups.map((group) =>
    group.rules.some(isReplaced) ? { ...group, rules: group.rules.filter((rule) => !isReplaced(rule)) } : group,
  )
}

/** A tenant's rule sees only that tenant's series, so it replaces nothing. */
function operatorRules(groups: readonly RuleGroup[]): RuleOptions[] {
  return groups.flatMap(({ owner, rules }) => (owner === undefined ? rules : []))
}
