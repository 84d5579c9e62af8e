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
const queuedMax = 1_024
const retryMsMax = 30_000
/** How long `close` waits for events that have not been delivered. */
const closingMsMax = 10_000
const quotedUrl = /"[a-z]+:\/\/[^"]*"/gi

type Dependencies = Readonly<{ clock: Clock; http: Http; logger: Logger }>

/** The part of a URL that may be shown, because the rest may be secret: `https://example.com`. */
function schemeAndHost(url: string): string {
  // Splitting at the two slashes gives the scheme, an empty text, and the host
  const partCount = 3
  return withoutCredentials(url).split(/[/?#]/, partCount).join('/')
}

export class WebhookOutput implements EventOutput {
  readonly name: string
  readonly #options: WebhookOutputOptions
  readonly #deps: Dependencies
  readonly #client: HttpClient
  readonly #onLost: (name: string, count: number, why: string) => void
  /** Aborts the running requests when `close` has waited for `closingMsMax`. */
  readonly #closeTimeout = new Cancel()
  #queue: string[] = []
  /** The number of requests that are running, or waiting for a retry. */
  #activeRequests = 0
  #batchTimer: Timer | null = null
  /** Whether a batch has waited long enough to be sent although it is not full. */
  #isBatchDue = false
  /** Set by `close`, and called once nothing is left to send. */
  #onDrained: (() => void) | null = null

  /**
   * @param earlier the outputs that were opened before this one. A name that is taken gets a suffix such as `#2`.
   */
  constructor(
    options: WebhookOutputOptions,
    deps: Dependencies,
    onLost: (name: string, count: number, why: string) => void,
    earlier: readonly EventOutput[] = [],
  ) {
    const name = `webhook:${options.name || schemeAndHost(options.url)}`
    this.name = name
    const takenNames = new Set(earlier.map((output) => output.name))
    for (let number = 2; takenNames.has(this.name); number++) this.name = `${name}#${number}`
    this.#options = options
    this.#deps = deps
    this.#client = deps.http.client(options.http)
    this.#onLost = onLost
  }

  write(event: string): boolean {
    if (this.#queue.length >= Math.max(queuedMax, this.#options.batch?.eventsMax ?? 0)) return false
    this.#queue.push(event)
    this.#startRequests()
    return true
  }

  async close(): Promise<void> {
    const timer = this.#deps.clock.after(closingMsMax, () => this.#closeTimeout.cancel())
    await new Promise<void>((resolve) => {
      this.#onDrained = resolve
      this.#startRequests()
    })
    timer.cancel()
    await this.#client.close()
  }

  /** Starts as many requests as the queue and the limit allow. */
  #startRequests(): void {
    while (this.#activeRequests < this.#options.workers) {
      const events = this.#takeEvents()
      if (events.length === 0) break
      this.#activeRequests++
      void this.#deliver(events).then(() => {
        this.#activeRequests--
        this.#startRequests()
      })
    }
    if (this.#activeRequests === 0 && this.#queue.length === 0) this.#onDrained?.()
  }

  /** The events of the next request: one, or a batch. A batch that is not full waits a moment for more events. */
  #takeEvents(): readonly string[] {
    const { batch } = this.#options
    if (batch === null) return this.#queue.splice(0, 1)
    let count = 0
    // The JSON array adds two brackets, and a comma for each event
    for (let bytes = 2; count < this.#queue.length && count < batch.eventsMax; count++) {
      bytes += utf8Length(this.#queue[count]!) + 1
      if (count > 0 && bytes > batch.bytesMax) break
    }

    const isFull = count === batch.eventsMax || count < this.#queue.length
    const isClosing = this.#onDrained !== null
    const mustSend = isFull || this.#isBatchDue || isClosing
    if (count > 0 && !mustSend) {
      this.#batchTimer ??= this.#deps.clock.after(batch.waitMs, () => {
        this.#batchTimer = null
        this.#isBatchDue = true
        this.#startRequests()
      })
      return []
    }

    this.#batchTimer?.cancel()
    this.#batchTimer = null
    this.#isBatchDue = false
    return this.#queue.splice(0, count)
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
        bodyBytesMax: 0, // only the limit of the HTTP adapter applies
        signal: this.#closeTimeout,
        repeatable: true,
      })
      return status >= 200 && status < 300 ? null : `HTTP ${status}`
    } catch (thrown) {
      return messageOf(thrown).replace(quotedUrl, '"<redacted>"')
    }
  }
}
