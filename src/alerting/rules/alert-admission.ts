// Decides which new alerts of one evaluation fit into the memory that their rule may use, its "room". Tenants may share
// a rule, so the first alerts of each tenant have a reserve. The reserve is in addition to the room, because the room
// can shrink below what the alerts of a storm already occupy.
import type { Labels } from '../../core/model/labels.ts'
import type { AlertAccount } from './alert-memory.ts'

/** The reserve, as shares of the rule's room: for each tenant, and for all tenants together. */
const reserve = { perTenant: 0.01, total: 0.1 }

export class AlertAdmission {
  /** The number of alerts that have been admitted. */
  count = 0
  /** The memory of the admitted alerts. */
  bytes = 0
  readonly #account: AlertAccount
  /** The admitted bytes of each tenant. */
  readonly #byTenant = new Map<string, number>()
  /** How much of the reserve is used. */
  #reservedBytes = 0

  constructor(account: AlertAccount) {
    this.#account = account
  }

  fits(labels: Labels, bytes: number): boolean {
    const fitsRoom = this.bytes + bytes <= this.#account.roomBytes()
    return fitsRoom || this.#fitsReserve(this.#account.tenantOf(labels), bytes)
  }

  /** Counts an alert, without checking whether it fits. */
  add(labels: Labels, bytes: number): void {
    const tenant = this.#account.tenantOf(labels)
    if (this.#fitsReserve(tenant, bytes)) this.#reservedBytes += bytes
    this.#byTenant.set(tenant, (this.#byTenant.get(tenant) ?? 0) + bytes)
    this.bytes += bytes
    this.count++
  }

  #fitsReserve(tenant: string, bytes: number): boolean {
    const roomBytes = this.#account.roomBytes()
    const tenantBytes = (this.#byTenant.get(tenant) ?? 0) + bytes
    return tenantBytes <= roomBytes * reserve.perTenant && this.#reservedBytes + bytes <= roomBytes * reserve.total
  }
}
