// The appender of remote write and OTLP. Their receivers start before the storage is open.
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Appender } from '../../../core/model/appender.ts'

/** Until `connect` is called, all methods except `admit` throw UNAVAILABLE. */
export class ReceiverAppender implements Appender {
  /** Called for each batch of received samples. */
  onSamples: () => void = () => {}
  #storage: Appender | null = null

  connect(storage: Appender): void {
    this.#storage = storage
  }

  #connected(): Appender {
    if (this.#storage === null) throw new PromhiveError('UNAVAILABLE', 'cannot append: the storage is not open yet')
    return this.#storage
  }

  admit = (): void => this.#storage?.admit?.()
  open: Appender['open'] = (labels, isExempt) => this.#connected().open(labels, isExempt)
  openBytes: Appender['openBytes'] = (labels) => this.#connected().openBytes(labels)
  isRefused: Appender['isRefused'] = (handle) => this.#connected().isRefused(handle)
  release: Appender['release'] = (handle) => this.#connected().release(handle)

  append: Appender['append'] = (batch) => {
    const storage = this.#connected()
    this.onSamples()
    return storage.append(batch)
  }
}
