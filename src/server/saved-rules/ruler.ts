// Answers the ruler API: checks rule groups and the limits of their tenants, and saves them.
//
// A saved group is a versioned YAML document, addressed by tenant ('' for none), namespace and name. Groups from rule
// files and from Kubernetes' PrometheusRules have no field `saved`, and cannot be changed here.
import type { GroupAddress, GroupChange, RulerBackend } from '../../web/api/prometheus/rules/ruler-routes.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { joinName } from '../../config/saved/kinds.ts'
import type { DocumentKey } from '../../config/saved/store.ts'
import { repeatedObjective } from '../../config/objectives/section.ts'
import { quote } from '../../core/model/labels.ts'
import { limitOfTenant } from '../../config/tenant-limits.ts'
import type { PromqlFeatures } from '../../promql/ast.ts'
import type { RuleGroup } from '../../alerting/rules/options.ts'
import { DumpMap, printYamlSteps, type Dump } from '../../core/schema/dump.ts'
import { printProblem } from '../../core/schema/problem.ts'
import { withListItem, withoutListItem } from '../../core/yaml/list-edit.ts'
import type { Loaded } from '../../config/loaded.ts'
import { changedFields } from './rule-changes.ts'
import { countRules, limitProblem, noRuleLimit, tenantOf } from './rule-limits.ts'
import type { CheckedGroup, SavedGroup, SavedGroups } from './saved-groups.ts'

export type RulerDependencies = Readonly<{
  savedGroups: SavedGroups
  settings: Readonly<{ promql: PromqlFeatures }>
  /** The configuration in use. */
  loaded: () => Loaded
  /** The label whose values are the tenants; '' if there are none. */
  scopeLabel: () => string
  /** Resolves when this node has applied all saved groups. */
  refreshRules: () => Promise<void>
}>

const nameCharsMax = 255
const problemsShown = 10
/** These names cannot be segments of a URL's path. */
const reservedNames = ['', '.', '..']

const keyOf = ({ tenant, namespace, name }: GroupAddress): DocumentKey => ({
  owner: tenant,
  name: joinName(namespace, name),
})
const refusal = (why: string): PromhiveError => new PromhiveError('BAD_REQUEST', `cannot save the rule group: ${why}`)

/** A tenant's saved groups, also those that are not applied yet, and the running groups of its PrometheusRules. */
export async function groupsOf(
  deps: Pick<RulerDependencies, 'savedGroups' | 'loaded' | 'scopeLabel'>,
  tenant: string,
): Promise<RuleGroup[]> {
  const savedGroups = await deps.savedGroups.list(tenant)
  const validSavedGroups = savedGroups.flatMap(({ group }) => group ?? [])
  const label = deps.scopeLabel()
  const resourceGroups = deps
    .loaded()
    .groups.filter((group) => group.saved === undefined && tenantOf(group, label) === tenant)
  return [...validSavedGroups, ...resourceGroups]
}

export function rulerBackend(deps: RulerDependencies): RulerBackend {
  const { savedGroups: groups } = deps
  const { store } = groups

  // Saves what `edit` makes of the group's current text, where null removes the group. Returns the new version once
  // this node has applied it
  const saveAndApply = async (
    change: GroupChange,
    name: string,
    edit: Parameters<SavedGroups['change']>[1],
  ): Promise<string> => {
    // `expected` is the version on which the client has based its change
    const version = await groups.change(
      { ...keyOf({ ...change, name }), author: change.author, expected: change.expected },
      edit,
    )
    await deps.refreshRules()
    return version
  }

  return {
    list: async (tenant) => (await groups.list(tenant)).map(({ data }) => data),
    // Prints the groups as YAML: a map from each namespace to its groups
    async printed(tenant, namespace) {
      const chosen = (await groups.list(tenant)).filter(
        ({ data }) => namespace === undefined || data.namespace === namespace,
      )
      const byNamespace = Map.groupBy(chosen, ({ data }) => data.namespace)
      const document = new DumpMap(
        Array.from(byNamespace, ([name, namespaceGroups]) => [name, namespaceGroups.map(dumpOf)]),
      )
      return groups.inSlices(printYamlSteps(document))
    },
    source: (address) => store.get(keyOf(address)),
    versions: (address) => store.versions(keyOf(address)),
    earlier: (address, version) => store.text(keyOf(address), version),
    async save(change, text) {
      const checked = await parse(deps, change, text)
      const { name } = checked.group
      return { name, version: await saveAndApply(change, name, () => withinLimits(deps, change, checked)) }
    },
    // Adds or replaces one rule. `text` is a group with only that rule. A `replacedIndex` of null appends the rule
    async saveRule(change, text, replacedIndex) {
      const { name, rules } = (await parse(deps, change, text)).group
      if (rules.length > 1) throw refusal('expected a single rule')

      const newRule = rules[0]!
      // The rule's position in the saved group, which `edit` sets
      let index = 0
      // `currentText` is null for a new group
      const edit = async (currentText: string | null): Promise<CheckedGroup> => {
        const { rules: allRules, labels } =
          currentText === null ? { rules: [], labels: [] } : (await parse(deps, change, currentText)).group
        // The rules of its objectives are not in the text
        const currentRules = allRules.filter(({ origin }) => origin === undefined)
        if (replacedIndex === null && currentRules.some((rule) => rule.name === newRule.name))
          throw refusal(`it already has a rule ${quote(newRule.name)}. Choose another name, or edit that rule`)

        index = Math.min(replacedIndex ?? Infinity, currentRules.length)
        // Only the changed fields are rewritten, so that the rest keeps its spelling and comments
        const changed = changedFields(currentRules[index], newRule, labels, deps.settings.promql)
        const newText =
          currentText === null ? text : await groups.inSlices(withListItem(currentText, 'rules', index, text, changed))
        if (newText === null)
          throw refusal('this rule cannot be changed alone, because of YAML anchors. Edit the whole group')
        return withinLimits(deps, change, await parse(deps, change, newText))
      }

      const version = await saveAndApply(change, name, edit)
      return { name, version, index }
    },
    removeRule: (change, name, index) =>
      saveAndApply(change, name, async (currentText) => {
        const { rules, objectives } = (await parse(deps, change, currentText!)).group
        const ruleCount = rules.filter(({ origin }) => origin === undefined).length
        if (index >= ruleCount) throw new PromhiveError('NOT_FOUND', `cannot delete rule ${index}: it does not exist`)
        if (ruleCount === 1 && objectives === undefined) return null

        const newText = await groups.inSlices(withoutListItem(currentText!, 'rules', index))
        if (newText === null)
          throw refusal('this rule cannot be deleted alone, because of YAML anchors. Edit the whole group')
        return parse(deps, change, newText)
      }),
    remove: async (change, name) => void (await saveAndApply(change, name, async () => null)),
  }
}

/** A group that cannot be read is listed without rules, so that tools can replace or delete it. */
const dumpOf = ({ printed, data }: SavedGroup): Dump =>
  printed ?? new DumpMap(Object.entries({ name: data.name, rules: [] }))

type ValidGroup = CheckedGroup & Readonly<{ group: RuleGroup }>

async function parse(
  { savedGroups, scopeLabel }: RulerDependencies,
  { tenant, namespace }: GroupChange,
  text: string,
): Promise<ValidGroup> {
  const tenantLabels = tenant === '' ? [] : [scopeLabel(), tenant]
  const checked = await savedGroups.check(text, tenantLabels)
  const { group, problems } = checked
  if (group === null || problems.length > 0)
    throw refusal(problems.slice(0, problemsShown).map(printProblem).join('\n'))

  // Both become segments of a URL
  for (const name of [namespace, group.name])
    if (reservedNames.includes(name) || !name.isWellFormed() || name.length > nameCharsMax)
      throw refusal(`its name and namespace must have 1 to ${nameCharsMax} characters, and must not be "." or ".."`)
  return { ...checked, group }
}

/**
 * Returns `checked`, or throws if saving it in place of its earlier version would repeat an objective of the tenant, or
 * exceed its limits.
 */
async function withinLimits(
  deps: RulerDependencies,
  { tenant, namespace }: GroupChange,
  checked: ValidGroup,
): Promise<ValidGroup> {
  const { group } = checked
  if (tenant === '' && group.objectives === undefined) return checked
  const currentGroups = await groupsOf(deps, tenant)
  const otherGroups = currentGroups.filter(({ saved, name }) => saved?.namespace !== namespace || name !== group.name)
  const repetition = repeatedObjective(group, otherGroups)
  if (repetition !== null) throw refusal(repetition)
  if (tenant === '') return checked

  const limit = limitOfTenant(deps.loaded().tenantLimits, tenant)
  const newRuleCount = countRules([group, ...otherGroups])

  // A change that adds no rules is exempt from `rulesMax`. So after that limit was lowered, the tenant can still
  // correct and remove rules
  const addsRules = newRuleCount > countRules(currentGroups)
  const appliedLimit = addsRules ? limit : { ...limit, rulesMax: noRuleLimit }
  const problem = limitProblem(tenant, appliedLimit, [group], newRuleCount)
  if (problem !== null) throw refusal(problem)
  return checked
}
