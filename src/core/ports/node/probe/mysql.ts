// Ends a connection to MySQL or MariaDB in a way that the server does not count as an error.
//
// These servers block a host after `max_connect_errors` connections that end during the handshake. A refused login
// does not count, so the greeting is answered with a login that has no password:
//
//   server ── greeting, or an error ──▶        A packet is  length <3b, little-endian> | number <1b> | payload.
//          ◀── login ──                        Source: "Connection Phase" in MySQL's documentation of its protocol.
//          ── another method? ──▶ ◀── reply ──
//          ── access denied ──▶
import type { Socket } from 'node:net'

export type Greeting =
  | Readonly<{ kind: 'mysql'; refusal: DatabaseRefusal | null }>
  /** `other`: another protocol. `closed`: without a byte, as by a proxy whose backend is down. */
  | Readonly<{ kind: 'other' | 'silent' | 'closed' }>

/** The server accepts no client of this machine, whatever its login. */
export class DatabaseRefusal extends Error {
  readonly errorNumber: number

  constructor(errorNumber: number, text: string) {
    super(`error ${errorNumber}: ${text}`)
    this.errorNumber = errorNumber
  }
}

export const errorNumbers = { tooManyConnections: 1040, noHostName: 1042, hostBlocked: 1129, noAccount: 1130 } as const
/** A healthy server says so to a machine for which it has no account. */
const harmlessErrors: readonly number[] = [errorNumbers.noHostName, errorNumbers.noAccount]

const headerBytes = 4
const payloadBytesMax = 1024
/** The first byte of a payload. */
const packetKinds = { ok: 0x00, greeting: 0x0a, otherMethod: 0xfe, error: 0xff } as const
const quitCommand = Buffer.of(0x01)
/** Two packets for each change of the method, which no server makes more than twice. */
const packetNumberMax = 8

/**
 * Takes over the socket, and closes it after `timeoutMs` at the latest. Sends nothing unless MySQL greets.
 * Never rejects.
 */
export async function answerGreeting(socket: Socket, timeoutMs: number): Promise<Greeting> {
  let hasTimedOut = false
  const timer = setTimeout(() => {
    hasTimedOut = true
    socket.destroy()
  }, timeoutMs).unref()

  let isMysql = false
  let refusal: DatabaseRefusal | null = null
  try {
    for await (const { number, payload } of packetsOf(socket.unref())) {
      if (!isMysql && (number !== 0 || !isFirstPacket(payload))) break
      isMysql = true
      if (payload[0] === packetKinds.error) {
        refusal = refusalOf(number, payload)
        break
      }
      if (number >= packetNumberMax) break
      if (payload[0] === packetKinds.ok) socket.end(packet(0, quitCommand))
      else socket.write(packet(number + 1, number === 0 ? loginPayload() : replyTo(payload)))
    }
  } catch {
    // A reset or the timeout says nothing beyond what has arrived
  }
  clearTimeout(timer)
  socket.destroy()

  if (isMysql) return { kind: 'mysql', refusal }
  if (socket.bytesRead > 0) return { kind: 'other' }
  return { kind: hasTimedOut ? 'silent' : 'closed' }
}

/** Ends at a length that no packet of the handshake has, which any protocol of text shows in its first bytes. */
async function* packetsOf(socket: Socket): AsyncGenerator<Readonly<{ number: number; payload: Buffer }>> {
  let bytes = Buffer.alloc(0)
  for await (const chunk of socket as AsyncIterable<Buffer>) {
    bytes = Buffer.concat([bytes, chunk])
    while (bytes.length >= headerBytes) {
      const end = headerBytes + bytes.readUIntLE(0, 3)
      if (end > headerBytes + payloadBytesMax) return
      if (end > bytes.length) break
      yield { number: bytes[3]!, payload: bytes.subarray(headerBytes, end) }
      bytes = bytes.subarray(end)
    }
  }
}

function isFirstPacket(payload: Buffer): boolean {
  if (payload[0] === packetKinds.greeting) return /^\d+\.\d+[ -~]*\0/.test(payload.toString('latin1', 1))
  // The server's errors are numbered from 1000, and those that routers pass on from 2000
  const errorNumber = payload[0] === packetKinds.error && payload.length > 3 ? payload.readUInt16LE(1) : 0
  return errorNumber >= 1000 && errorNumber < 5000
}

/** @param payload the kind <1b> | the error's number <2b> | sometimes `#` and an SQL state <6b> | text */
function refusalOf(packetNumber: number, payload: Buffer): DatabaseRefusal | null {
  const errorNumber = payload.length < 3 ? 0 : payload.readUInt16LE(1)
  // After the greeting, other errors concern only our login
  const isRefusal =
    packetNumber === 0 ? !harmlessErrors.includes(errorNumber) : errorNumber === errorNumbers.tooManyConnections
  if (!isRefusal) return null
  return new DatabaseRefusal(errorNumber, payload.toString('latin1', 3).replace(/^#.{5}|[^ -~]/g, ''))
}

const capabilities = { longPassword: 0x1, protocol41: 0x200, secureConnection: 0x8000, pluginAuth: 0x80000 } as const
const utf8CharacterSet = 33

/** capabilities <4b> | largest packet <4b> | character set <1b> | zeros <23b> | user | empty password | method */
function loginPayload(): Buffer {
  const head = Buffer.alloc(32)
  head.writeUInt32LE(Object.values(capabilities).reduce((all: number, flag) => all | flag, 0))
  head.writeUInt32LE(payloadBytesMax, 4)
  head[8] = utf8CharacterSet
  return Buffer.concat([head, Buffer.from('promhive-check\0\0mysql_native_password\0')])
}

/**
 * MariaDB counts it as an error of the handshake if a signature of ed25519 has another length, or if one of PARSEC is
 * wrong. Any reply but an empty one ends PARSEC before that signature.
 */
const replyBytesByMethod: ReadonlyMap<string, number> = new Map(Object.entries({ client_ed25519: 64, parsec: 1 }))

/** For an unknown user, a server picks the method of any account. An empty reply stands for an empty password. */
function replyTo(payload: Buffer): Buffer {
  const method = payload[0] === packetKinds.otherMethod ? payload.toString('latin1', 1, payload.indexOf(0)) : ''
  return Buffer.alloc(replyBytesByMethod.get(method) ?? 0)
}

function packet(number: number, payload: Buffer): Buffer {
  const header = Buffer.alloc(headerBytes)
  header.writeUIntLE(payload.length, 0, 3)
  header[3] = number
  return Buffer.concat([header, payload])
}
