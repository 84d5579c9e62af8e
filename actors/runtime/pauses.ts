// Tracks the targets and rule groups that users have paused until a given time. Each pause or resume request is kept as
// an order, and the latest order wins. Every node of a hive stores all orders on its own disk, so that they survive
// reloads, restarts and failovers.
//
//   ‹data›/promhive/pauses.json
//
// In an order, `of` is the name of the scrape pool or rule group, and `one` is the target's URL or an ending of the
// group's file path ('' for all). `untilMs` is the end of the pause, and `orderedMs` the time of the request.
import { utf8Bytes, utf8Text } from '../../src/core/base/bytes.ts'
import { messageOf } from '../../src/core/base/errors.ts'
import { isShortage } from '../../src/core/base/file-errors.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import { count, list, object, text, textOf, type Shape } from '../../src/core/base/shape.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import { makeDurableDirectory, replaceFile, type Disk } from '../../src/core/ports/disk.ts'
import { pauseMsMax, type Pause } from '../../protocols/bus/control.ts'

export type PausesDependencies = Readonly<{ disk: Disk; clock: Clock; dataDirectory: string; logger: Logger }>

const kind = textOf((value) => value === 'target' || value === 'group', 'target or group') as Shape<Pause['kind']>
const fileShape = list(object({ kind, of: text, one: text, untilMs: count, orderedMs: count }))

export class Pauses {
  readonly #deps: PausesDependencies
  readonly #path: string
  readonly #pauses = new Map<string, Pause>()
  /** Whether the file lacks orders, because a write has failed. */
  #isUnsaved = false

  constructor(deps: PausesDependencies) {
    this.#deps = deps
    this.#path = `${deps.dataDirectory}/promhive/pauses.json`
    const { disk, logger } = deps
    try {
      if (disk.exists(this.#path))
        for (const pause of fileShape(JSON.parse(utf8Text(disk.read(this.#path))), '')) this.#set(pause)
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
    return [...this.#pauses.values()]
  }

  /**
   * The end of the pause of a target or rule group; 0 if it is not paused.
   * @param name the name of the scrape pool or of the rule group.
   * @param ones the target's URL, or all path endings by which an order can name the group's file.
   */
  untilMs(of: Pause['kind'], name: string, ...ones: readonly string[]): number {
    if (this.#pauses.size === 0) return 0
    // Of the orders for this item and the one for all items with this name, the latest wins.
    const [pause] = [...ones, '']
      .flatMap((one) => this.#pauses.get(keyOf(of, name, one)) ?? [])
      .sort((a, b) => b.orderedMs - a.orderedMs)
    return pause !== undefined && pause.untilMs > this.#deps.clock.nowMs() ? pause.untilMs : 0
  }

  /**
   * Applies orders, unless a later one for the same item is known. They are on disk when this returns. If the write
   * throws, they still apply, so that a full disk does not keep a rule group paused, and the next call writes them.
   */
  take(orders: readonly Pause[]): void {
    const { disk, clock, dataDirectory } = this.#deps
    const newer = orders.filter((order) => isLater(order, this.#pauses.get(keyOf(order.kind, order.of, order.one))))
    if (newer.length === 0 && !this.#isUnsaved) return
    this.#isUnsaved = true
    for (const order of newer) this.#set(order)
    // An order that is older than the longest allowed pause no longer matters
    for (const [key, { orderedMs }] of this.#pauses)
      if (orderedMs + pauseMsMax < clock.nowMs()) this.#pauses.delete(key)
    makeDurableDirectory(disk, `${dataDirectory}/promhive`)
    replaceFile(disk, this.#path, utf8Bytes(JSON.stringify(this.all())))
    this.#isUnsaved = false
  }

  #set(pause: Pause): void {
    this.#pauses.set(keyOf(pause.kind, pause.of, pause.one), pause)
  }
}

/** Whether `order` supersedes `known`. On a tie, the shorter pause wins, so that all nodes agree. */
function isLater(order: Pause, known: Pause | undefined): boolean {
  if (known === undefined || order.orderedMs > known.orderedMs) return true
  return order.orderedMs === known.orderedMs && order.untilMs < known.untilMs
}

function keyOf(of: Pause['kind'], name: string, one: string): string {
  return `${of}\xff${name}\xff${one}`
}
