// The appender of the remote-write receiver. When a series is opened, it replaces the replica label by a tag
// (src/core/model/senders/replica-tag.ts), so that both servers of an HA pair write to one series. The samples of
// tagged series go through an election (pair-writer.ts).
// A tag is a prefix of the encoded labels that identifies the sending server, but is not part of the series' identity.
import { ByteWriter } from '../../../core/base/bytes.ts'
import type { Appender } from '../../../core/model/appender.ts'
import type { Scope } from '../../../core/model/scope.ts'
import { ReplicaLabels } from '../../../core/model/senders/replica-tag.ts'
import { origin } from '../../../core/model/senders/sample-origin.ts'
import { Journal, type JournalLog } from './journal.ts'
import { PairWriter, type PairWriterDependencies } from './pair-writer.ts'
import { Sources } from './sources.ts'

export type PairOptions = Pick<PairWriterDependencies, 'elect' | 'clock'> &
  Readonly<{
    /** The names of replica labels. Empty: all series are stored as they are sent. */
    labels: readonly string[]
    /** Called for the first series with a common replica label, if no replica labels are configured. */
    onUnexpected: (label: string) => void
  }>

const serversPerPair = 2

/** The defaults of Mimir and of prometheus-operator. */
const commonReplicaLabels = new ReplicaLabels(['__replica__', 'prometheus_replica'])

export class PairAppender implements Appender {
  /** The scope of the request whose series are being opened. Tenants have separate elections. */
  scope: Scope | null = null
  /** Knows the target and the server of each tagged series. */
  readonly #sources: Sources
  /** Persists the samples that wait for an election. */
  readonly #journal: Journal
  readonly #writer: PairWriter
  readonly #appender: Appender
  readonly #options: PairOptions
  readonly #replicaLabels: ReplicaLabels
  readonly #taggedBuffer = new ByteWriter(1024)
  readonly #isTagging: boolean
  /** Whether `onUnexpected` may still be called. */
  #mayReportUnexpected: boolean

  /**
   * @param heldMax the most samples that may wait for an election.
   * @param targetsMax the most targets whose results are kept, for each of the two servers.
   */
  constructor(appender: Appender, options: PairOptions, heldMax: number, targetsMax: number) {
    this.#journal = new Journal(serversPerPair * targetsMax)
    this.#sources = new Sources(options.labels)
    const { elect, clock } = options
    this.#writer = new PairWriter({ appender, sources: this.#sources, journal: this.#journal, elect, clock, heldMax })
    this.#appender = appender
    this.#options = options
    this.#replicaLabels = new ReplicaLabels(options.labels)
    this.#isTagging = options.labels.length > 0
    this.#mayReportUnexpected = !this.#isTagging
  }

  openBytes: Appender['openBytes'] = (labels) => {
    const unexpectedLabel = this.#mayReportUnexpected ? commonReplicaLabels.find(labels) : null
    if (unexpectedLabel !== null) {
      this.#mayReportUnexpected = false
      this.#options.onUnexpected(unexpectedLabel)
    }

    this.#taggedBuffer.length = 0
    // `replace` writes the tagged labels into the buffer, or returns false if the series has no replica label.
    const isTagged = this.#isTagging && this.#replicaLabels.replace(labels, this.#taggedBuffer)
    if (!isTagged) return this.#appender.openBytes(labels)

    const tagged = this.#taggedBuffer.written()
    const handle = this.#appender.openBytes(tagged)
    this.#sources.add(handle, this.scope, labels, tagged)
    this.#journal.announce(handle, this.#sources.describe(handle, tagged))
    return handle
  }

  open: Appender['open'] = (labels) => this.#appender.open(labels)
  isRefused: Appender['isRefused'] = (handle) => this.#appender.isRefused(handle)

  release: Appender['release'] = (handle) => {
    // A tagged series is released by the writer, which keeps it open while waiting samples refer to it.
    const isTagged = this.#sources.of(handle) !== null
    return isTagged ? this.#writer.release(handle) : this.#appender.release(handle)
  }

  append: Appender['append'] = (batch) => {
    // Synthetic samples, such as zeros at start times, were added by Promhive and come from no scrape.
    const isElecting = this.#isTagging && batch.origin !== origin.synthetic
    return isElecting ? this.#writer.append(batch) : this.#appender.append(batch)
  }

  /** Restores the samples that were waiting for an election when the previous run ended. */
  resume(log: JournalLog): Promise<void> {
    return this.#writer.resume(log)
  }

  close(): Promise<void> {
    return this.#writer.close()
  }
}
