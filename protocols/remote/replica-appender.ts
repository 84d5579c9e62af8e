// The appender of the remote-write receiver. It replaces the replica label of a series by a tag (src/model/replica-tag.ts), so that both
// servers of an HA pair write to one series, and the storage chooses between them. This happens once per series, when it is opened.
import { ByteWriter } from '../../src/base/bytes.ts'
import type { Appender } from '../../src/model/appender.ts'
import { ReplicaLabels } from '../../src/model/replica-tag.ts'

export type ReplicaOptions = Readonly<{
  /** The names of replica labels. Empty: all series are stored as they are sent. */
  labels: readonly string[]
  /** Whether the storage understands tags. In a hive, this is false until all nodes are upgraded. */
  isSupported: () => boolean
  /** Called for the first series with a common replica label, if no replica labels are configured. */
  onUnexpected: (label: string) => void
}>

/** The defaults of Mimir and of prometheus-operator. */
const commonLabels = new ReplicaLabels(['__replica__', 'prometheus_replica'])

export class ReplicaAppender implements Appender {
  readonly #appender: Appender
  readonly #options: ReplicaOptions
  readonly #labels: ReplicaLabels
  readonly #tagged = new ByteWriter(1024)
  #isTagging = false
  #looksForCommon: boolean

  constructor(appender: Appender, options: ReplicaOptions) {
    this.#appender = appender
    this.#options = options
    this.#labels = new ReplicaLabels(options.labels)
    this.#looksForCommon = options.labels.length === 0
  }

  /** Must be called before each request. Returns true if tagging has started or stopped: all series must then be opened again. */
  refresh(): boolean {
    const wasTagging = this.#isTagging
    this.#isTagging = this.#options.labels.length > 0 && this.#options.isSupported()
    return this.#isTagging !== wasTagging
  }

  openBytes: Appender['openBytes'] = (labels) => {
    const unexpected = this.#looksForCommon ? commonLabels.find(labels) : null
    if (unexpected !== null) {
      this.#looksForCommon = false
      this.#options.onUnexpected(unexpected)
    }
    this.#tagged.length = 0
    return this.#appender.openBytes(this.#isTagging && this.#labels.replace(labels, this.#tagged) ? this.#tagged.written() : labels)
  }
  open: Appender['open'] = (labels) => this.#appender.open(labels)
  isRefused: Appender['isRefused'] = (handle) => this.#appender.isRefused(handle)
  release: Appender['release'] = (handle) => this.#appender.release(handle)
  append: Appender['append'] = (batch) => this.#appender.append(batch)
}
