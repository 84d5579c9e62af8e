// An HTTPS server like that of an old device: TLS 1.2 without secure renegotiation (RFC 5746). OpenSSL and Go cannot
// leave that extension out, so this is written by hand, for the one suite ECDHE-ECDSA-AES128-GCM-SHA256. Sources: RFC
// 5246, 5288 and 8422.
import {
  createCipheriv,
  createDecipheriv,
  createECDH,
  createHash,
  createHmac,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto'
import { createServer } from 'node:net'
import { serverCertificate, serverKey } from '../certificates.ts'

const record = { changeCipher: 20, alert: 21, handshake: 22, data: 23 }
const message = { helloRequest: 0, serverHello: 2, certificate: 11, keyExchange: 12, helloDone: 14, finished: 20 }
const noRenegotiation = 100
const version = [3, 3]

const bytes = (...parts) => Buffer.concat(parts.map((part) => Buffer.from(part)))
const number = (value, size) => Buffer.from(value.toString(16).padStart(2 * size, '0'), 'hex')
const sized = (size, data) => bytes(number(data.length, size), data)

function prf(secret, label, seed, length) {
  const mac = (...parts) =>
    createHmac('sha256', secret)
      .update(bytes(...parts))
      .digest()
  const first = mac(label, seed)
  return bytes(mac(first, label, seed), mac(mac(first), label, seed)).subarray(0, length)
}

async function* recordsOf(socket) {
  let rest = bytes()
  for await (const chunk of socket) {
    rest = bytes(rest, chunk)
    while (rest.length >= 5 && rest.length >= 5 + rest.readUInt16BE(3)) {
      const end = 5 + rest.readUInt16BE(3)
      yield { type: rest[0], body: rest.subarray(5, end) }
      rest = rest.subarray(end)
    }
  }
}

/** Returns functions that send and receive encrypted records. */
async function shakeHands(socket) {
  const records = recordsOf(socket)
  const next = async () => (await records.next()).value
  const write = (type, body) => socket.write(bytes([type], version, sized(2, body)))
  const transcript = createHash('sha256')
  const noted = (data) => (transcript.update(data), data)
  const say = (type, body) => write(record.handshake, noted(bytes([type], sized(3, body))))

  const clientRandom = noted((await next()).body).subarray(6, 38)
  const serverRandom = randomBytes(32)
  const exchange = createECDH('prime256v1')
  const parameters = bytes([3, 0, 23], sized(1, exchange.generateKeys()))
  say(message.serverHello, bytes(version, serverRandom, [0], [0xc0, 0x2b], [0]))
  say(message.certificate, sized(3, sized(3, new X509Certificate(serverCertificate).raw)))
  say(
    message.keyExchange,
    bytes(parameters, [4, 3], sized(2, sign('sha256', bytes(clientRandom, serverRandom, parameters), serverKey))),
  )
  say(message.helloDone, bytes())

  const shared = exchange.computeSecret(noted((await next()).body).subarray(5))
  const master = prf(shared, 'master secret', bytes(clientRandom, serverRandom), 48)
  const keys = prf(master, 'key expansion', bytes(serverRandom, clientRandom), 40)
  let sent = 0
  let received = 0
  const send = (type, plain) => {
    const sequence = number(sent++, 8)
    const cipher = createCipheriv('aes-128-gcm', keys.subarray(16, 32), bytes(keys.subarray(36), sequence))
    cipher.setAAD(bytes(sequence, [type], version, number(plain.length, 2)))
    write(type, bytes(sequence, cipher.update(plain), cipher.final(), cipher.getAuthTag()))
  }
  const receive = async () => {
    const { type, body } = await next()
    const cipher = createDecipheriv(
      'aes-128-gcm',
      keys.subarray(0, 16),
      bytes(keys.subarray(32, 36), body.subarray(0, 8)),
    )
    cipher
      .setAAD(bytes(number(received++, 8), [type], version, number(body.length - 24, 2)))
      .setAuthTag(body.subarray(-16))
    return { type, body: bytes(cipher.update(body.subarray(8, -16)), cipher.final()) }
  }
  // The client's ChangeCipherSpec and Finished
  await next()
  noted((await receive()).body)
  write(record.changeCipher, [1])
  send(record.handshake, bytes([message.finished], sized(3, prf(master, 'server finished', transcript.digest(), 12))))
  return { send, receive }
}

/** Responds `old`. With `renegotiates`, it first asks for a new handshake, and emits the client's `reaction`. */
export function oldTlsServer({ renegotiates = false } = {}) {
  const serve = async (socket) => {
    const { send, receive } = await shakeHands(socket)
    await receive()
    if (renegotiates) {
      send(record.handshake, bytes([message.helloRequest, 0, 0, 0]))
      const { type, body } = await receive()
      server.emit(
        'reaction',
        type === record.alert && body[1] === noRenegotiation ? 'no_renegotiation' : `a record of type ${type}`,
      )
    }
    send(record.data, bytes('HTTP/1.1 200 OK\r\nContent-Length: 3\r\nConnection: close\r\n\r\nold'))
  }
  const server = createServer((socket) => void serve(socket.on('error', () => {})).catch(() => socket.destroy()))
  return server
}
