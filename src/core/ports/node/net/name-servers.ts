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

/** After a server has timed out, it is queried last for this long. */
const asideMs = 10_000
const codes = { success: 0, formatError: 1, noSuchName: 3, notImplemented: 4, refused: 5 }

/** Until performance.now() reaches `silentUntilMs`, the server is queried last; 0 if it responds. */
type Server = { readonly address: Address; silentUntilMs: number }

export class NameServers {
  readonly #servers: readonly Server[]
  readonly #timeoutMs: number
  readonly #transport: Transport

  /** @param timeoutMs limit for the first attempt with each server. The second and last attempt has twice as long. */
  constructor(addresses: readonly Address[], timeoutMs: number, isTcpOnly: boolean) {
    this.#servers = addresses.map((address) => ({ address, silentUntilMs: 0 }))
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
    let left = this.#servers.toSorted((a, b) => Number(isAside(a)) - Number(isAside(b)))
    let failure: unknown = null
    for (const timeoutMs of [this.#timeoutMs, 2 * this.#timeoutMs]) {
      const silent: Server[] = []
      for (const server of left) {
        try {
          const records = await this.#askOne(server.address, { id: randomInt(1 << 16), name, type }, timeoutMs)
          server.silentUntilMs = 0
          return records
        } catch (thrown) {
          if (failure === null || codeOf(failure) === 'ECONNREFUSED') failure = thrown
          if (codeOf(thrown) !== 'ETIMEOUT') continue
          server.silentUntilMs = performance.now() + asideMs
          silent.push(server)
        }
      }
      left = silent
    }
    throw failure ?? dnsError('ECONNREFUSED', 'no name servers')
  }

  async #askOne(server: Address, question: DnsQuestion, timeoutMs: number): Promise<readonly DnsRecord[] | null> {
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
    const sent = [send(this.#transport, { withEdns: true })]
    // Some networks drop EDNS or fragmented datagrams, so the second attempt also uses TCP, which needs neither for a
    // complete response
    if (timeoutMs > this.#timeoutMs) sent.push(send(overTcp, { withEdns: false }))
    // If all fail, throws the error of the first
    let response = await Promise.any(sent).catch(() => sent[0]!)
    const knowsEdns = response.code !== codes.formatError && response.code !== codes.notImplemented
    if (!knowsEdns) response = await send(this.#transport, { withEdns: false })
    if (response.isTruncated) response = await send(overTcp, { withEdns: knowsEdns })
    if (response.code === codes.noSuchName) return null
    if (response.code === codes.success && !response.isTruncated) return response.records
    const why = response.isTruncated
      ? 'has more records than fit into a response'
      : response.code === codes.refused
        ? 'refuses the query'
        : `fails with code ${response.code}`
    throw dnsError('ESERVFAIL', `${printAddress(server)} ${why}`)
  }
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

/** Over TCP, each message has its length in two bytes before it. */
const overTcp: Transport = (to, query, receive, fail) => {
  const socket = connect(to).on('error', fail)
  let bytes = Buffer.alloc(0)
  socket.on('data', (chunk: Buffer) => {
    bytes = Buffer.concat([bytes, chunk])
    if (bytes.length < 2 || bytes.length < 2 + bytes.readUInt16BE()) return
    receive(bytes.subarray(2))
    socket.destroy()
  })
  socket.write(Buffer.from([query.length >> 8, query.length & 255, ...query]))
  return () => socket.destroy()
}

const dnsError = (code: string, message: string): Error => Object.assign(new Error(message), { code })
const isAside = ({ silentUntilMs }: Server): boolean => silentUntilMs > performance.now()
const codeOf = (thrown: unknown): string | undefined => (thrown as { code?: string }).code
