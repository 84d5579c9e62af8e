// A site and a client that send a body in pieces of one byte. They encode it first and write it all at once, so that it
// arrives faster than it can be read.
import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { connect as connectTls, TLSSocket } from 'node:tls'
import { caCertificate, serverCertificate, serverKey } from '../certificates.ts'

export const framings = ['chunks', 'chunks in TLS', 'TLS records', 'HTTP/2 frames'] as const
export type Framing = (typeof framings)[number]
type Headers = Readonly<Record<string, string>>

const frameTypes = { data: 0, headers: 1, settings: 4 }
const frameFlags = { none: 0, endStream: 1, endHeaders: 4 }

function frame(
  stream: number,
  type: keyof typeof frameTypes,
  flags: keyof typeof frameFlags,
  payload = Buffer.alloc(0),
): Buffer {
  const head = Buffer.of(0, 0, 0, frameTypes[type], frameFlags[flags], 0, 0, 0, stream)
  head.writeUIntBE(payload.length, 0, 3)
  return Buffer.concat([head, payload])
}

const settings = frame(0, 'settings', 'none')
const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')

/** Repeats `template` for each byte of the body, which takes the place of its `?`. */
function oneForEachByte(template: Buffer, body: Uint8Array): Buffer {
  const wire = Buffer.alloc(template.length * body.length, template)
  const offset = template.indexOf('?')
  for (let i = 0; i < body.length; i++) wire[i * template.length + offset] = body[i]!
  return wire
}

function http2Message(stream: number, headers: Headers, body: Uint8Array): Buffer {
  const literal = (text: string) => [text.length, ...Buffer.from(text)]
  const block = Object.entries(headers).flatMap(([name, value]) => [0, ...literal(name), ...literal(value)])
  return Buffer.concat([
    frame(stream, 'headers', 'endHeaders', Buffer.from(block)),
    oneForEachByte(frame(stream, 'data', 'none', Buffer.from('?')), body),
    frame(stream, 'data', 'endStream'),
  ])
}

function http1Message(framing: Framing, firstLine: string, headers: Headers, body: Uint8Array): Buffer {
  const isChunked = framing !== 'TLS records'
  const length = isChunked ? 'transfer-encoding: chunked' : `content-length: ${body.length}`
  const lines = [firstLine, ...Object.entries(headers).map((pair) => pair.join(': ')), length, '', '']
  const rest = isChunked ? [oneForEachByte(Buffer.from('1\r\n?\r\n'), body), Buffer.from('0\r\n\r\n')] : [body]
  return Buffer.concat([Buffer.from(lines.join('\r\n')), ...rest])
}

/** Stands between TLS and its socket, and can hold back the encrypted bytes. */
class Gate extends Duplex {
  readonly #socket: Socket
  #held: Buffer[] | null = null

  constructor(socket: Socket) {
    super()
    this.#socket = socket.on('data', (bytes) => this.push(bytes)).on('close', () => this.destroy())
  }

  override _read(): void {}

  override _write(bytes: Buffer, _: string, done: () => void): void {
    if (this.#held === null) this.#socket.write(bytes)
    else this.#held.push(bytes)
    done()
  }

  /** Sends a record for each byte. */
  async sendRecords(tls: TLSSocket, message: Buffer): Promise<void> {
    this.#held = []
    for (const byte of message) await new Promise((resolve) => tls.write(Buffer.of(byte), resolve))
    this.#socket.write(Buffer.concat(this.#held))
    this.#held = null
  }
}

const protocolsOf = (framing: Framing) => [framing === 'HTTP/2 frames' ? 'h2' : 'http/1.1']
const ignore = (): void => {}

/** Responds to the first request of each connection. Over HTTP/2, the body must fit into the client's window. */
export async function startTinySite(framing: Framing, body: Uint8Array, headers: Headers = {}) {
  const message =
    framing === 'HTTP/2 frames'
      ? Buffer.concat([settings, http2Message(1, { ':status': '200', ...headers }, body)])
      : http1Message(framing, 'HTTP/1.1 200 OK', { connection: 'close', ...headers }, body)

  const sockets = new Set<Socket>()
  const server = createServer((socket) => {
    sockets.add(socket.on('error', ignore))
    if (framing === 'chunks') return void socket.once('data', () => socket.write(message))

    const gate = new Gate(socket)
    const keys = { cert: serverCertificate, key: serverKey }
    const tls = new TLSSocket(gate, { isServer: true, ALPNProtocols: protocolsOf(framing), ...keys })
    tls.on('error', ignore).once('data', () => {
      if (framing === 'TLS records') void gate.sendRecords(tls, message)
      // The client's preface may come before its request
      else setTimeout(() => tls.write(message), 50)
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')

  return {
    url: `${framing === 'chunks' ? 'http' : 'https'}://127.0.0.1:${(server.address() as AddressInfo).port}/`,
    [Symbol.dispose](): void {
      server.close()
      for (const socket of sockets) socket.destroy()
    },
  }
}

/**
 * Sends a POST, and ignores the response. Over HTTP/2, it does not wait for the server's window to grow, and
 * `repeatOverHttp2` sends the request again on the same connection.
 */
export async function postTinyPieces(framing: Framing, url: URL, body: Uint8Array, headers: Headers = {}) {
  const http2Head = { ':method': 'POST', ':scheme': 'https', ':authority': url.host, ':path': url.pathname, ...headers }
  let stream = 1
  const message =
    framing === 'HTTP/2 frames'
      ? Buffer.concat([preface, settings, http2Message(stream, http2Head, body)])
      : http1Message(framing, `POST ${url.pathname} HTTP/1.1`, { host: url.host, ...headers }, body)

  const socket = connect(Number(url.port), url.hostname).on('error', ignore).resume()
  let connection: Socket = socket
  if (url.protocol === 'http:') socket.write(message)
  else {
    const gate = new Gate(socket)
    const options = { host: url.hostname, ca: caCertificate, ALPNProtocols: protocolsOf(framing) }
    const tls = connectTls({ socket: gate, ...options })
    connection = tls
    await once(tls.on('error', ignore).resume(), 'secureConnect')
    if (framing === 'TLS records') await gate.sendRecords(tls, message)
    else tls.write(message)
  }
  return {
    repeatOverHttp2(): void {
      stream += 2
      connection.write(http2Message(stream, http2Head, body))
    },
    [Symbol.dispose]: (): void => void socket.destroy(),
  }
}
