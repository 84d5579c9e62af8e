// Tells this server's page from that of another server with the same settings, such as the original of a restored
// backup or of a staging copy.
//
// A folder has a random mark, which the server records before it writes it there. Backups lack these records. A copy of
// the whole disk has them, so a single server keeps replacing its mark, and the copy's records soon lack it. The nodes
// of a hive accept each other's marks, and do not replace them, because a node that is cut off would miss the new one.
import type { DestinationKind } from '../../../../protocols/http/availability/status-page.ts'
import { minuteMs } from '../../../core/base/time/units.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { MarkRecord, StatusPageRecords } from '../records.ts'

export type OwnershipDependencies = Readonly<{
  records: StatusPageRecords['marks']
  /** 0 outside a hive. */
  node: number
  clock: Clock
  newId: () => string
}>

const renewAfterMs = minuteMs
/** Is longer, so that a running original replaces its mark before a copy that has just started does. */
const firstRenewalAfterMs = 3 * minuteMs

export class Ownership {
  /** The command with which the operator makes the destination this server's. */
  readonly command: string
  readonly #place: string
  readonly #id: string
  readonly #deps: OwnershipDependencies
  /** On the monotonic clock. */
  #renewalMs: number

  constructor(kind: DestinationKind, address: string, deps: OwnershipDependencies) {
    this.command = `promhive status-page publish --${kind}${address && `=${address}`}`
    this.#place = `${kind} ${address}`
    this.#id = `${deps.node} ${this.#place}`
    this.#deps = deps
    this.#renewalMs = deps.clock.monotonicMs() + firstRenewalAfterMs
  }

  /** Those that this server or its hive may have left there. Empty if it has never published there. */
  get marks(): string[] {
    return this.#deps.records.present().flatMap(({ place, marks }) => (place === this.#place ? marks : []))
  }

  /** Whether this node has found another server there. It then stays away, also after that one has left. */
  get hasYielded(): boolean {
    return this.#deps.records.get(this.#id)?.hasYielded ?? false
  }

  setYielded(hasYielded: boolean): void {
    if (hasYielded !== this.hasYielded) this.#save({ hasYielded })
  }

  /** Returns the mark for a destination that has none of this server's. */
  take(): string {
    const mark = this.#deps.newId()
    this.#save({ marks: [mark], hasYielded: false })
    return mark
  }

  /** Returns the mark that is to replace the present one, which is mostly the same. */
  renew(present: string): string {
    const { records, node, clock, newId } = this.#deps
    this.setYielded(false)
    // The mark may be from before the hive, in a record that a joining server's could replace
    if (!records.get(this.#id)?.marks.length) this.#save({ marks: [present] })
    if (node !== 0 || clock.monotonicMs() < this.#renewalMs) return present

    this.#renewalMs = clock.monotonicMs() + renewAfterMs
    const mark = newId()
    // After a restart, the server would take a mark that is not on its disk for another's
    return this.#save({ marks: [present, mark] }) ? mark : present
  }

  /** Returns whether the change is on the disk. It applies anyway, because a full disk must not stop the page. */
  #save(changes: Partial<Pick<MarkRecord, 'marks' | 'hasYielded'>>): boolean {
    const { records } = this.#deps
    const empty = { id: this.#id, place: this.#place, marks: [], hasYielded: false, isRemoved: false }
    try {
      records.save({ ...(records.get(this.#id) ?? empty), ...changes })
      return true
    } catch {
      // `save` has logged the error, and will try again
      return false
    }
  }
}
