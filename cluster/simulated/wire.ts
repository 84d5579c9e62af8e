/**
 * The link between one node and the simulated NATS, which delays and loses requests and responses. nats.ts implements
 * it.
 */
import type { Clock } from '../../src/core/ports/clock.ts'
import type { Stream } from './stream.ts'

export interface Wire {
  readonly clock: Clock
  /**
   * Simulates one request about a stream. Null if no response arrived in time; `serve` may have run nevertheless.
   * @param serve does the server's part, and returns the response.
   * @param syncMs the time that the server needs for its disk.
   */
  request<T>(stream: Stream, serve: () => T, syncMs?: number): Promise<T | null>
  /** If this is true, the client does not even try a request. The result may be drawn at random. */
  knowsItIsDisconnected(): boolean
  /** Whether the node receives messages of this stream now. */
  receivesFrom(stream: Stream): boolean
  /** Time that a message takes in one direction. */
  delayMs(): number
}
