// Targets and rule groups that users have paused, each until a time. All nodes of a hive keep all pauses on their own disks, so that a pause survives a reload, a
// restart, and a node that takes over the work of another one.
//
//   ‹data›/promhive/pauses.json
import { utf8Bytes, utf8Text } from '../../src/base/bytes.ts'
import { messageOf } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import { count, list, object, text, textOf, type Shape } from '../../src/base/shape.ts'
import type { Clock } from '../../src/ports/clock.ts'
import { makeDurableDirectory, replaceFile, type Disk } from '../../src/ports/disk.ts'
import { pauseMsMax, type Pause } from '../../protocols/bus/control.ts'

export type PausesDependencies = Readonly<{ disk: Disk; clock: Clock; dataDirectory: string; logger: Logger }>

const kind = textOf((value) => value === 'target' || value === 'group', 'target or group') as Shape<Pause['kind']>
const fileShape = list(object({ kind, of: text, one: text, untilMs: count, orderedMs: count }))

export class Pauses {
  readonly #deps: PausesDependencies
  readonly #path: string
  readonly #pauses = new Map<string, Pause>()

  constructor(deps: PausesDependencies) {
    this.#deps = deps
    this.#path = `${deps.dataDirectory}/promhive/pauses.json`
    const { disk, logger } = deps
    try {
      if (disk.exists(this.#path)) for (const pause of fileShape(JSON.parse(utf8Text(disk.read(this.#path))), '')) this.#set(pause)
    } catch (thrown) {
      logger.error({ path: this.#path, err: messageOf(thrown) }, 'The file cannot be read: targets and rule groups are not paused any more')
    }
  }

  /** All orders that may still count. An order that has ended a pause is one of them, because another node may not know of it. */
  all(): readonly Pause[] {
    return [...this.#pauses.values()]
  }

  /** The end of the pause of a target or rule group; 0 if it is not paused. */
  untilMs(of: Pause['kind'], name: string, one: string): number {
    if (this.#pauses.size === 0) return 0
    const own = this.#pauses.get(keyOf(of, name, one))
    const common = this.#pauses.get(keyOf(of, name, ''))
    // the latest order counts
    const pause = own === undefined || (common !== undefined && common.orderedMs > own.orderedMs) ? common : own
    return pause !== undefined && pause.untilMs > this.#deps.clock.nowMs() ? pause.untilMs : 0
  }

  /** Follows orders of users, unless a later order about the same is known. The orders are on the disk when this returns. */
  take(orders: readonly Pause[]): void {
    const { disk, clock, dataDirectory } = this.#deps
    const newer = orders.filter((order) => isLater(order, this.#pauses.get(keyOf(order.kind, order.of, order.one))))
    if (newer.length === 0) return
    for (const order of newer) this.#set(order)
    for (const [key, { orderedMs }] of this.#pauses) if (orderedMs + pauseMsMax < clock.nowMs()) this.#pauses.delete(key)
    makeDurableDirectory(disk, `${dataDirectory}/promhive`)
    replaceFile(disk, this.#path, utf8Bytes(JSON.stringify(this.all())))
  }

  #set(pause: Pause): void {
    this.#pauses.set(keyOf(pause.kind, pause.of, pause.one), pause)
  }
}

/** Of two orders of one moment, the one that ends the pause earlier counts, on all nodes. */
function isLater(order: Pause, known: Pause | undefined): boolean {
  if (known === undefined || order.orderedMs > known.orderedMs) return true
  return order.orderedMs === known.orderedMs && order.untilMs < known.untilMs
}

function keyOf(of: Pause['kind'], name: string, one: string): string {
  return `${of}\xff${name}\xff${one}`
}
