// Asks name servers one after the other. As in Go, the next one is asked if a server fails, refuses or does not
// respond. Each query has a random ID and a socket of its own, whose random port makes responses hard to forge.
import { randomInt } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { connect, isIPv6 } from 'node:net'
import { printAddress, type Address } from '../../../model/net/address.ts'
import type { RecordType } from '../../resolver.ts'
import {
  decodeResponse,
  dnsName,
  encodeQuery,
  type DnsQuestion,
  type DnsRecord,
  type DnsResponse,
} from './dns-message.ts'

/** After a server has timed out, it is demoted for this long: other servers are queried before it. */
const demotionMs = 10_000
const codes = { success: 0, formatError: 1, noSuchName: 3, notImplemented: 4, refused: 5 }

const queryIdCount = 1 << 16
/** Over TCP, each message has its length in this many bytes before it. */
const lengthPrefixBytes = 2

/** `demotedUntilMs` is a time of performance.now(); 0 if the server responds. */
type Server = { readonly address: Address; demotedUntilMs: number }

export class NameServers {
  readonly #servers: readonly Server[]
  readonly #timeoutMs: number
  readonly #transport: Transport

  /** @param timeoutMs limit for the first attempt with each server. The second and last attempt has twice as long. */
  constructor(addresses: readonly Address[], timeoutMs: number, isTcpOnly: boolean) {
    this.#servers = addresses.map((address) => ({ address, demotedUntilMs: 0 }))
    this.#timeoutMs = timeoutMs
    this.#transport = isTcpOnly ? overTcp : overUdp
  }

  /**
   * Null if the name does not exist; [] if it has no such records. Rejects with the error of the first server that
   * could be reached.
   */
  async query(text: string, type: RecordType): Promise<readonly DnsRecord[] | null> {
    const name = dnsName(text)
    if (name === null) throw dnsError('EBADNAME', 'invalid name')

    // The sort is stable, and only moves demoted servers to the end
    let serversToAsk = this.#servers.toSorted((a, b) => Number(isDemoted(a)) - Number(isDemoted(b)))
    let reportedError: unknown = null
    for (const timeoutMs of [this.#timeoutMs, 2 * this.#timeoutMs]) {
      const timedOutServers: Server[] = []
      for (const server of serversToAsk) {
        try {
          const records = await this.#queryServer(
            server.address,
            { id: randomInt(queryIdCount), name, type },
            timeoutMs,
          )
          server.demotedUntilMs = 0
          return records
        } catch (thrown) {
          if (reportedError === null || codeOf(reportedError) === 'ECONNREFUSED') reportedError = thrown
          if (codeOf(thrown) !== 'ETIMEOUT') continue
          server.demotedUntilMs = performance.now() + demotionMs
          timedOutServers.push(server)
        }
      }
      serversToAsk = timedOutServers
    }
    throw reportedError ?? dnsError('ECONNREFUSED', 'no name servers')
  }

  async #queryServer(server: Address, question: DnsQuestion, timeoutMs: number): Promise<readonly DnsRecord[] | null> {
    const send = (transport: Transport, { withEdns }: Readonly<{ withEdns: boolean }>): Promise<DnsResponse> => {
      const { promise, resolve, reject } = Promise.withResolvers<DnsResponse>()
      const receive = (message: Buffer): void => {
        const response = decodeResponse(message, question)
        if (response !== null) resolve(response)
      }
      const fail = ({ message }: Error): void =>
        reject(dnsError('ECONNREFUSED', `cannot reach ${printAddress(server)}: ${message}`))
      const close = transport(server, encodeQuery(question, withEdns), receive, fail)
      const timer = setTimeout(
        () => reject(dnsError('ETIMEOUT', `no response from ${printAddress(server)}`)),
        timeoutMs,
      )
      return promise.finally(() => {
        clearTimeout(timer)
        close()
      })
    }

    const attempts = [send(this.#transport, { withEdns: true })]
    // Some networks drop EDNS or fragmented datagrams, so the second attempt also uses TCP, which needs neither for a
    // complete response
    const isSecondAttempt = timeoutMs > this.#timeoutMs
    if (isSecondAttempt) attempts.push(send(overTcp, { withEdns: false }))
    // If all fail, throws the error of the first
    let response = await Promise.any(attempts).catch(() => attempts[0]!)

    const supportsEdns = response.code !== codes.formatError && response.code !== codes.notImplemented
    if (!supportsEdns) response = await send(this.#transport, { withEdns: false })
    if (response.isTruncated) response = await send(overTcp, { withEdns: supportsEdns })

    if (response.code === codes.noSuchName) return null
    if (response.code === codes.success && !response.isTruncated) return response.records
    throw dnsError('ESERVFAIL', `${printAddress(server)} ${describeFailure(response)}`)
  }
}

function describeFailure({ code, isTruncated }: DnsResponse): string {
  if (isTruncated) return 'has more records than fit into a response'
  return code === codes.refused ? 'refuses the query' : `fails with code ${code}`
}

/** Sends a query. Returns a function that closes the socket. */
type Transport = (
  to: Address,
  query: Buffer,
  receive: (message: Buffer) => void,
  fail: (error: Error) => void,
) => () => void

const overUdp: Transport = ({ host, port }, query, receive, fail) => {
  const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4', receive).on('error', fail)
  socket.once('connect', () => socket.send(query, (error) => error && fail(error))).connect(port, host)
  return () => socket.close()
}

const overTcp: Transport = (server, query, receive, fail) => {
  const socket = connect(server).on('error', fail)
  let bytes = Buffer.alloc(0)
  socket.on('data', (chunk: Buffer) => {
    bytes = Buffer.concat([bytes, chunk])
    if (bytes.length < lengthPrefixBytes) return
    const messageBytes = bytes.readUInt16BE()
    if (bytes.length < lengthPrefixBytes + messageBytes) return
    receive(bytes.subarray(lengthPrefixBytes))
    socket.destroy()
  })
  const lengthPrefix = [query.length >> 8, query.length & 0xff]
  socket.write(Buffer.from([...lengthPrefix, ...query]))
  return () => socket.destroy()
}

const dnsError = (code: string, message: string): Error => Object.assign(new Error(message), { code })
const isDemoted = ({ demotedUntilMs }: Server): boolean => demotedUntilMs > performance.now()
const codeOf = (thrown: unknown): string | undefined => (thrown as { code?: string }).code
