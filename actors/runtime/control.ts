// Sends and handles typed requests over the bus. A node handles a bounded number at a time; each request has a
// deadline, and all are counted. A node handles its own requests in the same way as those of another node.
import { messageOf, PromhiveError } from '../../src/core/base/errors.ts'
import { limits } from '../../src/core/base/limits.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { MetricsRegistry } from '../../src/core/base/metrics.ts'
import type { Bus } from '../../cluster/ports.ts'
import { subjectOf, type Channel } from '../../protocols/bus/control.ts'
import { notify, sendRequest, serve } from '../../cluster/messaging.ts'

/** `node` is this node's name in the subjects of the bus. */
export type ControlDependencies = Readonly<{ bus: Bus; node: string; logger: Logger; metrics: MetricsRegistry }>

/**
 * The deadline for sending a node its configuration. The node applies it only when evaluations and requests under the
 * old one have ended, which may take long.
 */
export const assignDeadlineMs = 300_000

export class ControlPlane {
  readonly node: string
  readonly #deps: ControlDependencies
  readonly #received
  readonly #failed
  /** The number of requests that are being handled. */
  #pendingRequests = 0

  constructor(deps: ControlDependencies) {
    this.#deps = deps
    this.node = deps.node
    const { metrics } = deps
    this.#received = metrics.counter(
      'promhive_control_requests_total',
      'Requests that this node has received over the bus.',
      ['channel'],
    )
    this.#failed = metrics.counter(
      'promhive_control_requests_failed_total',
      'Requests over the bus that this node has rejected, or that have failed.',
      ['channel'],
    )
  }

  /**
   * Handles requests on a channel, and returns a function that unsubscribes. Errors go back to the caller. Any error
   * that is not a PromhiveError is a bug, and is also logged.
   */
  handle<Q, A>(channel: Channel<Q, A>, handler: (request: Q) => A | Promise<A>): () => void {
    const { bus, logger } = this.#deps
    const received = this.#received.labels(channel.name)
    const failed = this.#failed.labels(channel.name)
    return serve(bus, subjectOf(this.node, channel), async (request): Promise<A> => {
      received.inc()
      const pending = this.#pendingRequests
      if (pending >= limits.mailboxMessagesMax) {
        failed.inc()
        throw new PromhiveError('UNAVAILABLE', `cannot answer ${channel.name}: ${pending} requests are pending`, {
          channel: channel.name,
          open: pending,
        })
      }

      this.#pendingRequests++
      try {
        return await handler(request)
      } catch (thrown) {
        failed.inc()
        if (!(thrown instanceof PromhiveError))
          logger.error(
            { channel: channel.name, err: messageOf(thrown), stack: thrown instanceof Error ? thrown.stack : '' },
            'BUG: a question failed',
          )
        throw thrown
      } finally {
        this.#pendingRequests--
      }
    })
  }

  /**
   * Sends a request to this node. Rejects with the handler's error, with UNAVAILABLE if no handler is listening, or
   * with QUERY_TIMEOUT after the deadline.
   */
  request<Q, A>(channel: Channel<Q, A>, request: Q, deadlineMs = channel.deadlineMs): Promise<A> {
    return sendRequest(this.#deps.bus, subjectOf(this.node, channel), request, deadlineMs)
  }

  /** Sends a message to this node without waiting for a response. */
  notify<Q>(channel: Channel<Q, null>, message: Q): void {
    notify(this.#deps.bus, subjectOf(this.node, channel), message)
  }
}
