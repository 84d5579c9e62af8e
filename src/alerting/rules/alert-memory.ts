// Divides the memory for alerts among the rules of one node. A tenant may take half of what the other tenants leave
// free. Within the tenant's limit, a rule may take half of what the other rules leave, so the next rule always has
// room. Equal shares would be tiny, because most rules have no alerts.
import { alertLimits } from '../../core/base/limits.ts'
import { labelValue, type Labels } from '../../core/model/labels.ts'

/** Each character counts twice, because an annotation has two copies while it is re-expanded or waits to be sent. */
export const bytesPerCharacter = 2

const fixedBytesPerAlert = 1_536
/** An alert has its labels, and they are also in its key, and in the keys of its two series. */
const labelCopies = 4

/** The estimated memory of an alert without annotations. `key` is the `labelsKey` of its labels. */
export const labelBytesOf = (key: string): number => fixedBytesPerAlert + labelCopies * key.length

export const annotationBytesOf = (annotations: Labels): number =>
  annotations.reduce((bytes, text) => bytes + bytesPerCharacter * text.length, 0)

/** The memory of one rule's alerts. */
export interface AlertAccount {
  /** The memory for the alerts of all rules. */
  readonly totalBytes: number
  usedBytes(): number
  /** The bytes that the rule may use now, including those that it already uses. */
  roomBytes(): number
  /** Sets the rule's usage to `bytes`. */
  use(bytes: number): void
  /** The tenant of an alert with these labels; '' for none. */
  tenantOf(labels: Labels): string
  /** Releases the rule's memory. Later calls of `use`, from an evaluation that is still running, are ignored. */
  close(): void
}

export class AlertMemory {
  readonly #totalBytes: number
  readonly #tenantLabel: () => string
  /** The bytes that the rules of each tenant use. */
  readonly #byTenant = new Map<string, number>()
  #usedBytes = 0

  constructor(totalBytes = Infinity, tenantLabel = (): string => '') {
    this.#tenantLabel = tenantLabel
    this.#totalBytes = totalBytes
  }

  /** Opens the account of one rule. @param tenant '' for none. */
  open(tenant = ''): AlertAccount {
    let ruleBytes = 0
    let isClosed = false
    const tenantBytes = (): number => this.#byTenant.get(tenant) ?? 0
    const use = (bytes: number): void => {
      if (isClosed) return
      this.#byTenant.set(tenant, tenantBytes() + bytes - ruleBytes)
      if (tenantBytes() === 0) this.#byTenant.delete(tenant)
      this.#usedBytes += bytes - ruleBytes
      ruleBytes = bytes
    }
    return {
      totalBytes: this.#totalBytes,
      usedBytes: () => ruleBytes,
      roomBytes: () => {
        const leftByOtherTenants = this.#totalBytes - this.#usedBytes + tenantBytes()
        // The rules without a tenant are not limited to half
        const tenantRoom = tenant === '' ? leftByOtherTenants : leftByOtherTenants / 2
        const leftByOtherRules = tenantRoom - tenantBytes() + ruleBytes
        return Math.max(alertLimits.ruleBytesMin, leftByOtherRules / 2)
      },
      use,
      tenantOf: (labels) => labelValue(labels, this.#tenantLabel()),
      close: () => {
        use(0)
        isClosed = true
      },
    }
  }
}
