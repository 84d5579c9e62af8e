// The notification log as one integration sees it.
//
// The log has one entry for each group and position in a receiver, such as `team/webhook[0]`. When an integration is
// replaced or renumbered, that entry is about another destination. So each entry also has the digest of its
// destination, in the data that Alertmanager keeps for receivers:
//
//   the entry at an integration's position has      it counts for that integration
//   the same digest                                 yes
//   a digest that this node has had there before    no; an entry with its own digest may be elsewhere
//   no digest, or one that this node never had      yes, because peers may reach the same readers by different URLs
//
// Entries stay at their positions, where Alertmanager and older nodes look for them. Before one is overwritten for
// another destination, it is copied to a name that contains its digest.
import type { Receiver } from '../notification.ts'
import type { LoggedNotification, Notification, NotifiedReceiver } from '../shared-state.ts'
import type { PipelineDependencies } from './dependencies.ts'

/** An entry without its key. */
export type LogContent = Omit<Notification, 'groupKey' | 'receiver'>

const digestKey = 'promhiveDestination'

export class IntegrationLog {
  readonly #deps: Pick<PipelineDependencies, 'log' | 'deliveries'>
  readonly #receiver: Receiver
  /** The position of the integration. */
  readonly #name: NotifiedReceiver

  constructor(deps: PipelineDependencies, receiver: Receiver, name: NotifiedReceiver) {
    this.#deps = deps
    this.#receiver = receiver
    this.#name = name
  }

  /** The last notification of the group to the integration's destination. */
  lookUp(groupKey: string): LoggedNotification | null {
    const { log, deliveries } = this.#deps
    const name = this.#name
    const atPosition = log.lookUp(groupKey, name)
    const { destination } = this.#receiver
    const digest = digestOf(atPosition)
    if (destination === undefined || digest === destination) return atPosition

    const otherPositions = Array.from({ length: log.indexMax + 1 }, (_, index) => ({ ...name, index }))
    const otherNames = [...otherPositions.filter(({ index }) => index !== name.index), copyName(name, destination)]
    const elsewhere = otherNames
      .flatMap((other) => log.lookUp(groupKey, other) ?? [])
      .filter((entry) => digestOf(entry) === destination)

    let newest = digest !== undefined && deliveries.hasReplaced(this.#receiver, digest) ? null : atPosition
    for (const entry of elsewhere) if (newest === null || entry.sentAtMs > newest.sentAtMs) newest = entry
    return newest
  }

  /** Like `NotificationLog.record`. */
  record(groupKey: string, content: LogContent, keepMs: number): Promise<void> {
    const { log } = this.#deps
    const name = this.#name
    const digest = digestOf(log.lookUp(groupKey, name))
    if (digest !== undefined && digest !== this.#receiver.destination) log.copy(groupKey, name, copyName(name, digest))
    return log.record(withDigest({ ...content, groupKey, receiver: name }, this.#receiver), keepMs)
  }

  /** Changes an entry from `lookUp` where it is. One that has no digest gets that of the integration. */
  amend(entry: Notification, keepMs: number): Promise<void> {
    return this.#deps.log.amend(this.lacksDigest(entry) ? withDigest(entry, this.#receiver) : entry, keepMs)
  }

  /** Whether the entry is from Alertmanager or an older release, so that a new destination would inherit it. */
  lacksDigest(entry: Notification): boolean {
    return this.#receiver.destination !== undefined && digestOf(entry) === undefined
  }
}

function copyName({ groupName, integration }: NotifiedReceiver, digest: string): NotifiedReceiver {
  return { groupName, integration: `${integration}@${digest}`, index: 0 }
}

function digestOf(entry: Notification | null): string | undefined {
  const digest = entry?.data[digestKey]
  return typeof digest === 'string' ? digest : undefined
}

function withDigest(entry: Notification, { destination }: Receiver): Notification {
  return destination === undefined ? entry : { ...entry, data: { ...entry.data, [digestKey]: destination } }
}
