// How the receivers of remote write and OTLP share their requests with the other nodes of a hive.
// src/replication/forwarding/ implements it.
import type { OtlpOutcome } from '../../../protocols/otlp/response.ts'
import type { Scope } from '../../core/model/scope.ts'
import type { WriteMessage, WriteOutcome } from './remote-write.ts'

/** `body` is compressed. */
export type WriteRequest = Readonly<{ message: WriteMessage; body: Uint8Array; scope: Scope | null }>

/** What a forwarder needs of this node's receiver. */
export type ForwardingReceiver = Readonly<{
  /** Equal for nodes that store the same series for a request. */
  settings: string
  cachedSeries(): number
  /** See `WriteReceiver.commonLabels`. */
  commonLabels(write: WriteRequest): number[] | null
  /** Decodes and stores a request that another node has forwarded. Never rejects. */
  receive(write: WriteRequest): Promise<WriteOutcome>
}>

export interface WriteForwarder {
  /** Begins to forward requests, and to take those of other nodes. To be called once samples can be stored. */
  start(receiver: ForwardingReceiver): void
  stop(): void
  /**
   * Resolves with the outcome on another node, or with null if this node should decode the request. Never rejects. The
   * body must not change until then.
   * @param client the address of the sender, as far as it is known.
   */
  forward(write: WriteRequest, client: string): Promise<WriteOutcome | null>
}

/** `body` is decompressed. */
export type OtlpRequest = Readonly<{ contentType: string; body: Uint8Array; scope: Scope | null }>

/** What a forwarder of deltas needs of this node's receiver of OTLP. */
export type DeltaReceiver = Readonly<{
  /** Decodes and stores a request that another node has forwarded. Never rejects. */
  receive(request: OtlpRequest): Promise<OtlpOutcome>
  forgetTotals(): void
}>

/** Like `WriteForwarder`, for the requests of OTLP whose deltas another node adds up. */
export interface DeltaForwarder {
  start(receiver: DeltaReceiver): void
  stop(): void
  forward(request: OtlpRequest): Promise<OtlpOutcome | null>
}
