// Runs the discovery sections of a configuration. Equal sections run once, even if several jobs have them.
// A reload restarts only changed sections.
//
//   sections of a set (a scrape job, an alertmanager entry) ─▶ providers ─▶ groups by source ─▶ at most every `updateIntervalMs` ─▶ onGroups(set, all its groups)
//
// A section is one entry of a list such as `dns_sd_configs`. A set is the name of whatever has such lists: a scrape job
// or an entry of `alertmanagers`. Groups are target groups.
import { sameValue } from '../../core/base/secret.ts'
import { messageOf } from '../../core/base/errors.ts'
import { labelsEqual } from '../../core/model/labels.ts'
import type { TargetGroup } from '../../core/model/target-group.ts'
import type { Timer } from '../../core/ports/clock.ts'
import type { DiscoveryPorts, Mechanism } from './mechanism.ts'
import { type DiscoveryConfig, openMechanism } from './open.ts'

/** One running discovery section. */
type Provider = {
  readonly config: DiscoveryConfig
  /** The section as text (`textOf`), to find equal sections quickly. */
  readonly text: string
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
  /** The current problems, by the part of the section that they concern, or `wholeSection`. */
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
  /** The `number` of the next provider. */
  #numbers = 0
  #sets = new Set<string>()
  /** The sets whose groups must be sent again. */
  readonly #dirty = new Set<string>()
  #timer: Timer | null = null
  /** When groups were last sent, in milliseconds of the monotonic clock. */
  #lastSent = -Infinity
  #waitMs = firstWaitMs
  /** Problems of sections that could not be opened. */
  #unopened: DiscoveryTrouble[] = []
  #reopening: Timer | null = null
  /** True during `apply`, which sends all updates at its end. */
  #applying = false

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
    const before = this.#providers
    const next = new Set<Provider>()
    const byText = Map.groupBy(before, ({ text }) => text)
    const fresh: Provider[] = []
    // The sets of each provider before this call.
    const served = new Map(before.map((provider) => [provider, provider.sets]))
    const changed = new Set<string>()
    const unopened = this.#unopened
    this.#unopened = []
    for (const provider of before) provider.sets = new Set()
    for (const [set, configs] of sets) {
      for (const config of configs) {
        const text = textOf(config)
        const similar = byText.get(text) ?? []
        const known = similar.find((one) => sameValue(one.config, config))
        const provider = known ?? this.#open(config, text, set, unopened)
        if (provider === null) continue
        if (known === undefined) {
          fresh.push(provider)
          byText.set(text, [...similar, provider])
        }
        next.add(provider)
        if (!served.get(provider)?.has(set)) changed.add(set)
        provider.sets.add(set)
      }
    }
    const { clock, metrics } = this.#ports
    this.#reopening?.cancel()
    if (this.#unopened.length > 0) this.#reopening = clock.after(reopenMs, () => this.apply(sets, { all: false }))
    metrics.failedConfigs.labels(this.#name).set(this.#unopened.length)
    this.#providers = [...next]
    const gone = before.filter((provider) => !next.has(provider))
    for (const [provider, before] of served) for (const set of before) if (!provider.sets.has(set)) changed.add(set)
    for (const set of sets.keys()) if (!this.#sets.has(set)) changed.add(set)
    for (const set of this.#sets) {
      if (sets.has(set)) continue
      this.#dirty.delete(set)
      metrics.discoveredTargets.remove(this.#name, set)
      metrics.lastUpdate.remove(this.#name, set)
    }
    this.#sets = new Set(sets.keys())
    if (all) this.#dirty.clear()
    for (const set of sets.keys()) if (all || changed.has(set)) this.#dirty.add(set)
    this.#applying = true
    // A new provider takes the groups of a removed one that had the same kind and one of the same sets.
    const goneBySet = Map.groupBy(
      gone.flatMap((old) => Array.from(served.get(old)!, (set) => ({ set, old }))),
      ({ set }) => set,
    )
    const replaceable = new Set(gone)
    for (const provider of fresh) {
      const candidates = [...provider.sets].flatMap((set) => goneBySet.get(set) ?? [])
      const replaced = candidates.find(
        ({ old }) => replaceable.has(old) && old.config.kind === provider.config.kind,
      )?.old
      if (replaced !== undefined) {
        replaceable.delete(replaced)
        this.#inherit(provider, replaced)
      }
      provider.mechanism.start((groups) => this.#receive(provider, groups))
    }
    // Close the old providers last, so that Kubernetes watches which a new provider shares stay open
    for (const provider of gone) this.#close(provider)
    this.#applying = false
    this.#waitMs = firstWaitMs
    this.#send()
  }

  /** Current problems, for every set that contains the affected section. */
  troubles(): DiscoveryTrouble[] {
    const ofProviders = this.#providers.flatMap(({ config, sets, troubles }) =>
      [...sets].flatMap((set) =>
        Array.from(troubles.values(), (one) => ({ set, mechanism: mechanismOf(config), ...one })),
      ),
    )
    return [...this.#unopened, ...ofProviders]
  }

  /** Sets that may lack targets: one of their sections has not reported yet, or has been failing for a minute. */
  unseen(): string[] {
    const beforeMs = this.#ports.clock.nowMs() - troubleMsMax
    const isUnseen = ({ hasResult, inherited, troubles }: Provider): boolean =>
      (!hasResult && inherited === null) || Array.from(troubles.values()).some(({ sinceMs }) => sinceMs < beforeMs)
    return [...new Set(this.#providers.filter(isUnseen).flatMap(({ sets }) => [...sets]))].sort()
  }

  stop(): void {
    this.#reopening?.cancel()
    this.#timer?.cancel()
    this.#timer = null
    for (const provider of this.#providers) this.#close(provider)
    this.#providers = []
    this.#dirty.clear()
  }

  /**
   * Returns null if the section can't be opened. This is logged and counted, and other sections are not affected.
   * @param reported problems of the previous attempt, which are not logged again.
   */
  #open(config: DiscoveryConfig, text: string, set: string, reported: readonly DiscoveryTrouble[]): Provider | null {
    try {
      const { clock } = this.#ports
      const troubles: Provider['troubles'] = new Map()
      const trouble = (about: string, reason: string | null): void => {
        if (reason === null) troubles.delete(about)
        else if (troubles.has(about) || troubles.size < troublesMax)
          troubles.set(about, { reason, sinceMs: troubles.get(about)?.sinceMs ?? clock.nowMs() })
      }
      const mechanism = openMechanism(config, set, { ...this.#ports, trouble })
      return {
        config,
        text,
        mechanism,
        firstSet: set,
        groups: new Map(),
        hasResult: false,
        inherited: null,
        inheritanceTimer: null,
        sets: new Set(),
        number: this.#numbers++,
        troubles,
      }
    } catch (thrown) {
      const reason = messageOf(thrown)
      const known = reported.find((one) => one.set === set && one.reason === reason)
      this.#unopened.push({
        set,
        mechanism: mechanismOf(config),
        reason,
        sinceMs: known?.sinceMs ?? this.#ports.clock.nowMs(),
      })
      if (known === undefined)
        this.#ports.log.error({ err: reason, type: config.kind, config: set }, 'Cannot create service discovery')
      return null
    }
  }

  /** Stops a provider, and removes its refresh metrics unless another provider has the same labels. */
  #close(provider: Provider): void {
    provider.mechanism.stop()
    provider.inheritanceTimer?.cancel()
    const kind = mechanismOf(provider.config)
    const hasSame = (other: Provider): boolean =>
      other.firstSet === provider.firstSet && mechanismOf(other.config) === kind
    if (this.#providers.some((other) => other !== provider && hasSame(other))) return
    this.#ports.metrics.refreshFailures.remove(kind, provider.firstSet)
    this.#ports.metrics.refreshDuration.remove(kind, provider.firstSet)
  }

  #inherit(provider: Provider, from: Provider): void {
    provider.inherited = from.inherited ?? [...from.groups.values()]
    provider.inheritanceTimer = this.#ports.clock.after(this.#updateIntervalMs, () => {
      provider.inherited = null
      this.#changed(provider)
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
      const known = provider.groups.get(group.source)
      if (group.targets.length === 0) provider.groups.delete(group.source)
      else if (known === undefined || !sameGroup(known, group)) provider.groups.set(group.source, { ...group, source })
    }
    this.#changed(provider)
  }

  #changed(provider: Provider): void {
    for (const set of provider.sets) this.#dirty.add(set)
    if (!this.#applying) this.#schedule()
  }

  /** Sends the first update after a quiet time soon, and further ones at increasing intervals. */
  #schedule(): void {
    const { clock, metrics } = this.#ports
    if (this.#timer !== null) {
      metrics.updatesDelayed.labels(this.#name).inc()
      return
    }
    const quietMs = clock.monotonicMs() - this.#lastSent
    if (quietMs > this.#updateIntervalMs) this.#waitMs = firstWaitMs
    const wait = Math.max(0, this.#waitMs - quietMs)
    if (wait > 0) metrics.updatesDelayed.labels(this.#name).inc()
    this.#timer = clock.after(wait, () => {
      this.#waitMs = Math.min(this.#updateIntervalMs, this.#waitMs * waitGrowth)
      this.#send()
    })
  }

  #send(): void {
    this.#timer?.cancel()
    this.#timer = null
    if (this.#dirty.size === 0) return
    const { metrics, clock } = this.#ports
    this.#lastSent = clock.monotonicMs()
    const dirty = new Map<string, Provider[]>(Array.from(this.#dirty, (set) => [set, []]))
    for (const provider of this.#providers) for (const set of provider.sets) dirty.get(set)?.push(provider)
    this.#dirty.clear()
    metrics.updates.labels(this.#name).inc()
    for (const [set, providers] of dirty) {
      const groups = providers.flatMap((provider) => provider.inherited ?? [...provider.groups.values()])
      metrics.discoveredTargets
        .labels(this.#name, set)
        .set(groups.reduce((targets, group) => targets + group.targets.length, 0))
      metrics.lastUpdate.labels(this.#name, set).set(clock.nowMs() / 1000)
      this.#onGroups(set, groups)
    }
  }
}

/**
 * A key for grouping: equal sections have equal texts, whatever the order of their keys. Unequal ones may too, for
 * example if only a secret differs, so `sameValue` must decide.
 */
function textOf(value: unknown): string {
  return typeof value === 'object' && value !== null ? Object.values(value).map(textOf).sort().join() : String(value)
}

/** The mechanism's name in metrics: `aws_sd_configs` stands for several mechanisms. */
function mechanismOf(config: DiscoveryConfig): string {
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
