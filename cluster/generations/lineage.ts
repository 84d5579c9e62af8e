// Keeps the two sides of a partitioned hive from mixing their tables and samples after a takeover, in which one side
// has given up the other with `drain --dead` and started new NATS servers (takeover.ts).
//
// A node's lineage identifies the last takeover that it knows. Each request of replication carries the lineage of its
// sender, and a node with another lineage refuses the request.
import { lineageHeader } from '../../protocols/bus/member-messages.ts'
import { lineageOf, type Generation } from '../../protocols/bus/nats-generation.ts'
import type { Http } from '../../src/core/ports/http.ts'

/** This node's side. `current` describes its NATS servers, and lists the takeovers that led to them. */
type Side = Readonly<{ current: Generation }>

/** Adds this node's lineage to all requests. */
export function withLineage(http: Http, side: Side): Http {
  return {
    client(options) {
      const client = http.client(options)
      return {
        request: (request) =>
          client.request({ ...request, headers: { ...request.headers, [lineageHeader]: lineageOf(side.current) } }),
        close: () => client.close(),
      }
    },
  }
}

export function hasOwnLineage(headers: Readonly<Record<string, unknown>>, side: Side): boolean {
  return headers[lineageHeader] === lineageOf(side.current)
}
