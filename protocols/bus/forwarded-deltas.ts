// The message by which a node passes OTLP's deltas to the node that adds them up (src/replication/forwarding/).
import type { Matcher } from '../../src/core/model/matcher.ts'

/** Leaves room within the 64 MiB that a request between nodes may have. */
export const forwardedBodyBytesMax = 63 << 20

export type ForwardedDeltas = Readonly<{
  kind: 'deltas'
  contentType: string
  /** A whole request of OTLP, decompressed. */
  body: Uint8Array
  /** Restricts what a tenant may write; null for no restriction. */
  scope: readonly Matcher[] | null
}>
