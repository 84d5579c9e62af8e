// Keeps a half-closed connection open for its response, if the client seems to be a script.
//
// `nc` and some versions of BusyBox' `wget` end their side of the connection after the request, and still read the
// response. On the wire, that looks like a client that has given up, whose query must be cancelled at once. So only
// requests with the headers of such tools get a grace period.
import type { ServerResponse } from 'node:http'
import type { Server, Socket } from 'node:net'
import type { EdgeClock } from './routes.ts'

/** How long a script's half-closed connection stays open for the response. */
const graceMs = 10_000
/** Queries get less time: a proxy's request can look like a script's, and an abandoned query keeps a core busy. */
const queryGraceMs = 1_000
const queryPath = /\/api\/v1\/query(_range)?(\?|$)/

/**
 * For servers without TLS.
 * @param lastResponse returns the last response on a connection; null if there was no request.
 */
export function allowHalfClose(
  server: Server,
  clock: EdgeClock,
  lastResponse: (socket: object) => ServerResponse | null,
): void {
  // With this property, Node ends a half-closed connection after the pending response instead of at once
  Object.assign(server, { httpAllowHalfOpen: true })

  server.on('connection', (socket: Socket) =>
    socket.once('end', () => {
      const response = lastResponse(socket)
      const isResponsePending = response !== null && !response.writableFinished
      if (!isResponsePending || !isForScript(response)) return void socket.end()

      const isQuery = queryPath.test(response.req.url ?? '')
      const timer = clock.after(isQuery ? queryGraceMs : graceMs, () => socket.end())
      socket.once('close', () => timer.cancel())
    }),
  )
}

/**
 * Guesses whether a script has sent the request. Browsers and HTTP libraries send Accept-Encoding, or they keep the
 * connection alive and send User-Agent or Connection.
 */
function isForScript({ req: { headers }, shouldKeepAlive }: ServerResponse): boolean {
  if (headers['accept-encoding'] !== undefined) return false
  return !shouldKeepAlive || (headers['user-agent'] === undefined && headers.connection === undefined)
}
