// Keeps the two sides of a partitioned hive from mixing their tables and samples after a takeover, in which one side
// has given up the other with `drain --dead` and started new NATS servers (takeover.ts).
//
// A node's lineage identifies the last takeover that it knows. Each request of replication carries the lineage of its
// sender, and a node with another lineage refuses the request.
import { lineageHeader } from '../../protocols/bus/member-messages.ts'
import { lineageOf, type Generation } from '../../protocols/bus/nats-generation.ts'
import type { Http } from '../../src/core/ports/http.ts'

/** `current` describes the NATS servers that this node uses, and lists the takeovers that led to them. */
type GenerationSource = Readonly<{ current: Generation }>

/** Adds this node's lineage to all requests. */
export function withLineage(http: Http, generations: GenerationSource): Http {
  return {
    client(options) {
      const client = http.client(options)
      return {
        request(request) {
          const headers = { ...request.headers, [lineageHeader]: lineageOf(generations.current) }
          return client.request({ ...request, headers })
        },
        close: () => client.close(),
      }
    },
  }
}

/** Whether a request with these headers comes from a node of this node's lineage. */
export function hasOwnLineage(headers: Readonly<Record<string, unknown>>, generations: GenerationSource): boolean {
  return headers[lineageHeader] === lineageOf(generations.current)
}
