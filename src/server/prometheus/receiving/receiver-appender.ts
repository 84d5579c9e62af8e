// The appender of remote write and OTLP. Their receivers start before the storage is open.
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Appender } from '../../../core/model/appender.ts'

/** Until `connect` is called, all methods except `admit` throw UNAVAILABLE. */
export class ReceiverAppender implements Appender {
  /** Called for each batch of received samples. */
  onSamples: () => void = () => {}
  /**
   * Called with the encoded labels of each series that `openBytes` opens. `openSporadic` does not call it: a sporadic
   * series has no samples while its sender is idle, so a pause does not mean that the series has ended.
   */
  onSeries: (labels: Uint8Array) => void = () => {}
  #storage: Appender | null = null

  connect(storage: Appender): void {
    this.#storage = storage
  }

  #connected(): Appender {
    if (this.#storage === null) throw new PromhiveError('UNAVAILABLE', 'cannot append: the storage is not open yet')
    return this.#storage
  }

  /** Throws UNAVAILABLE if the storage is behind. */
  admit = (): void => this.#storage?.admit?.()
  open: Appender['open'] = (labels, isExempt) => this.#connected().open(labels, isExempt)
  isRefused: Appender['isRefused'] = (handle) => this.#connected().isRefused(handle)
  openSporadic: Appender['openBytes'] = (labels) => this.#connected().openBytes(labels)
  release: Appender['release'] = (handle) => this.#connected().release(handle)

  openBytes: Appender['openBytes'] = (labels) => {
    const handle = this.#connected().openBytes(labels)
    this.onSeries(labels)
    return handle
  }

  append: Appender['append'] = (batch) => {
    const storage = this.#connected()
    this.onSamples()
    return storage.append(batch)
  }
}
