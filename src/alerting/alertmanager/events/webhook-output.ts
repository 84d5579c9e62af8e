// Posts events to a web server, singly or in batches. Source: alertmanager eventrecorder/webhook.go.
//
//   write ─▶ queue ─▶ some requests at a time ─▶ 2xx
//                              ▲          │ else, a few times
//                              └── wait ──┘
import { Cancel } from '../../../core/base/cancel.ts'
import { messageOf } from '../../../core/base/errors.ts'
import { utf8Bytes, utf8Length } from '../../../core/base/bytes.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { Clock, Timer } from '../../../core/ports/clock.ts'
import type { Http, HttpClient } from '../../../core/ports/http.ts'
import { withoutCredentials } from '../../../core/model/net/url.ts'
import type { EventOutput, WebhookOutputOptions } from './output.ts'
import { doubledWaitMs } from '../../../core/base/back-off.ts'

/** The maximum number of queued events, unless a batch is configured to be larger. */
const waitingMax = 1_024
const retryMsMax = 30_000
/** How long `close` waits for events that have not been delivered. */
const closingMsMax = 10_000

type Dependencies = Readonly<{ clock: Clock; http: Http; logger: Logger }>

export class WebhookOutput implements EventOutput {
  readonly name: string
  readonly #options: WebhookOutputOptions
  readonly #deps: Dependencies
  readonly #client: HttpClient
  readonly #onLost: (name: string, count: number, why: string) => void
  /** Aborts the running requests when `close` has waited for `closingMsMax`. */
  readonly #closeTimeout = new Cancel()
  #waiting: string[] = []
  /** The number of requests that are running, or waiting for a retry. */
  #busy = 0
  #batchTimer: Timer | null = null
  /** Whether a batch has waited long enough to be sent although it is not full. */
  #isBatchDue = false
  /** Set by `close`, and called once nothing is left to send. */
  #closed: (() => void) | null = null

  /**
   * @param earlier the outputs that were opened before this one. If its name is taken, it gets a suffix such as `#2`.
   */
  constructor(
    options: WebhookOutputOptions,
    deps: Dependencies,
    onLost: (name: string, count: number, why: string) => void,
    earlier: readonly EventOutput[] = [],
  ) {
    // only scheme and host, because the rest of the URL may be secret
    const name = `webhook:${options.name || withoutCredentials(options.url).split(/[/?#]/, 3).join('/')}`
    this.name = name
    for (let number = 2; earlier.some((other) => other.name === this.name); number++) this.name = `${name}#${number}`
    this.#options = options
    this.#deps = deps
    this.#client = deps.http.client(options.http)
    this.#onLost = onLost
  }

  write(event: string): boolean {
    if (this.#waiting.length >= Math.max(waitingMax, this.#options.batch?.eventsMax ?? 0)) return false
    this.#waiting.push(event)
    this.#next()
    return true
  }

  async close(): Promise<void> {
    const timer = this.#deps.clock.after(closingMsMax, () => this.#closeTimeout.cancel())
    await new Promise<void>((resolve) => {
      this.#closed = resolve
      this.#next()
    })
    timer.cancel()
    await this.#client.close()
  }

  /** Starts as many requests as the queue and the limit allow. */
  #next(): void {
    while (this.#busy < this.#options.workers) {
      const events = this.#take()
      if (events.length === 0) break
      this.#busy++
      void this.#deliver(events).then(() => {
        this.#busy--
        this.#next()
      })
    }
    if (this.#busy === 0 && this.#waiting.length === 0) this.#closed?.()
  }

  /** The events of the next request: one, or a batch. A batch that is not full waits a moment for more events. */
  #take(): readonly string[] {
    const { batch } = this.#options
    if (batch === null) return this.#waiting.splice(0, 1)
    let count = 0
    // The JSON array adds two brackets, and a comma for each event
    for (let bytes = 2; count < this.#waiting.length && count < batch.eventsMax; count++) {
      bytes += utf8Length(this.#waiting[count]!) + 1
      if (count > 0 && bytes > batch.bytesMax) break
    }
    const isFull = count === batch.eventsMax || count < this.#waiting.length
    if (count > 0 && !isFull && !this.#isBatchDue && this.#closed === null) {
      this.#batchTimer ??= this.#deps.clock.after(batch.waitMs, () => {
        this.#batchTimer = null
        this.#isBatchDue = true
        this.#next()
      })
      return []
    }
    this.#batchTimer?.cancel()
    this.#batchTimer = null
    this.#isBatchDue = false
    return this.#waiting.splice(0, count)
  }

  async #deliver(events: readonly string[]): Promise<void> {
    const { batch, attemptsMax, retryMs } = this.#options
    const body = utf8Bytes(batch === null ? events[0]! : `[${events.join(',')}]`)
    for (let attempt = 1; ; attempt++) {
      const problem = await this.#post(body)
      if (problem === null) return
      if (attempt >= attemptsMax || this.#closeTimeout.aborted) return this.#onLost(this.name, events.length, problem)
      this.#deps.logger.warn({ output: this.name, attempt, err: problem }, 'Events cannot be sent, will retry later')
      await this.#deps.clock.sleep(doubledWaitMs({ firstMs: retryMs, maxMs: retryMsMax }, attempt - 1))
    }
  }

  /** Sends a request. Returns null, or the error without the URL, which may be secret. */
  async #post(body: Uint8Array): Promise<string | null> {
    const { url, timeoutMs } = this.#options
    const headers = { 'Content-Type': 'application/json' }
    try {
      const { status } = await this.#client.request({
        method: 'POST',
        url,
        headers,
        body,
        timeoutMs,
        bodyBytesMax: 0,
        signal: this.#closeTimeout,
        repeatable: true,
      })
      return status >= 200 && status < 300 ? null : `HTTP ${status}`
    } catch (thrown) {
      return messageOf(thrown).replace(/"[a-z]+:\/\/[^"]*"/gi, '"<redacted>"')
    }
  }
}
