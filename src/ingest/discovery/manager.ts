// Runs the discovery sections of a configuration. Equal sections run once, even if several jobs have them.
// A reload restarts only changed sections.
//
//   sections of a set ─▶ providers ─▶ groups by source ─▶ at most every `updateIntervalMs` ─▶ onGroups(set, its groups)
//
// A section is one entry of a list such as `dns_sd_configs`. A set is the name of whatever has such lists: a scrape job
// or an entry of `alertmanagers`. Groups are target groups, and a source is the name of a group. A provider is a
// running section. A trouble is a problem that the status pages show.
import { sameValue } from '../../core/base/secret.ts'
import { messageOf } from '../../core/base/errors.ts'
import { addTo } from '../../core/base/multi-map.ts'
import { labelsEqual } from '../../core/model/labels.ts'
import type { TargetGroup } from '../../core/model/target-group.ts'
import type { Timer } from '../../core/ports/clock.ts'
import type { DiscoveryPorts, Mechanism } from './mechanism.ts'
import { type DiscoveryConfig, openMechanism } from './open.ts'

/** One running discovery section. */
type Provider = {
  readonly config: DiscoveryConfig
  /** The `groupingKey` of the section, to find equal sections quickly. */
  readonly key: string
  readonly mechanism: Mechanism
  /** The first set that contained the section. It is a label of the section's metrics. */
  readonly firstSet: string
  /**
   * Groups by the mechanism's source. Each group has a source that is unique over all providers, and is the same object
   * until it changes.
   */
  readonly groups: Map<string, TargetGroup>
  /** Whether the provider has reported any result yet. */
  hasResult: boolean
  /** Groups of the provider that this one replaces. They are used until this one has found groups itself. */
  inherited: readonly TargetGroup[] | null
  /** Drops `inherited` if this provider has found nothing after one update interval. */
  inheritanceTimer: Timer | null
  /** The sets that contain the section. */
  sets: Set<string>
  /** Unique among the manager's providers. It makes the sources of their groups unique. */
  readonly number: number
  /** The current problems, by the part of the section that they concern, such as a file. */
  readonly troubles: Map<string, Readonly<{ reason: string; sinceMs: number }>>
}

/** A problem that prevents a section from finding new targets. Its last targets are kept. */
export type DiscoveryTrouble = Readonly<{ set: string; mechanism: string; reason: string; sinceMs: number }>

/** The wait before the first update. While updates continue, waits increase up to the manager's interval. */
const firstWaitMs = 100
const waitGrowth = 1.5
/** The most problems per section that status pages get. A section may have a part for each service of a registry. */
const troublesMax = 100
/** A section that has been failing for longer than this may lack new targets. */
const troubleMsMax = 60_000
/** The wait before a section that could not be opened is tried again, because its files may have become readable. */
const reopenMs = 10_000

type ManagerPorts = Omit<DiscoveryPorts, 'trouble'>

export class DiscoveryManager {
  readonly #name: string
  readonly #ports: ManagerPorts
  readonly #updateIntervalMs: number
  readonly #onGroups: (set: string, groups: readonly TargetGroup[]) => void
  #providers: Provider[] = []
  #nextProviderNumber = 0
  #sets = new Set<string>()
  /** The sets whose groups must be sent again. */
  readonly #dirtySets = new Set<string>()
  #sendTimer: Timer | null = null
  /** When groups were last sent, on the monotonic clock. */
  #lastSentMs = -Infinity
  #waitMs = firstWaitMs
  /** Problems of sections that could not be opened. */
  #openFailures: DiscoveryTrouble[] = []
  #reopenTimer: Timer | null = null
  /** True during `apply`, which sends all updates at its end. */
  #isApplying = false

  /** @param name `scrape` or `notify`, a label of the metrics. */
  constructor(
    name: string,
    ports: ManagerPorts,
    updateIntervalMs: number,
    onGroups: (set: string, groups: readonly TargetGroup[]) => void,
  ) {
    this.#name = name
    this.#ports = ports
    this.#updateIntervalMs = updateIntervalMs
    this.#onGroups = onGroups
    const { metrics } = ports
    // Calling `labels` creates the series, so that they are exported before their first use
    metrics.failedConfigs.labels(name)
    for (const counter of [metrics.receivedUpdates, metrics.updates, metrics.updatesDelayed]) counter.labels(name)
  }

  /**
   * Replaces the discovered sets, and immediately sends each set its known groups. A section that replaces a changed
   * one of the same kind keeps the old groups until it has found its own, for at most one update interval. So changing
   * a secret does not interrupt all series.
   * @param all false sends groups only to sets that are new or have other sections than before.
   */
  apply(sets: ReadonlyMap<string, readonly DiscoveryConfig[]>, { all = true } = {}): void {
    const oldProviders = this.#providers
    const oldSetsByProvider = new Map(oldProviders.map((provider) => [provider, provider.sets]))
    const { providers, newProviders } = this.#assignProviders(sets)

    const { clock, metrics } = this.#ports
    this.#reopenTimer?.cancel()
    if (this.#openFailures.length > 0) this.#reopenTimer = clock.after(reopenMs, () => this.apply(sets, { all: false }))
    metrics.failedConfigs.labels(this.#name).set(this.#openFailures.length)
    this.#providers = [...providers]
    const removedProviders = oldProviders.filter((provider) => !providers.has(provider))

    // A set has changed if it has gained or lost a provider, or is new
    const changedSets = new Set<string>()
    for (const provider of providers)
      for (const set of provider.sets) if (!oldSetsByProvider.get(provider)?.has(set)) changedSets.add(set)
    for (const [provider, oldSets] of oldSetsByProvider)
      for (const set of oldSets) if (!provider.sets.has(set)) changedSets.add(set)
    for (const set of sets.keys()) if (!this.#sets.has(set)) changedSets.add(set)

    for (const set of this.#sets) {
      if (sets.has(set)) continue
      this.#dirtySets.delete(set)
      metrics.discoveredTargets.remove(this.#name, set)
      metrics.lastUpdate.remove(this.#name, set)
    }
    this.#sets = new Set(sets.keys())
    if (all) this.#dirtySets.clear()
    for (const set of sets.keys()) if (all || changedSets.has(set)) this.#dirtySets.add(set)

    this.#isApplying = true
    this.#startProviders(newProviders, removedProviders, oldSetsByProvider)
    // Close the old providers last, so that Kubernetes watches which a new provider shares stay open
    for (const provider of removedProviders) this.#close(provider)
    this.#isApplying = false

    this.#waitMs = firstWaitMs
    this.#send()
  }

  /** Finds or opens a provider for each section. Equal sections share one. Rewrites the `sets` of all providers. */
  #assignProviders(sets: ReadonlyMap<string, readonly DiscoveryConfig[]>) {
    const providersByKey = Map.groupBy(this.#providers, ({ key }) => key)
    for (const provider of this.#providers) provider.sets = new Set()
    const earlierFailures = this.#openFailures
    this.#openFailures = []

    const providers = new Set<Provider>()
    const newProviders: Provider[] = []
    for (const [set, configs] of sets) {
      for (const config of configs) {
        const key = groupingKey(config)
        const candidates = providersByKey.get(key) ?? []
        const existing = candidates.find((candidate) => sameValue(candidate.config, config))
        const provider = existing ?? this.#open(config, key, set, earlierFailures)
        if (provider === null) continue
        if (existing === undefined) {
          newProviders.push(provider)
          providersByKey.set(key, [...candidates, provider])
        }
        providers.add(provider)
        provider.sets.add(set)
      }
    }
    return { providers, newProviders }
  }

  /** A new provider inherits the groups of a removed one that had the same kind and one of the same sets. */
  #startProviders(
    newProviders: readonly Provider[],
    removedProviders: readonly Provider[],
    oldSetsByProvider: ReadonlyMap<Provider, ReadonlySet<string>>,
  ): void {
    const removedBySet = new Map<string, Set<Provider>>()
    for (const removed of removedProviders)
      for (const set of oldSetsByProvider.get(removed)!) addTo(removedBySet, set, removed)

    const replaceable = new Set(removedProviders)
    for (const provider of newProviders) {
      const candidates = [...provider.sets].flatMap((set) => [...(removedBySet.get(set) ?? [])])
      const replaced = candidates.find((old) => replaceable.has(old) && old.config.kind === provider.config.kind)
      if (replaced !== undefined) {
        replaceable.delete(replaced)
        this.#inherit(provider, replaced)
      }
      provider.mechanism.start((groups) => this.#receive(provider, groups))
    }
  }

  /** Current problems, for every set that contains the affected section. */
  troubles(): DiscoveryTrouble[] {
    const providerTroubles = this.#providers.flatMap(({ config, sets, troubles }) =>
      [...sets].flatMap((set) =>
        Array.from(troubles.values(), (trouble) => ({ set, mechanism: mechanismName(config), ...trouble })),
      ),
    )
    return [...this.#openFailures, ...providerTroubles]
  }

  /** Sets that may lack targets: one of their sections has not reported yet, or has been failing for a minute. */
  unseen(): string[] {
    const cutoffMs = this.#ports.clock.nowMs() - troubleMsMax
    const mayLackTargets = ({ hasResult, inherited, troubles }: Provider): boolean => {
      const hasNoGroupsYet = !hasResult && inherited === null
      return hasNoGroupsYet || troubles.values().some(({ sinceMs }) => sinceMs < cutoffMs)
    }
    const affectedSets = this.#providers.filter(mayLackTargets).flatMap(({ sets }) => [...sets])
    return [...new Set(affectedSets)].sort()
  }

  stop(): void {
    this.#reopenTimer?.cancel()
    this.#sendTimer?.cancel()
    this.#sendTimer = null
    for (const provider of this.#providers) this.#close(provider)
    this.#providers = []
    this.#dirtySets.clear()
  }

  /**
   * Returns null if the section can't be opened. This is logged and counted, and other sections are not affected.
   * @param earlierFailures problems of the previous attempt, which are not logged again.
   */
  #open(
    config: DiscoveryConfig,
    key: string,
    set: string,
    earlierFailures: readonly DiscoveryTrouble[],
  ): Provider | null {
    try {
      const { clock } = this.#ports
      const troubles: Provider['troubles'] = new Map()
      const trouble = (part: string, reason: string | null): void => {
        if (reason === null) troubles.delete(part)
        else if (troubles.has(part) || troubles.size < troublesMax)
          troubles.set(part, { reason, sinceMs: troubles.get(part)?.sinceMs ?? clock.nowMs() })
      }
      const mechanism = openMechanism(config, set, { ...this.#ports, trouble })
      return {
        config,
        key,
        mechanism,
        firstSet: set,
        groups: new Map(),
        hasResult: false,
        inherited: null,
        inheritanceTimer: null,
        sets: new Set(),
        number: this.#nextProviderNumber++,
        troubles,
      }
    } catch (thrown) {
      const reason = messageOf(thrown)
      const earlier = earlierFailures.find((failure) => failure.set === set && failure.reason === reason)
      this.#openFailures.push({
        set,
        mechanism: mechanismName(config),
        reason,
        sinceMs: earlier?.sinceMs ?? this.#ports.clock.nowMs(),
      })
      if (earlier === undefined)
        this.#ports.log.error({ err: reason, type: config.kind, config: set }, 'Cannot create service discovery')
      return null
    }
  }

  /** Stops a provider, and removes its refresh metrics unless another provider has the same labels. */
  #close(provider: Provider): void {
    provider.mechanism.stop()
    provider.inheritanceTimer?.cancel()

    const kind = mechanismName(provider.config)
    const hasSameLabels = (other: Provider): boolean =>
      other.firstSet === provider.firstSet && mechanismName(other.config) === kind
    if (this.#providers.some((other) => other !== provider && hasSameLabels(other))) return
    this.#ports.metrics.refreshFailures.remove(kind, provider.firstSet)
    this.#ports.metrics.refreshDuration.remove(kind, provider.firstSet)
  }

  #inherit(provider: Provider, from: Provider): void {
    provider.inherited = from.inherited ?? [...from.groups.values()]
    provider.inheritanceTimer = this.#ports.clock.after(this.#updateIntervalMs, () => {
      provider.inherited = null
      this.#markChanged(provider)
    })
  }

  #receive(provider: Provider, groups: readonly TargetGroup[]): void {
    if (!this.#providers.includes(provider)) return // a late result of a stopped provider
    this.#ports.metrics.receivedUpdates.labels(this.#name).inc()
    provider.inheritanceTimer?.cancel()
    provider.inherited = null
    provider.hasResult = true

    for (const group of groups) {
      const source = `${provider.config.kind}/${provider.number}/${group.source}`
      const oldGroup = provider.groups.get(group.source)
      if (group.targets.length === 0) provider.groups.delete(group.source)
      else if (oldGroup === undefined || !sameGroup(oldGroup, group))
        provider.groups.set(group.source, { ...group, source })
    }
    this.#markChanged(provider)
  }

  #markChanged(provider: Provider): void {
    for (const set of provider.sets) this.#dirtySets.add(set)
    if (!this.#isApplying) this.#schedule()
  }

  /** Sends the first update after a quiet time soon, and further ones at increasing intervals. */
  #schedule(): void {
    const { clock, metrics } = this.#ports
    if (this.#sendTimer !== null) {
      metrics.updatesDelayed.labels(this.#name).inc()
      return
    }

    const quietMs = clock.monotonicMs() - this.#lastSentMs
    if (quietMs > this.#updateIntervalMs) this.#waitMs = firstWaitMs
    const delayMs = Math.max(0, this.#waitMs - quietMs)
    if (delayMs > 0) metrics.updatesDelayed.labels(this.#name).inc()
    this.#sendTimer = clock.after(delayMs, () => {
      this.#waitMs = Math.min(this.#updateIntervalMs, this.#waitMs * waitGrowth)
      this.#send()
    })
  }

  #send(): void {
    this.#sendTimer?.cancel()
    this.#sendTimer = null
    if (this.#dirtySets.size === 0) return
    const { metrics, clock } = this.#ports
    this.#lastSentMs = clock.monotonicMs()

    const providersBySet = new Map<string, Provider[]>(Array.from(this.#dirtySets, (set) => [set, []]))
    for (const provider of this.#providers) for (const set of provider.sets) providersBySet.get(set)?.push(provider)
    this.#dirtySets.clear()
    metrics.updates.labels(this.#name).inc()

    for (const [set, providers] of providersBySet) {
      const groups = providers.flatMap((provider) => provider.inherited ?? [...provider.groups.values()])
      const targetCount = groups.reduce((sum, group) => sum + group.targets.length, 0)
      metrics.discoveredTargets.labels(this.#name, set).set(targetCount)
      metrics.lastUpdate.labels(this.#name, set).set(clock.nowMs() / 1000)
      this.#onGroups(set, groups)
    }
  }
}

/**
 * Equal sections have equal keys, whatever the order of their fields. Unequal ones may too, for example if only a
 * secret differs, so `sameValue` must decide.
 */
function groupingKey(value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value)
  return Object.values(value).map(groupingKey).sort().join()
}

/** The mechanism's name in metrics: `aws_sd_configs` stands for several mechanisms. */
function mechanismName(config: DiscoveryConfig): string {
  return config.kind === 'aws' ? config.role.kind : config.kind
}

/** Compares groups without their sources, which the manager replaces. */
function sameGroup(a: TargetGroup, b: TargetGroup): boolean {
  return (
    a.targets.length === b.targets.length &&
    labelsEqual(a.labels, b.labels) &&
    a.targets.every((target, i) => labelsEqual(target, b.targets[i]!))
  )
}
