// Keeps the two sides of a split hive from mixing their tables and samples. Each request of replication names the last
// takeover that its sender knows (the lineage), and a node that knows another one refuses the request.
import { lineageHeader } from '../../protocols/bus/member-messages.ts'
import { lineageOf, type Generation } from '../../protocols/bus/nats-generation.ts'
import type { Http } from '../../src/ports/http.ts'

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
