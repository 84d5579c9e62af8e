// Tracks the targets and rule groups that users have paused until a given time. Each pause or resume request is kept as
// an order, and the latest order wins. Every node of a hive stores all orders on its own disk, so that they survive
// reloads, restarts and failovers.
//
//   ‹data›/promhive/pauses.json
//
// In an order, `of` is the name of the scrape pool or rule group, and `one` is the target's URL or an ending of the
// group's file path, or `allItems`. `untilMs` is the end of the pause, and `orderedMs` the time of the request.
import { SharedRecords, type RecordKind } from '../../cluster/shared-state/records.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import { count, object, text, textOf, type Shape } from '../../src/core/base/shape.ts'
import { dayMs } from '../../src/core/base/time/units.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import type { Disk } from '../../src/core/ports/disk.ts'
import { pauseMsMax, type Pause } from '../../protocols/bus/control.ts'

export type PausesDependencies = Readonly<{ disk: Disk; clock: Clock; dataDirectory: string; logger: Logger }>

/** In an order's `one`: all targets of the pool, or the rule groups with the name in all files. */
export const allItems = ''
/** The end of the pause of an item that is not paused. */
export const notPaused = 0

const kindShape = textOf((value) => value === 'target' || value === 'group', 'target or group') as Shape<Pause['kind']>

const orderKind: RecordKind<Pause> = {
  key: 'pau',
  shape: object({ kind: kindShape, of: text, one: text, untilMs: count, orderedMs: count }),
  idOf: ({ kind, of: name, one: item }) => keyOf(kind, name, item),
  // On a tie, the shorter pause wins
  supersedes: (order, known) =>
    order.orderedMs === known.orderedMs ? order.untilMs < known.untilMs : order.orderedMs > known.orderedMs,
  // By then, this pause and all earlier ones have ended
  expiresMs: ({ orderedMs }) => orderedMs + pauseMsMax,
}

export class Pauses {
  /** They include the orders that ended a pause, because another node may have missed them. */
  readonly orders: SharedRecords<Pause>
  readonly #clock: Clock

  constructor(deps: PausesDependencies) {
    this.#clock = deps.clock
    this.orders = new SharedRecords(orderKind, { ...deps, path: `${deps.dataDirectory}/promhive/pauses.json` })
  }

  /**
   * The end of the pause of a target or rule group, or `notPaused`.
   * @param name the name of the scrape pool or of the rule group.
   * @param items the target's URL, or all path endings by which an order can name the group's file.
   */
  untilMs(kind: Pause['kind'], name: string, ...items: readonly string[]): number {
    if (this.orders.size === 0) return notPaused
    const endMs = this.lastEndMs(kind, name, ...items)
    return endMs > this.#clock.nowMs() ? endMs : notPaused
  }

  /** Like `untilMs`, also for a pause that has ended. */
  lastEndMs(kind: Pause['kind'], name: string, ...items: readonly string[]): number {
    const orders = [...items, allItems].flatMap((item) => this.orders.get(keyOf(kind, name, item)) ?? [])
    const [latest] = orders.sort((a, b) => b.orderedMs - a.orderedMs)
    return latest?.untilMs ?? notPaused
  }

  /** The scrape pools or rule groups with a pause that has not ended, or only within a day before this time. */
  namesOf(kind: Pause['kind'], timeMs: number): Set<string> {
    const orders = this.orders.values().filter((order) => order.kind === kind && order.untilMs + dayMs > timeMs)
    return new Set(orders.map((order) => order.of))
  }

  /**
   * Applies orders, unless a later one for the same item is known. If the disk fails, this throws, but they still
   * apply, so that a full disk does not keep a rule group paused.
   */
  take(orders: readonly Pause[]): void {
    this.orders.put(orders)
  }
}

function keyOf(kind: Pause['kind'], name: string, item: string): string {
  return `${kind}\xff${name}\xff${item}`
}
