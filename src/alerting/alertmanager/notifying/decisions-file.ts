// Saves the decisions about alerts in a JSON file, at regular intervals and at shutdown, so that they survive restarts.
// They only explain notifications: a crash may lose the last minutes, and an unreadable file is ignored.
//
//   {"alerts": [["alertname", "Down", …], …], "groups": [["{}:{…}", [{"kind": "sent", …, "alerts": [0, …]}, …]], …]}
//
// A decision records why alerts were or were not notified. The file lists the labels of each alert once, and decisions
// refer to alerts by their index in that list. Groups are named by their keys.
import { utf8Bytes } from '../../../core/base/bytes.ts'
import { messageOf } from '../../../core/base/errors.ts'
import { isShortage } from '../../../core/base/file-errors.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { Clock, Timer } from '../../../core/ports/clock.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import { AlertIdentity } from '../alerts/alert.ts'
import type { Decision, Decisions } from './decisions.ts'

type Written = Readonly<{
  alerts: readonly (readonly string[])[]
  groups: readonly (readonly [
    group: string,
    decisions: readonly (Omit<Decision, 'alerts'> & Readonly<{ alerts: readonly number[] }>)[],
  ])[]
}>

/** The maximum number of references to alerts in the file. The newest groups that fit are saved. */
const namedMax = 200_000

export function encodeDecisions(decisions: Pick<Decisions, 'groups'>): Uint8Array {
  const numbers = new Map<string, number>()
  const alerts: (readonly string[])[] = []
  const groups: Written['groups'][number][] = []
  let named = 0
  for (const [group, all] of [...decisions.groups()].toReversed()) {
    const count = all.reduce((sum, one) => sum + one.alerts.length, 0)
    if (named + count > namedMax) continue
    named += count
    const numberOf = ({ key, labels }: AlertIdentity): number => {
      const known = numbers.get(key)
      if (known !== undefined) return known
      numbers.set(key, alerts.length)
      return alerts.push(labels) - 1
    }
    groups.push([group, all.map((one) => ({ ...one, alerts: one.alerts.map(numberOf) }))])
  }
  return utf8Bytes(JSON.stringify({ alerts, groups: groups.reverse() } satisfies Written))
}

/** Throws if the bytes are not a file of decisions. */
export function decodeDecisions(
  bytes: Uint8Array,
  identityOf = (labels: readonly string[]) => new AlertIdentity(labels),
): readonly (readonly [string, Decision[]])[] {
  const { alerts, groups } = JSON.parse(new TextDecoder().decode(bytes)) as Written
  const identities = alerts.map(identityOf)
  return groups.map(([group, all]) => [
    group,
    all.map((one) => ({ ...one, alerts: one.alerts.map((number) => identities[number]!) })),
  ])
}

type Options = Readonly<{ disk: Disk; path: string; clock: Clock; logger: Logger; everyMs: number }>

export class DecisionsFile {
  readonly #options: Options
  readonly #decisions: Decisions
  #timer: Timer | null = null

  /** Restores the saved decisions into `decisions`. */
  constructor(options: Options, decisions: Decisions) {
    this.#options = options
    this.#decisions = decisions
    const { disk, path, logger } = options
    try {
      if (disk.exists(path)) decisions.restore(decodeDecisions(disk.read(path)))
    } catch (thrown) {
      // An error that may be temporary, such as a lack of file descriptors, does not show that the file is damaged
      if (isShortage(thrown)) throw thrown
      logger.warn({ file: path, err: messageOf(thrown) }, 'Earlier decisions about alerts cannot be read')
    }
    this.#schedule()
  }

  close(): void {
    this.#timer?.cancel()
    this.#write()
  }

  #schedule(): void {
    this.#timer = this.#options.clock.after(this.#options.everyMs, () => {
      this.#write()
      this.#schedule()
    })
  }

  #write(): void {
    const { disk, path, logger } = this.#options
    try {
      disk.write(`${path}.new`, encodeDecisions(this.#decisions))
      disk.rename(`${path}.new`, path)
    } catch (thrown) {
      logger.warn({ file: path, err: messageOf(thrown) }, 'Decisions about alerts cannot be written')
    }
  }
}
