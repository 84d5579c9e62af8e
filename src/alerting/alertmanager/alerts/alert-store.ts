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

// Estimates of the memory that an alert needs besides the characters of its strings
const alertOverheadBytes = 1_024
const stringOverheadBytes = 32
/** The names and values of 16 labels. Alerts with fewer labels are charged for this many strings. */
const labelStringsMin = 32

/** V8 takes two bytes for every character of a string if any of them is outside of Latin-1. */
const textBytes = (text: string): number => (/[\u0100-\uffff]/.test(text) ? 2 : 1) * text.length

/** Estimates the memory of an alert: its strings, and the overhead in the store, its groups and their timers. */
function bytesOf({ identity, annotations, generatorUrl }: Alert): number {
  // The text of the labels is in memory twice: in the labels, and in the key
  const labelBytes =
    stringOverheadBytes * Math.max(labelStringsMin, identity.labels.length) + 2 * textBytes(identity.key)
  const annotationBytes = annotations.reduce((bytes, text) => bytes + stringOverheadBytes + textBytes(text), 0)
  return alertOverheadBytes + labelBytes + annotationBytes + textBytes(generatorUrl)
}

/** Most updates only repeat an alert, so unchanged annotations and links are shared with its previous version. */
function withSharedTexts({ annotations, generatorUrl }: Alert, next: Alert): Alert {
  const isSame = labelsEqual(annotations, next.annotations) && generatorUrl === next.generatorUrl
  return isSame ? { ...next, annotations, generatorUrl } : next
}

export class AlertStore {
  readonly #limits: AlertLimits
  /** By `identity.key`, a string that is unique to the alert's labels. */
  readonly #alerts = new Map<string, Alert>()
  /** The keys of the alerts of each name and tenant (`#nameKey`). */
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
    for (const alert of alerts) this.#remove(alert.identity.key, alert)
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
    if (before !== undefined) return this.#update(before, merge(before, withSharedTexts(before, alert), nowMs))

    if (!this.#makeRoomForName(this.#nameKey(alert), nowMs)) return 'name'
    const maySweep = Math.abs(nowMs - this.#sweptMs) >= sweepEveryMs
    if (!this.#hasMemoryFor(alert) && maySweep) this.sweep(nowMs)
    if (!this.#hasMemoryFor(alert)) return 'memory'
    this.#add(alert)
    return alert
  }

  #add(alert: Alert): void {
    const { key } = alert.identity
    assert(!this.#alerts.has(key), 'an alert is added twice')
    addToIndex(this.#byName, this.#nameKey(alert), key)
    addToIndex(this.#byRule, alert.origin?.rule, key)
    this.#alerts.set(key, alert)
    this.#charge(alert, bytesOf(alert))
  }

  /** '' for an alert without a tenant. */
  #tenantOf({ identity }: Alert): string {
    return labelValue(identity.labels, this.#tenantLabel)
  }

  #nameKey(alert: Alert): string {
    return this.#tenantLabel === '' ? alert.identity.name : labelsKey([this.#tenantOf(alert), alert.identity.name])
  }

  /** Adds `growthBytes` to the memory of all alerts, and to that of the alert's tenant. It may be negative. */
  #charge(alert: Alert, growthBytes: number): void {
    const tenant = this.#tenantOf(alert)
    const bytes = (this.#bytesByTenant.get(tenant) ?? 0) + growthBytes
    assert(bytes >= 0, 'alerts free more memory than they were charged')
    if (bytes === 0) this.#bytesByTenant.delete(tenant)
    else this.#bytesByTenant.set(tenant, bytes)
    this.#bytes += growthBytes
  }

  /** Whether `growthBytes` more fit. The last part of the memory is reserved for tenants that use little. */
  #fits(alert: Alert, growthBytes: number): boolean {
    const tenant = this.#tenantOf(alert)
    const tenantBytes = tenant === '' ? 0 : (this.#bytesByTenant.get(tenant) ?? 0) + growthBytes
    return this.#bytes + growthBytes <= limitForTenant(this.#limits.bytesMax ?? Infinity, tenantBytes)
  }

  /** Replaces a stored alert. If longer annotations or a longer link do not fit in memory, it keeps its old ones. */
  #update(before: Alert, merged: Alert): Alert {
    const { annotations, generatorUrl } = before
    const hasSameTexts = merged.annotations === annotations && merged.generatorUrl === generatorUrl
    const growthBytes = hasSameTexts ? 0 : bytesOf(merged) - bytesOf(before)
    const fits = growthBytes <= 0 || this.#fits(before, growthBytes)
    const updated = fits ? merged : { ...merged, annotations, generatorUrl }
    if (fits && growthBytes !== 0) this.#charge(before, growthBytes)

    this.#alerts.set(updated.identity.key, updated)
    if (updated.origin?.rule !== before.origin?.rule) {
      removeFromIndex(this.#byRule, before.origin?.rule, updated.identity.key)
      addToIndex(this.#byRule, updated.origin?.rule, updated.identity.key)
    }
    return updated
  }

  all(): Iterable<Alert> {
    return this.#alerts.values()
  }

  /** Forgets resolved alerts. */
  sweep(nowMs: number, isOver: (alert: Alert, atMs: number) => boolean = isResolved): void {
    this.#sweptMs = nowMs
    for (const [key, alert] of this.#alerts) if (isOver(alert, nowMs)) this.#remove(key, alert)
  }

  #remove(key: string, alert: Alert): void {
    assert(this.#alerts.get(key) === alert, 'an alert is removed that has been updated')
    this.#alerts.delete(key)
    this.#charge(alert, -bytesOf(alert))
    removeFromIndex(this.#byName, this.#nameKey(alert), key)
    removeFromIndex(this.#byRule, alert.origin?.rule, key)
  }

  /** Whether `perNameMax` allows another alert of this name. May remove resolved alerts to make room. */
  #makeRoomForName(name: string, nowMs: number): boolean {
    const { perNameMax } = this.#limits
    const sameNameKeys = this.#byName.get(name)
    if (perNameMax <= 0 || sameNameKeys === undefined || sameNameKeys.size < perNameMax) return true
    // Make room by dropping the resolved alerts of this name
    for (const key of sameNameKeys) {
      const alert = this.#alerts.get(key)!
      if (isResolved(alert, nowMs)) this.#remove(key, alert)
    }
    return sameNameKeys.size < perNameMax
  }

  #hasMemoryFor(alert: Alert): boolean {
    const sameNameCount = this.#byName.get(this.#nameKey(alert))?.size ?? 0
    if (sameNameCount < rareAlertsMax) return this.#fits(alert, bytesOf(alert))
    return this.#bytes + bytesOf(alert) <= (this.#limits.bytesMax ?? Infinity) * commonShare
  }
}

function addToIndex(index: Map<string, Set<string>>, name: string | undefined, key: string): void {
  if (name === undefined) return
  const keys = index.get(name) ?? new Set<string>()
  keys.add(key)
  index.set(name, keys)
}

function removeFromIndex(index: Map<string, Set<string>>, name: string | undefined, key: string): void {
  if (name === undefined) return
  const keys = index.get(name)
  keys?.delete(key)
  if (keys?.size === 0) index.delete(name)
}
