// Completes a configuration with what teams have written: it restricts their PrometheusRules to their tenants, and adds the saved groups.
import type { Logger } from '../../base/logger.ts'
import type { MetricFamily } from '../../base/metrics.ts'
import { mergePairs } from '../../model/label-changes.ts'
import { labelValue } from '../../model/labels.ts'
import type { RuleGroup } from '../../rules/options.ts'
import type { Loaded } from '../prometheus/configuration.ts'
import type { SavedGroups } from './saved-groups.ts'

export type TeamRuleDependencies = Readonly<{
  saved: SavedGroups
  /** The label whose values are the tenants; '' if there are none. It may change at any time. */
  scopeLabel: () => string
  /** --kubernetes.monitors.unrestricted-rule-namespaces. Empty: all, with a warning. */
  unrestricted: readonly string[]
  logger: Logger
}>

export class TeamRules {
  readonly saved: SavedGroups
  readonly #deps: TeamRuleDependencies
  readonly #warnedNamespaces = new Set<string>()
  #label = ''
  /** Keeps unchanged groups the same objects. */
  #restricted = new WeakMap<RuleGroup, RuleGroup>()
  #invalid = 0

  constructor(deps: TeamRuleDependencies) {
    this.saved = deps.saved
    this.#deps = deps
  }

  /** Whether the label of tenants has changed since `addTo`. */
  get isOutdated(): boolean {
    return this.#deps.scopeLabel() !== this.#label
  }

  addTo(loaded: Loaded): Loaded {
    const label = this.#deps.scopeLabel()
    if (label !== this.#label) this.#restricted = new WeakMap()
    this.#label = label
    this.saved.configure(loaded.config.global.metricNameValidationScheme, label)
    const all = this.saved.list()
    const valid = all.flatMap(({ group }) => group ?? [])
    this.#invalid = all.length - valid.length
    return { ...loaded, groups: [...loaded.groups.map((group) => this.#restrict(group)), ...valid] }
  }

  metrics(): MetricFamily[] {
    const help = 'Saved rule groups that are not evaluated, because they have become invalid.'
    return [
      { name: 'promhive_saved_rule_groups_invalid', help, kind: 'gauge', samples: [{ suffix: '', labels: [], value: this.#invalid }] },
    ]
  }

  #restrict(group: RuleGroup): RuleGroup {
    const { unrestricted } = this.#deps
    const { namespace, owner = [] } = group
    if (namespace === undefined || this.#label === '' || labelValue(owner, this.#label) !== '') return group
    if (unrestricted.length === 0) this.#warn(namespace)
    if (unrestricted.length === 0 || unrestricted.includes('*') || unrestricted.includes(namespace)) return group
    if (!this.#restricted.has(group)) this.#restricted.set(group, { ...group, owner: mergePairs(owner, [this.#label, namespace]) })
    return this.#restricted.get(group)!
  }

  #warn(namespace: string): void {
    if (this.#warnedNamespaces.has(namespace)) return
    this.#warnedNamespaces.add(namespace)
    this.#deps.logger.warn(
      { namespace },
      'The PrometheusRules of a namespace can read and write all tenants: set --kubernetes.monitors.unrestricted-rule-namespaces',
    )
  }
}
