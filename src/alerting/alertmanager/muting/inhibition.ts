// Inhibition: alerts that mute other alerts. Source alerts are indexed by the values of a rule's `equal` labels, so
// that a look-up costs the same however many there are.
// Source: alertmanager inhibit/inhibit.go.
import { labelValue, type Labels } from '../../../core/model/labels.ts'
import type { CompiledMatcher } from '../../../core/model/matching.ts'
import { isResolved, type Alert, type AlertIdentity } from '../alerts/alert.ts'
import { matchesAll } from '../matching/matchers.ts'
import { ruleIndex } from './rule-index.ts'

export type InhibitRuleOptions = Readonly<{
  name: string
  sourceMatchers: readonly CompiledMatcher[]
  targetMatchers: readonly CompiledMatcher[]
  /** Labels whose values must agree; missing ones are empty. */
  equal: readonly string[]
  /**
   * The label that names an alert's tenant. A source alert that has it inhibits only alerts with the same value. A
   * source alert without it inhibits the alerts of all tenants.
   */
  tenantLabel?: string
}>

/** The tenant of an alert that lacks the tenant label. */
const noTenant = ''

class InhibitRule {
  readonly options: InhibitRuleOptions
  /** Source alerts by their tenant and the values of `equal`, then by the alert's key. */
  readonly #sources = new Map<string, Map<string, Alert>>()
  constructor(options: InhibitRuleOptions) {
    this.options = options
  }
  add(alert: Alert): void {
    const { labels, key } = alert.identity
    const sourcesKey = this.#sourcesKey(labels, this.#tenantOf(labels))
    const sources = this.#sources.get(sourcesKey)
    if (sources === undefined) this.#sources.set(sourcesKey, new Map([[key, alert]]))
    else sources.set(key, alert)
  }
  /**
   * The source that inhibits an alert with these labels.
   * If an alert matches both sides of the rule, other alerts that match both sides do not inhibit it.
   */
  sourceFor(labels: Labels, nowMs: number): Alert | null {
    const tenant = this.#tenantOf(labels)
    const source = this.#sourceOfTenant(tenant, labels, nowMs)
    if (source !== null || tenant === noTenant) return source
    return this.#sourceOfTenant(noTenant, labels, nowMs)
  }

  #sourceOfTenant(tenant: string, labels: Labels, nowMs: number): Alert | null {
    const sources = this.#sources.get(this.#sourcesKey(labels, tenant))
    if (sources === undefined) return null
    const { sourceMatchers, targetMatchers } = this.options
    const isAlsoSource = matchesAll(sourceMatchers, labels)
    for (const source of sources.values()) {
      if (isResolved(source, nowMs)) continue
      if (isAlsoSource && matchesAll(targetMatchers, source.identity.labels)) continue
      return source
    }
    return null
  }
  sweep(nowMs: number): void {
    for (const [sourcesKey, sources] of this.#sources) {
      for (const [key, source] of sources) if (isResolved(source, nowMs)) sources.delete(key)
      if (sources.size === 0) this.#sources.delete(sourcesKey)
    }
  }
  #tenantOf(labels: Labels): string {
    return labelValue(labels, this.options.tenantLabel ?? '')
  }
  /** The key in `#sources`. */
  #sourcesKey(labels: Labels, tenant: string): string {
    return JSON.stringify(this.options.equal.map((name) => labelValue(labels, name))) + tenant
  }
}

/** Why an alert is inhibited: the source alert and the rule. */
export type Inhibition = Readonly<{ source: AlertIdentity; rule: InhibitRuleOptions }>

/**
 * The rules in which an alert is a source, and those in which it is a target.
 * They can be cached, because the labels of an alert never change.
 */
type Roles = Readonly<{ source: readonly InhibitRule[]; target: readonly InhibitRule[] }>

export class Inhibitor {
  readonly #rules: readonly InhibitRule[]
  /** Finds the rules whose source matchers match an alert's labels. */
  readonly #findSourceRules: (labels: Labels) => readonly InhibitRule[]
  /** Finds the rules whose target matchers match them. */
  readonly #findTargetRules: (labels: Labels) => readonly InhibitRule[]
  readonly #rolesCache = new WeakMap<AlertIdentity, Roles>()
  constructor(rules: readonly InhibitRuleOptions[]) {
    this.#rules = rules.map((options) => new InhibitRule(options))
    this.#findSourceRules = ruleIndex(this.#rules, ({ options }) => options.sourceMatchers)
    this.#findTargetRules = ruleIndex(this.#rules, ({ options }) => options.targetMatchers)
  }
  /** To be called with every alert that is new or changed, before anyone is notified. */
  add(alert: Alert): void {
    if (this.#rules.length === 0) return
    for (const rule of this.#rolesOf(alert.identity).source) rule.add(alert)
  }
  inhibitionOf(target: AlertIdentity, nowMs: number): Inhibition | null {
    if (this.#rules.length === 0) return null
    for (const rule of this.#rolesOf(target).target) {
      const source = rule.sourceFor(target.labels, nowMs)
      if (source !== null) return { source: source.identity, rule: rule.options }
    }
    return null
  }
  #rolesOf(alert: AlertIdentity): Roles {
    const cached = this.#rolesCache.get(alert)
    if (cached !== undefined) return cached
    const source = this.#findSourceRules(alert.labels)
    const target = this.#findTargetRules(alert.labels)
    const roles = source.length === 0 && target.length === 0 ? noRoles : { source, target }
    this.#rolesCache.set(alert, roles)
    return roles
  }
  /** Forgets resolved sources. */
  sweep(nowMs: number): void {
    for (const rule of this.#rules) rule.sweep(nowMs)
  }
}

const noRoles: Roles = { source: [], target: [] }
