// What a target or a rule group of each slot costs, as its owner has last reported. Each move interrupts work, so the
// costs change rarely: small differences are ignored, and a cost falls only after it has been lower for a long time.
//
// A slot is a unit of work that the table assigns to a node. An item, which is a target or a rule group, falls into the
// slot `keyHash % slots`.
import type { ItemCost } from '../../protocols/bus/heartbeat.ts'

/** A reported cost counts as different if it differs from the cost in use by this factor. */
const changeFactorMin = 1.5
const fallsAfterMs = 900_000
/** The weight of an average item. Weights are integers, so that rounding cannot make a slot move back and forth. */
const meanWeight = 1_000

/** The mean cost of the items in each slot. Items whose cost is 0 have not been measured. */
export function costsBySlot(items: readonly ItemCost[], slots: number): ItemCost[] {
  const measured = items.filter(([, cost]) => cost > 0)
  return Array.from(
    Map.groupBy(measured, ([keyHash]) => keyHash % slots),
    ([slot, own]) => [slot, own.reduce((sum, [, cost]) => sum + cost, 0) / own.length],
  )
}

export class SlotCosts {
  /** By slot: the cost in use, and when a report last agreed with it. */
  readonly #known = new Map<number, { cost: number; confirmedMs: number }>()

  note(costs: readonly ItemCost[], nowMs: number): void {
    for (const [slot, cost] of costs) {
      const known = this.#known.get(slot) ?? { cost, confirmedMs: nowMs }
      const isSimilar = Math.max(cost / known.cost, known.cost / cost) < changeFactorMin
      const isOutdated = nowMs - known.confirmedMs > fallsAfterMs

      if (isSimilar) this.#known.set(slot, { cost: known.cost, confirmedMs: nowMs })
      else if (cost > known.cost || isOutdated) this.#known.set(slot, { cost, confirmedMs: nowMs })
    }
  }

  /** The weight of each slot. An item whose slot has no known cost counts as an average one. */
  weights(items: readonly Readonly<{ keyHash: number }>[], slots: number): number[] {
    const itemSlots = items.map(({ keyHash }) => keyHash % slots)
    const costs = itemSlots.flatMap((slot) => this.#known.get(slot)?.cost ?? [])
    // Without any known cost, the mean is NaN, and 1 replaces it
    const meanCost = costs.reduce((sum, cost) => sum + cost, 0) / costs.length || 1

    const weights = new Array<number>(slots).fill(0)
    for (const slot of itemSlots) {
      const cost = this.#known.get(slot)?.cost ?? meanCost
      weights[slot]! += Math.max(1, Math.round((meanWeight * cost) / meanCost))
    }
    return weights
  }
}
