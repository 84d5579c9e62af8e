// Answers the ruler API: checks rule groups and the limits of their tenants, and saves them.
import type { GroupAddress, GroupChange, RulerBackend } from '../../api/prometheus/rules/ruler-routes.ts'
import { PromhiveError } from '../../base/errors.ts'
import { parseRuleGroup } from '../../config/rule-files.ts'
import { joinName } from '../../documents/kinds.ts'
import type { DocumentChange, DocumentKey } from '../../documents/store.ts'
import { printDuration } from '../../model/duration.ts'
import { quote } from '../../model/labels.ts'
import { limitOfTenant } from '../../config/tenant-limits.ts'
import type { RuleGroup } from '../../rules/options.ts'
import { DumpMap, printYaml, type Dump } from '../../schema/dump.ts'
import { printProblem } from '../../schema/problem.ts'
import { withListItem } from '../../yaml/list-edit.ts'
import type { Loaded } from '../prometheus/configuration.ts'
import type { SavedGroup, SavedGroups } from './saved-groups.ts'

export type RulerDependencies = Readonly<{
  savedGroups: SavedGroups
  loaded: () => Loaded
  /** The label whose values are the tenants; '' if there are none. */
  scopeLabel: () => string
  /** Resolves when this node has applied all saved groups. */
  refreshRules: () => Promise<void>
}>

const nameCharsMax = 255
const problemsShown = 10

const keyOf = ({ tenant, namespace, name }: GroupAddress): DocumentKey => ({ owner: tenant, name: joinName(namespace, name) })
const refusal = (why: string): PromhiveError => new PromhiveError('BAD_REQUEST', `cannot save the rule group: ${why}`)

export const countRules = (groups: readonly SavedGroup[]): number => groups.reduce((sum, { group }) => sum + (group?.rules.length ?? 0), 0)

export function rulerBackend(deps: RulerDependencies): RulerBackend {
  const { savedGroups: groups } = deps
  const { store } = groups
  const apply = async (change: GroupChange, name: string, edit: DocumentChange['edit']): Promise<string> => {
    const version = await store.change({ ...keyOf({ ...change, name }), author: change.author, expected: change.expected, edit })
    await deps.refreshRules()
    return version
  }
  return {
    list: (tenant) => groups.list(tenant).map(({ data }) => data),
    printed(tenant, namespace) {
      const chosen = groups.list(tenant).filter(({ data }) => namespace === undefined || data.namespace === namespace)
      const byNamespace = Map.groupBy(chosen, ({ data }) => data.namespace)
      return printYaml(new DumpMap(Array.from(byNamespace, ([name, its]) => [name, its.map(dumpOf)])))
    },
    source: (address) => store.get(keyOf(address)),
    versions: (address) => store.versions(keyOf(address)),
    earlier: (address, version) => store.text(keyOf(address), version),
    async save(change, text) {
      const group = parse(deps, change, text)
      const edit = (): string => {
        checkLimits(deps, change, group)
        return text
      }
      return { name: group.name, version: await apply(change, group.name, edit) }
    },
    async saveRule(change, text, replaced) {
      const { name, rules } = parse(deps, change, text)
      if (rules.length > 1) throw refusal('expected a single rule')
      let index = 0
      const edit = (current: string | null): string => {
        const present = current === null ? [] : parse(deps, change, current).rules
        if (replaced === null && present.some((rule) => rule.name === rules[0]!.name))
          throw refusal(`it already has a rule ${quote(rules[0]!.name)}. Choose another name, or edit that rule`)
        index = Math.min(replaced ?? Infinity, present.length)
        const next = current === null ? text : withListItem(current, 'rules', index, text)
        if (next === null) throw refusal('this rule cannot be changed alone, because of YAML anchors. Edit the whole group')
        checkLimits(deps, change, parse(deps, change, next))
        return next
      }
      const version = await apply(change, name, edit)
      return { name, version, index }
    },
    remove: async (change, name) => void (await apply(change, name, () => null)),
  }
}

/** A group that cannot be read is listed without rules, so that tools can replace or delete it. */
const dumpOf = ({ printed, data }: SavedGroup): Dump => printed ?? new DumpMap(Object.entries({ name: data.name, rules: [] }))

function parse({ savedGroups, scopeLabel }: RulerDependencies, { tenant, namespace }: GroupChange, text: string): RuleGroup {
  const { group, problems } = parseRuleGroup(text, 'group', { ...savedGroups.checks, owner: tenant === '' ? [] : [scopeLabel(), tenant] })
  if (group === null || problems.length > 0) throw refusal(problems.slice(0, problemsShown).map(printProblem).join('\n'))
  // Both become segments of a URL
  for (const name of [namespace, group.name])
    if (/^\.{0,2}$/.test(name) || !name.isWellFormed() || name.length > nameCharsMax)
      throw refusal(`its name and namespace must have 1 to ${nameCharsMax} characters, and must not be "." or ".."`)
  return group
}

function checkLimits({ savedGroups, loaded }: RulerDependencies, { tenant, namespace }: GroupChange, group: RuleGroup): void {
  if (tenant === '') return
  const { rulesMax, ruleIntervalMsMin } = limitOfTenant(loaded().tenantLimits, tenant)
  if (group.intervalMs !== null && group.intervalMs < ruleIntervalMsMin)
    throw refusal(`the interval of the tenant ${quote(tenant)} must be at least ${printDuration(ruleIntervalMsMin)}`)
  const present = savedGroups.list(tenant)
  const count = countRules(present.filter(({ data }) => data.namespace !== namespace || data.name !== group.name)) + group.rules.length
  // After a limit was lowered, the tenant can still correct and remove rules
  if (rulesMax > 0 && count > Math.max(rulesMax, countRules(present)))
    throw refusal(`the tenant ${quote(tenant)} would have ${count} rules, and its limit is ${rulesMax}`)
}
