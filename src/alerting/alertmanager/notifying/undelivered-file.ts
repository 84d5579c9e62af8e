// Keeps the backlogs of failing receivers (undelivered.ts) in the file `undelivered`. Each message is one backlog as
// MessagePack, after its length. The last one of a group counts, and one without hashes ends the backlog.
//
// A separate Alertmanager stores no other alerts, so its backlogs include them. These are also the group's alerts that
// still fire: without them, the resolution of a missed alert would close the incident of the whole group.
import { encodeDelimited, splitDelimited, type Delimited } from '../../../../protocols/alertmanager/delimited.ts'
import { msgpackCodec } from '../../../../protocols/msgpack.ts'
import { decodeAlert, encodeAlerts } from '../alerts/alert-encoding.ts'
import { AlertIdentity, isResolved, type Alert } from '../alerts/alert.ts'
import { StateFile } from '../state-file.ts'
import type { StateOptions } from '../state-options.ts'
import type { Backlog, UndeliveredAlerts } from './undelivered.ts'

type Options = Pick<StateOptions, 'clock' | 'logger'> &
  Readonly<{ file: NonNullable<StateOptions['file']>; storesAlerts: boolean }>

type Encoded = Readonly<{
  key: string
  /** Wall time of the backlog's snapshot. */
  atMs: number
  /** By destination, in decimal digits. */
  hashes: readonly (readonly [string, readonly string[]])[]
  endedCount: number
  alerts: Uint8Array
}>

const codec = msgpackCodec()
const noBacklog: Backlog = { hashes: new Map(), monotonicMs: 0, endedCount: 0, alerts: [] }

export class UndeliveredFile {
  readonly #options: Options
  readonly #file: StateFile

  /**
   * Restores the saved backlogs into `undelivered`.
   * @param route gets their alerts.
   */
  constructor(options: Options, undelivered: UndeliveredAlerts, route: (alerts: readonly Alert[]) => void) {
    this.#options = options
    const { clock, logger, file } = options

    const loaded = new Map<string, Backlog>()
    const loadMessage = ({ message }: Delimited): void => void loaded.set(...this.#decode(message))
    const encodeAll = (): Iterable<Uint8Array> =>
      undelivered
        .toSave()
        .values()
        .map(([key, backlog]) => this.#encode(key, backlog))
    this.#file = new StateFile({ ...file, clock, logger }, loadMessage, encodeAll)

    const alerts: Alert[] = []
    const oldestFirst = [...loaded].sort(([, a], [, b]) => a.monotonicMs - b.monotonicMs)
    for (const [key, backlog] of oldestFirst) {
      if (backlog.hashes.size === 0 || !undelivered.restore(key, backlog, clock.monotonicMs())) continue
      // Any other alert that has expired during the downtime may still fire, so it must not be sent as resolved
      const isLacked = ({ identity }: Alert): boolean => backlog.hashes.values().some((set) => set.has(identity.hash))
      for (const alert of backlog.alerts) if (isLacked(alert) || !isResolved(alert, clock.nowMs())) alerts.push(alert)
    }
    loaded.clear()
    // An alert may be in several groups. The newest update comes last, and replaces the others.
    route(alerts.sort((a, b) => a.updatedAtMs - b.updatedAtMs))
    undelivered.onChange = (key, backlog) => void this.#file.append(this.#encode(key, backlog ?? noBacklog))
  }

  #encode(key: string, { hashes, monotonicMs, endedCount, alerts }: Backlog): Uint8Array {
    const { clock, storesAlerts } = this.#options
    const encoded: Encoded = {
      key,
      atMs: clock.nowMs() - Math.floor(clock.monotonicMs() - monotonicMs),
      hashes: Array.from(hashes, ([destination, lacked]) => [destination, Array.from(lacked, String)]),
      endedCount,
      alerts: encodeAlerts(storesAlerts ? alerts : []),
    }
    return encodeDelimited(codec.pack(encoded))
  }

  /** Throws if the message is damaged. */
  #decode(message: Uint8Array): [string, Backlog] {
    const { clock } = this.#options
    const { key, atMs, hashes, endedCount, alerts: alertBytes } = codec.unpack(message) as Encoded
    const alerts: Alert[] = []
    splitDelimited(alertBytes, (one) => alerts.push(decodeAlert(one.message, (labels) => new AlertIdentity(labels))))

    const backlog = {
      hashes: new Map(hashes.map(([destination, lacked]) => [destination, new Set(lacked.map(BigInt))])),
      monotonicMs: Math.floor(clock.monotonicMs()) - Math.max(0, clock.nowMs() - atMs),
      endedCount,
      alerts,
    }
    return [key, backlog]
  }

  async close(): Promise<void> {
    // If the rewrite fails, the file stays valid
    await this.#file.compact().catch(() => {})
    await this.#file.close()
  }
}
