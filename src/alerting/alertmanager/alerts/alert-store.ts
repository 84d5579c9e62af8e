// Holds the latest version of every alert in memory. Resolved alerts stay until the next sweep. After that, an alert
// group keeps its own reference to any alert whose resolution it has yet to send.
import { assert } from '../../../core/base/assert.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { labelsEqual, labelsKey, labelValue } from '../../../core/model/labels.ts'
import { limitForTenant } from '../../../core/base/memory/tenant-reserve.ts'
import { AlertIdentity, isResolved, mergeAlert, type Alert } from './alert.ts'

export type AlertLimits = Readonly<{
  /** The maximum number of firing alerts with one name and tenant; 0 for no limit. */
  perNameMax: number
  /** Memory of all alerts, as `bytesOf` estimates it. Default: no limit. */
  bytesMax?: number
}>

/** The limit that kept an alert from being stored: `perNameMax` or `bytesMax`. */
export type AlertRefusal = 'name' | 'memory'
export const isRefusal = (outcome: Alert | AlertRefusal): outcome is AlertRefusal => typeof outcome === 'string'

/**
 * A name that has `rareAlertsMax` alerts or more can add alerts only up to this share of the memory. The rest is kept
 * for other names, so that one runaway rule cannot block all others.
 */
const commonShare = 0.9
const rareAlertsMax = 100
/** While the memory is full, resolved alerts are swept at most this often. */
const sweepEveryMs = 10_000

/** V8 takes two bytes for every character of a string if any of them is outside of Latin-1. */
const textBytes = (text: string): number => (/[\u0100-\uffff]/.test(text) ? 2 : 1) * text.length

/** Estimates the memory of an alert: its strings, and the overhead in the store, its groups and their timers. */
function bytesOf({ identity, annotations, generatorUrl }: Alert): number {
  // The fixed part includes the strings of 16 labels
  const fixedBytes = 1_024 + 32 * Math.max(32, identity.labels.length)
  return annotations.reduce(
    (bytes, text) => bytes + 32 + textBytes(text),
    fixedBytes + 2 * textBytes(identity.key) + textBytes(generatorUrl),
  )
}

/** Most updates only repeat an alert, so unchanged annotations and links are shared with its previous version. */
function withKnownTexts({ annotations, generatorUrl }: Alert, next: Alert): Alert {
  const isSame = labelsEqual(annotations, next.annotations) && generatorUrl === next.generatorUrl
  return isSame ? { ...next, annotations, generatorUrl } : next
}

export class AlertStore {
  readonly #limits: AlertLimits
  /** By `identity.key`, a string that is unique to the alert's labels. */
  readonly #alerts = new Map<string, Alert>()
  /** The keys of the alerts of each name and tenant (`#nameOf`). */
  readonly #byName = new Map<string, Set<string>>()
  /** The keys of the alerts of each of the server's rules. Alerts that other senders have posted have no `origin`. */
  readonly #byRule = new Map<string, Set<string>>()
  readonly #bytesByTenant = new Map<string, number>()
  #tenantLabel = ''
  #bytes = 0
  /** When resolved alerts were last removed. */
  #sweptMs = -Infinity

  constructor(limits: AlertLimits) {
    this.#limits = limits
  }

  get size(): number {
    return this.#alerts.size
  }

  /** Sets the label that names an alert's tenant ('' for no tenants), and recounts the usage of each tenant. */
  setTenantLabel(label: string): void {
    const alerts = [...this.#alerts.values()]
    for (const alert of alerts) this.#forget(alert.identity.key, alert)
    this.#tenantLabel = label
    for (const alert of alerts) this.#add(alert)
  }

  get({ key }: AlertIdentity): Alert | undefined {
    return this.#alerts.get(key)
  }

  ofRule(rule: string): Alert[] {
    return Array.from(this.#byRule.get(rule) ?? [], (key) => this.#alerts.get(key)!)
  }

  /** The identity of an alert. Known alerts share theirs, so that its hashes are not computed again. */
  identityOf(labels: Labels): AlertIdentity {
    const key = labelsKey(labels)
    return this.#alerts.get(key)?.identity ?? new AlertIdentity(labels, key)
  }

  /**
   * Stores an update of an alert, merged with the known version, unless a limit refuses it. A known alert is never
   * refused.
   */
  put(alert: Alert, nowMs: number, merge = mergeAlert): Alert | AlertRefusal {
    const before = this.#alerts.get(alert.identity.key)
    if (before !== undefined) return this.#update(before, merge(before, withKnownTexts(before, alert), nowMs))
    if (!this.#hasRoomForName(this.#nameOf(alert), nowMs)) return 'name'
    if (!this.#hasMemoryFor(alert) && Math.abs(nowMs - this.#sweptMs) >= sweepEveryMs) this.sweep(nowMs)
    if (!this.#hasMemoryFor(alert)) return 'memory'
    this.#add(alert)
    return alert
  }

  #add(alert: Alert): void {
    const { key } = alert.identity
    assert(!this.#alerts.has(key), 'an alert is added twice')
    addTo(this.#byName, this.#nameOf(alert), key)
    addTo(this.#byRule, alert.origin?.rule, key)
    this.#alerts.set(key, alert)
    this.#charge(alert, bytesOf(alert))
  }

  #tenantOf({ identity }: Alert): string {
    return labelValue(identity.labels, this.#tenantLabel)
  }

  #nameOf(alert: Alert): string {
    return this.#tenantLabel === '' ? alert.identity.name : labelsKey([this.#tenantOf(alert), alert.identity.name])
  }

  /** Adds `growth` bytes to the memory of all alerts, and to that of the alert's tenant. It may be negative. */
  #charge(alert: Alert, growth: number): void {
    const tenant = this.#tenantOf(alert)
    const bytes = (this.#bytesByTenant.get(tenant) ?? 0) + growth
    assert(bytes >= 0, 'alerts free more memory than they were charged')
    if (bytes === 0) this.#bytesByTenant.delete(tenant)
    else this.#bytesByTenant.set(tenant, bytes)
    this.#bytes += growth
  }

  /** Whether there is memory for `growth` more bytes. The last part of it is reserved for tenants that use little. */
  #fits(alert: Alert, growth: number): boolean {
    const tenant = this.#tenantOf(alert)
    const tenantBytes = tenant === '' ? 0 : (this.#bytesByTenant.get(tenant) ?? 0) + growth
    return this.#bytes + growth <= limitForTenant(this.#limits.bytesMax ?? Infinity, tenantBytes)
  }

  /** Replaces a stored alert. If longer annotations or a longer link do not fit in memory, it keeps its old ones. */
  #update(before: Alert, merged: Alert): Alert {
    const { annotations, generatorUrl } = before
    const growth =
      merged.annotations === annotations && merged.generatorUrl === generatorUrl ? 0 : bytesOf(merged) - bytesOf(before)
    const fits = growth <= 0 || this.#fits(before, growth)
    const now = fits ? merged : { ...merged, annotations, generatorUrl }
    if (fits && growth !== 0) this.#charge(before, growth)
    this.#alerts.set(now.identity.key, now)
    if (now.origin?.rule !== before.origin?.rule) {
      removeFrom(this.#byRule, before.origin?.rule, now.identity.key)
      addTo(this.#byRule, now.origin?.rule, now.identity.key)
    }
    return now
  }

  all(): Iterable<Alert> {
    return this.#alerts.values()
  }

  /** Forgets resolved alerts. */
  sweep(nowMs: number, isOver: (alert: Alert, atMs: number) => boolean = isResolved): void {
    this.#sweptMs = nowMs
    for (const [key, alert] of this.#alerts) if (isOver(alert, nowMs)) this.#forget(key, alert)
  }

  #forget(key: string, alert: Alert): void {
    assert(this.#alerts.get(key) === alert, 'an alert is removed that has been updated')
    this.#alerts.delete(key)
    this.#charge(alert, -bytesOf(alert))
    removeFrom(this.#byName, this.#nameOf(alert), key)
    removeFrom(this.#byRule, alert.origin?.rule, key)
  }

  /** Whether `perNameMax` allows another alert of this name. May remove resolved alerts to make room. */
  #hasRoomForName(name: string, nowMs: number): boolean {
    const { perNameMax } = this.#limits
    const same = this.#byName.get(name)
    if (perNameMax <= 0 || same === undefined || same.size < perNameMax) return true
    // Make room by dropping the resolved alerts of this name
    for (const other of same) {
      const alert = this.#alerts.get(other)!
      if (isResolved(alert, nowMs)) this.#forget(other, alert)
    }
    return same.size < perNameMax
  }

  #hasMemoryFor(alert: Alert): boolean {
    const isRare = (this.#byName.get(this.#nameOf(alert))?.size ?? 0) < rareAlertsMax
    return isRare
      ? this.#fits(alert, bytesOf(alert))
      : this.#bytes + bytesOf(alert) <= (this.#limits.bytesMax ?? Infinity) * commonShare
  }
}

function addTo(index: Map<string, Set<string>>, name: string | undefined, key: string): void {
  if (name !== undefined) index.set(name, (index.get(name) ?? new Set<string>()).add(key))
}

function removeFrom(index: Map<string, Set<string>>, name: string | undefined, key: string): void {
  if (name === undefined) return
  const keys = index.get(name)
  keys?.delete(key)
  if (keys?.size === 0) index.delete(name)
}
