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
import { Serial } from '../../../core/base/serial.ts'
import type { Clock, Timer } from '../../../core/ports/clock.ts'
import { replaceFileInBackground, type Disk } from '../../../core/ports/disk.ts'
import { AlertIdentity } from '../alerts/alert.ts'
import type { Decision, Decisions } from './decisions.ts'

type SavedDecision = Omit<Decision, 'alerts'> & Readonly<{ alerts: readonly number[] }>
type SavedGroup = readonly [groupKey: string, decisions: readonly SavedDecision[]]
type SavedFile = Readonly<{ alerts: readonly (readonly string[])[]; groups: readonly SavedGroup[] }>

/** The maximum number of references to alerts in the file. The newest groups that fit are saved. */
const referencesMax = 200_000

export function encodeDecisions(decisions: Pick<Decisions, 'groups'>): Uint8Array {
  const alerts: (readonly string[])[] = []
  const indexByKey = new Map<string, number>()
  // Lists an alert if it is new, and returns its index
  const internAlert = ({ key, labels }: AlertIdentity): number => {
    if (!indexByKey.has(key)) {
      indexByKey.set(key, alerts.length)
      alerts.push(labels)
    }
    return indexByKey.get(key)!
  }

  const groups: SavedGroup[] = []
  let references = 0
  const newestFirst = [...decisions.groups()].toReversed()
  for (const [groupKey, groupDecisions] of newestFirst) {
    const groupReferences = groupDecisions.reduce((sum, decision) => sum + decision.alerts.length, 0)
    if (references + groupReferences > referencesMax) continue
    references += groupReferences
    const saved = groupDecisions.map((decision) => ({ ...decision, alerts: decision.alerts.map(internAlert) }))
    groups.push([groupKey, saved])
  }
  return utf8Bytes(JSON.stringify({ alerts, groups: groups.reverse() } satisfies SavedFile))
}

/** Throws if the bytes are not a file of decisions. */
export function decodeDecisions(
  bytes: Uint8Array,
  identityOf = (labels: readonly string[]) => new AlertIdentity(labels),
): readonly (readonly [string, Decision[]])[] {
  const { alerts, groups } = JSON.parse(new TextDecoder().decode(bytes)) as SavedFile
  const identities = alerts.map(identityOf)
  const restore = (saved: SavedDecision): Decision => ({
    ...saved,
    alerts: saved.alerts.map((index) => identities[index]!),
  })
  return groups.map(([groupKey, saved]) => [groupKey, saved.map(restore)])
}

type Options = Readonly<{ disk: Disk; path: string; clock: Clock; logger: Logger; everyMs: number }>

export class DecisionsFile {
  readonly #options: Options
  readonly #writes = new Serial()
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

  close(): Promise<void> {
    this.#timer?.cancel()
    return this.#write()
  }

  #schedule(): void {
    this.#timer = this.#options.clock.after(this.#options.everyMs, () => {
      void this.#write()
      this.#schedule()
    })
  }

  async #write(): Promise<void> {
    const { disk, path, logger } = this.#options
    try {
      await this.#writes.run(() => replaceFileInBackground(disk, path, encodeDecisions(this.#decisions)))
    } catch (thrown) {
      logger.warn({ file: path, err: messageOf(thrown) }, 'Decisions about alerts cannot be written')
    }
  }
}
