import { assert } from '../../core/base/assert.ts'
import { labelValue } from '../../core/model/labels.ts'
import type { OutgoingAlert } from './alert.ts'

/** The array of a queue that is not empty is copied only to free at least this many taken alerts. */
const compactedAlertsMin = 64

/**
 * Alerts that wait for one Alertmanager. If the queue is full, the oldest are dropped, because newer alerts matter
 * more.
 */
export class AlertQueue {
  readonly #capacity: number
  readonly #tenantLabel: () => string
  #alerts: OutgoingAlert[] = []
  /** Alerts before this index have been taken. */
  #head = 0

  /** @param tenantLabel returns the label whose values are the tenants; '' if there are none. */
  constructor(capacity: number, tenantLabel = () => '') {
    this.#tenantLabel = tenantLabel
    this.#capacity = capacity
  }

  get length(): number {
    return this.#alerts.length - this.#head
  }

  /** @returns the number of dropped alerts. */
  add(alerts: readonly OutgoingAlert[]): number {
    const overflows = this.length + alerts.length > this.#capacity
    if (overflows && this.#tenantLabel() !== '') return this.#addFairly(alerts)

    const fitting = alerts.length > this.#capacity ? alerts.slice(alerts.length - this.#capacity) : alerts
    const displacedCount = Math.max(0, this.length + fitting.length - this.#capacity)
    this.#head += displacedCount
    this.#compact()
    for (const alert of fitting) this.#alerts.push(alert)
    return alerts.length - fitting.length + displacedCount
  }

  /**
   * Adds alerts to a full queue with tenants. The room is divided equally among tenants, and within a tenant among
   * alert names. Only those above their share lose alerts, so that a flood displaces no others.
   */
  #addFairly(alerts: readonly OutgoingAlert[]): number {
    const candidates = this.take(Infinity).concat(alerts)
    const dropped = new Set<number>()

    // Drops all but `room` of the candidates at `indexes`. They are grouped by the first of `groupLabels`, and each
    // group gets an equal share of what the smaller groups have left. When no label remains, the oldest are dropped.
    const dropExcess = (indexes: readonly number[], room: number, groupLabels: readonly string[]): void => {
      if (indexes.length <= room) return
      const [label, ...nextLabels] = groupLabels
      if (label === undefined) {
        for (const i of indexes.slice(0, indexes.length - room)) dropped.add(i)
        return
      }

      const byValue = Map.groupBy(indexes, (i) => labelValue(candidates[i]!.labels, label))
      const groups = [...byValue.values()].sort((a, b) => a.length - b.length)
      for (const [groupsDone, group] of groups.entries()) {
        const equalShare = Math.ceil(room / (groups.length - groupsDone))
        const groupRoom = Math.min(group.length, equalShare)
        dropExcess(group, groupRoom, nextLabels)
        room -= groupRoom
      }
    }

    dropExcess([...candidates.keys()], this.#capacity, [this.#tenantLabel(), 'alertname'])
    this.#alerts = candidates.filter((_, i) => !dropped.has(i))
    assert(this.length >= this.#capacity, 'alerts were dropped although the queue has room')
    return dropped.size
  }

  /** Removes the oldest alerts from the queue, at most `count`, and returns them. */
  take(count: number): readonly OutgoingAlert[] {
    const batch = this.#alerts.slice(this.#head, this.#head + count)
    this.#head += batch.length
    this.#compact()
    return batch
  }

  /** Frees the taken alerts once they are many and half of the array, or the queue is empty. */
  #compact(): void {
    const isWorthCopying = this.#head >= compactedAlertsMin && this.#head * 2 >= this.#alerts.length
    if (!isWorthCopying && this.length !== 0) return
    this.#alerts = this.#alerts.slice(this.#head)
    this.#head = 0
  }
}
