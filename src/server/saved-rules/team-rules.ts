// Completes a configuration with what teams have written: it restricts their PrometheusRules to their tenants, and adds
// the saved groups.
//
// A PrometheusRule is a resource in Kubernetes, and its namespace becomes its tenant. Saved groups were written through
// the ruler API. A group's `owner` is the label set that names its tenant.
import { manualTopics } from '../../../protocols/http/manual-topics.ts'
import type { MonitorsStatus, MonitorStatus } from '../../../protocols/http/monitor-responses.ts'
import type { Notifications } from '../../web/api/prometheus/notifications.ts'
import type { Logger } from '../../core/base/logger.ts'
import { singleMetric, type MetricFamily } from '../../core/base/metrics.ts'
import { mergePairs } from '../../core/model/label-changes.ts'
import { labelValue } from '../../core/model/labels.ts'
import type { RuleGroup } from '../../alerting/rules/options.ts'
import { resourceFilePrefix } from '../../alerting/rules/slots.ts'
import { withoutReplacedRules } from '../../config/built-in-rules/adding.ts'
import type { Loaded } from '../../config/loaded.ts'
import { resourcesOverLimits } from './rule-limits.ts'
import type { SavedGroups } from './saved-groups.ts'

export type TeamRuleDependencies = Readonly<{
  saved: SavedGroups
  /** The label whose values are the tenants; '' if there are none. It may change at any time. */
  scopeLabel: () => string
  /**
   * The namespaces of --kubernetes.monitors.unrestricted-rule-namespaces, where '*' stands for all. If the list is
   * empty, `trustedByDefault` applies, with a warning for each other namespace.
   */
  unrestricted: readonly string[]
  trustedByDefault: readonly string[]
  notices: Pick<Notifications, 'add' | 'remove'>
  logger: Logger
}>

const restrictedNotice = 'PrometheusRules are restricted to the tenant of their namespace.'
const restrictedWarning =
  'The PrometheusRules of a namespace reach only its tenant: list those that watch the whole cluster in --kubernetes.monitors.unrestricted-rule-namespaces'

export class TeamRules {
  readonly saved: SavedGroups
  readonly #deps: TeamRuleDependencies
  readonly #warnedNamespaces = new Set<string>()
  #scopeLabel = ''
  /** Caches the results of `#restrict`, so that an unchanged group stays the same object. */
  #restricted = new WeakMap<RuleGroup, RuleGroup>()
  /** The number of saved groups that are left out because they are invalid. */
  #invalidGroupCount = 0
  /** Why PrometheusRules are left out, by their file. */
  #overLimits: ReadonlyMap<string, string> = new Map()

  constructor(deps: TeamRuleDependencies) {
    this.saved = deps.saved
    this.#deps = deps
  }

  /** Whether the label of tenants has changed since `addTo`. */
  get isOutdated(): boolean {
    return this.#deps.scopeLabel() !== this.#scopeLabel
  }

  async addTo(loaded: Loaded): Promise<Loaded> {
    const label = this.#deps.scopeLabel()
    if (label !== this.#scopeLabel) {
      this.#restricted = new WeakMap()
      this.#warnedNamespaces.clear()
      this.#deps.notices.remove(restrictedNotice)
    }
    this.#scopeLabel = label

    this.saved.configure(loaded.config.global.metricNameValidationScheme, label)
    const savedGroups = await this.saved.list()
    const validGroups = savedGroups.flatMap(({ group }) => group ?? [])
    this.#invalidGroupCount = savedGroups.length - validGroups.length

    const groups = [...loaded.groups.map((group) => this.#restrict(group)), ...validGroups]
    const overLimits = resourcesOverLimits(groups, label, loaded.tenantLimits)
    for (const [file, err] of overLimits)
      if (!this.#overLimits.has(file)) this.#deps.logger.error({ file, err }, 'A PrometheusRule is not evaluated')
    this.#overLimits = overLimits
    return { ...loaded, groups: withoutReplacedRules(groups.filter(({ file }) => !overLimits.has(file))) }
  }

  /** Marks the PrometheusRules that exceed a limit of their tenant. */
  withRejections(status: MonitorsStatus | null): MonitorsStatus | null {
    if (status === null || this.#overLimits.size === 0) return status

    const resources = status.resources.map((resource): MonitorStatus => {
      const reason = this.#overLimits.get(`${resourceFilePrefix}${resource.namespace}/${resource.name}`)
      if (resource.kind !== 'PrometheusRule' || reason === undefined) return resource
      return { ...resource, state: 'rejected', reason, ruleGroups: 0 }
    })
    const rejected = resources.filter(({ state }) => state === 'rejected')
    const others = resources.filter(({ state }) => state !== 'rejected')
    return { ...status, resources: [...rejected, ...others] }
  }

  metrics(): MetricFamily[] {
    return [
      singleMetric(
        'gauge',
        'promhive_saved_rule_groups_invalid',
        'Saved rule groups that are not evaluated, because they have become invalid.',
        this.#invalidGroupCount,
      ),
      singleMetric(
        'gauge',
        'promhive_rule_resources_over_limit',
        'PrometheusRules that are not evaluated, because they exceed a limit of their tenant.',
        this.#overLimits.size,
      ),
    ]
  }

  /** Gives a group of a PrometheusRule its namespace as tenant, unless that namespace is unrestricted. */
  #restrict(group: RuleGroup): RuleGroup {
    const { unrestricted, trustedByDefault } = this.#deps
    const { namespace, owner = [] } = group
    if (namespace === undefined || this.#scopeLabel === '') return group

    const isFlagMissing = unrestricted.length === 0
    const trusted = isFlagMissing ? trustedByDefault : unrestricted
    if (trusted.includes('*') || trusted.includes(namespace)) return group

    // Nobody has chosen this restriction, and it may keep alerts for the whole cluster from firing
    const hadTenant = labelValue(owner, this.#scopeLabel) !== ''
    if (isFlagMissing && !hadTenant) this.#warnOnce(namespace)

    if (!this.#restricted.has(group))
      this.#restricted.set(group, {
        ...group,
        owner: mergePairs(owner, [this.#scopeLabel, namespace]),
        // Series limits then apply to the results of its rules
        isLimited: true,
      })
    return this.#restricted.get(group)!
  }

  #warnOnce(namespace: string): void {
    if (this.#warnedNamespaces.has(namespace)) return
    this.#warnedNamespaces.add(namespace)
    this.#deps.logger.warn({ namespace }, restrictedWarning)
    this.#deps.notices.add(
      restrictedNotice,
      [restrictedWarning, `Restricted: ${[...this.#warnedNamespaces].join(', ')}`],
      manualTopics.rulesOfNamespaces,
    )
  }
}
