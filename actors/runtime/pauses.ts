// Tracks the targets and rule groups that users have paused until a given time. Each pause or resume request is kept as
// an order, and the latest order wins. Every node of a hive stores all orders on its own disk, so that they survive
// reloads, restarts and failovers.
//
//   ‹data›/promhive/pauses.json
//
// In an order, `of` is the name of the scrape pool or rule group, and `one` is the target's URL or an ending of the
// group's file path, or `allItems`. `untilMs` is the end of the pause, and `orderedMs` the time of the request.
import { utf8Bytes, utf8Text } from '../../src/core/base/bytes.ts'
import { messageOf } from '../../src/core/base/errors.ts'
import { isShortage } from '../../src/core/base/file-errors.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import { count, list, object, text, textOf, type Shape } from '../../src/core/base/shape.ts'
import { dayMs } from '../../src/core/base/time/units.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import { makeDurableDirectory, replaceFile, type Disk } from '../../src/core/ports/disk.ts'
import { pauseMsMax, type Pause } from '../../protocols/bus/control.ts'

export type PausesDependencies = Readonly<{ disk: Disk; clock: Clock; dataDirectory: string; logger: Logger }>

/** In an order's `one`: all targets of the pool, or the rule groups with the name in all files. */
export const allItems = ''
/** The end of the pause of an item that is not paused. */
export const notPaused = 0

/** The JSON path by which a shape's errors name the top-level value. */
const wholeDocument = ''
const kindShape = textOf((value) => value === 'target' || value === 'group', 'target or group') as Shape<Pause['kind']>
const fileShape = list(object({ kind: kindShape, of: text, one: text, untilMs: count, orderedMs: count }))

export class Pauses {
  readonly #deps: PausesDependencies
  readonly #path: string
  readonly #orders = new Map<string, Pause>()
  /** Whether the file lacks orders, because a write has failed. */
  #isUnsaved = false

  constructor(deps: PausesDependencies) {
    this.#deps = deps
    this.#path = `${deps.dataDirectory}/promhive/pauses.json`
    const { disk, logger } = deps
    try {
      if (!disk.exists(this.#path)) return
      const json: unknown = JSON.parse(utf8Text(disk.read(this.#path)))
      for (const order of fileShape(json, wholeDocument)) this.#store(order)
    } catch (thrown) {
      // The file is not damaged if the process only lacks a resource to read it now
      if (isShortage(thrown)) throw thrown
      logger.error(
        { path: this.#path, err: messageOf(thrown) },
        'The file cannot be read: targets and rule groups are not paused any more',
      )
    }
  }

  /**
   * All orders that may still matter. This includes those that ended a pause, because another node may have missed
   * them.
   */
  all(): readonly Pause[] {
    return [...this.#orders.values()]
  }

  /**
   * The end of the pause of a target or rule group, or `notPaused`.
   * @param name the name of the scrape pool or of the rule group.
   * @param items the target's URL, or all path endings by which an order can name the group's file.
   */
  untilMs(kind: Pause['kind'], name: string, ...items: readonly string[]): number {
    if (this.#orders.size === 0) return notPaused
    const endMs = this.lastEndMs(kind, name, ...items)
    return endMs > this.#deps.clock.nowMs() ? endMs : notPaused
  }

  /** Like `untilMs`, also for a pause that has ended. */
  lastEndMs(kind: Pause['kind'], name: string, ...items: readonly string[]): number {
    const orders = [...items, allItems].flatMap((item) => this.#orders.get(keyOf(kind, name, item)) ?? [])
    const [latest] = orders.sort((a, b) => b.orderedMs - a.orderedMs)
    return latest?.untilMs ?? notPaused
  }

  /** The scrape pools or rule groups with a pause that has not ended, or only within a day before this time. */
  namesOf(kind: Pause['kind'], timeMs: number): Set<string> {
    const orders = this.#orders.values().filter((order) => order.kind === kind && order.untilMs + dayMs > timeMs)
    return new Set(orders.map((order) => order.of))
  }

  /**
   * Applies orders, unless a later one for the same item is known. They are on disk when this returns. If the write
   * throws, they still apply, so that a full disk does not keep a rule group paused, and the next call writes them.
   */
  take(orders: readonly Pause[]): void {
    const { disk, clock, dataDirectory } = this.#deps
    const newer = orders.filter((order) => isLater(order, this.#orders.get(keyOfOrder(order))))
    if (newer.length === 0 && !this.#isUnsaved) return

    this.#isUnsaved = true
    for (const order of newer) this.#store(order)
    // An order that is older than the longest allowed pause no longer matters
    for (const [key, { orderedMs }] of this.#orders)
      if (orderedMs + pauseMsMax < clock.nowMs()) this.#orders.delete(key)

    makeDurableDirectory(disk, `${dataDirectory}/promhive`)
    replaceFile(disk, this.#path, utf8Bytes(JSON.stringify(this.all())))
    this.#isUnsaved = false
  }

  #store(order: Pause): void {
    this.#orders.set(keyOfOrder(order), order)
  }
}

/** Whether `order` supersedes `stored`. On a tie, the shorter pause wins, so that all nodes agree. */
function isLater(order: Pause, stored: Pause | undefined): boolean {
  if (stored === undefined || order.orderedMs > stored.orderedMs) return true
  return order.orderedMs === stored.orderedMs && order.untilMs < stored.untilMs
}

function keyOfOrder({ kind, of: name, one: item }: Pause): string {
  return keyOf(kind, name, item)
}

function keyOf(kind: Pause['kind'], name: string, item: string): string {
  return `${kind}\xff${name}\xff${item}`
}
