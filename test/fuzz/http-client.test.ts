// The real HTTP client against generated responses that are split, cut and damaged at every byte.
// A request gives the whole body or an expected error. An exception in a socket's callback fails the run.
import { once } from 'node:events'
import { createServer, type AddressInfo, type Socket } from 'node:net'
import { gzipSync, zstdCompressSync } from 'node:zlib'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { PromhiveError } from '../../src/core/base/errors.ts'
import { seededRng, type Rng } from '../../src/core/base/rng.ts'
import { defaultHttpClientOptions } from '../../src/core/model/http-options.ts'
import { nodeHttp } from '../../src/core/ports/node/http/http.ts'
import { nextTurn } from '../../src/core/ports/node/turn.ts'
import { variants } from '../support/long-tests.ts'

type Version = 1 | 2
type Header = readonly [name: string, value: string]

let pieces: readonly Buffer[] = []
const server = createServer({ noDelay: true }, (socket) => {
  const response = pieces
  socket.on('error', () => {}).once('data', () => void respond(socket, response))
})
beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'))
afterAll(() => void server.close())

async function respond(socket: Socket, response: readonly Buffer[]): Promise<void> {
  for (const piece of response) {
    socket.write(piece)
    // The client reads in between
    await nextTurn()
    await nextTurn()
  }
  socket.end()
}

const http = nodeHttp({ environment: {}, userAgent: 'test' })

/**
 * The body that the client reads from a server that sends these pieces and disconnects; null if it reports a broken
 * response.
 */
async function received(version: Version, response: readonly Buffer[]): Promise<string | null> {
  pieces = response
  const client = http.client({ ...defaultHttpClientOptions, http2Clear: version === 2 })
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
  try {
    return Buffer.from(
      (await client.request({ method: 'GET', url, timeoutMs: 20_000, bodyBytesMax: 10_000 })).body,
    ).toString()
  } catch (thrown) {
    if (thrown instanceof PromhiveError && (thrown.code === 'UNAVAILABLE' || thrown.code === 'TOO_LARGE')) return null
    throw thrown
  } finally {
    await client.close()
  }
}

const frameTypes = { data: 0, headers: 1, reset: 3, settings: 4, goAway: 7 }
const endStream = 1
const endHeaders = 4

function frame(type: keyof typeof frameTypes, flags: number, payload: Iterable<number>): Buffer {
  const bytes = [...payload]
  const stream = type === 'settings' || type === 'goAway' ? 0 : 1
  return Buffer.from([0, bytes.length >> 8, bytes.length & 255, frameTypes[type], flags, 0, 0, 0, stream, ...bytes])
}

/** Encodes the headers as HPACK literals. */
function headersFrame(headers: readonly Header[], flags = 0): Buffer {
  const literal = (text: string): number[] => [text.length, ...Buffer.from(text)]
  const block = headers.flatMap(([name, value]) => [0, ...literal(name), ...literal(value)])
  return frame('headers', endHeaders | flags, block)
}

const resetFrame = (code: number): Buffer => frame('reset', 0, [0, 0, 0, code])
const http2Head = (headers: readonly Header[]): Buffer =>
  Buffer.concat([frame('settings', 0, []), headersFrame([[':status', '200'], ...headers])])

function encodeResponse(version: Version, rng: Rng, given: readonly Header[], body: Buffer): Buffer {
  const hasLength = rng.chance(0.4)
  const hasTrailers = rng.chance(0.5)
  const headers: readonly Header[] = hasLength ? [...given, ['content-length', String(body.length)]] : given
  const chunks: Buffer[] = []
  for (let at = 0; at < body.length;) chunks.push(body.subarray(at, (at += 1 + rng.below(30))))
  if (version === 2) {
    const last = hasTrailers ? headersFrame([['a', 'b']], endStream) : frame('data', endStream, [])
    return Buffer.concat([http2Head(headers), ...chunks.map((chunk) => frame('data', 0, chunk)), last])
  }
  let text = `${rng.chance(0.3) ? 'HTTP/1.1 103 Early Hints\r\n\r\n' : ''}HTTP/1.1 200 OK\r\n`
  for (const [name, value] of headers) text += `${name}: ${value}\r\n`
  if (hasLength) return Buffer.concat([Buffer.from(`${text}\r\n`), body])
  text += 'transfer-encoding: chunked\r\n\r\n'
  for (const chunk of chunks) text += `${chunk.length.toString(16)}\r\n${chunk.toString('latin1')}\r\n`
  return Buffer.from(`${text}0\r\n${hasTrailers ? 'a: b\r\n' : ''}\r\n`, 'latin1')
}

const encoders = { identity: (text: string) => Buffer.from(text), gzip: gzipSync, zstd: zstdCompressSync }
const cases = variants([1, 2, 3, 4, 5]).flatMap((seed) =>
  ([1, 2] as const).flatMap((version) =>
    Object.entries(encoders).map(([encoding, encode], i) => ({ seed: seed * 10 + i, version, encoding, encode })),
  ),
)

describe.each(cases)(
  'HTTP/$version, $encoding, seed $seed',
  { timeout: 60_000 },
  ({ seed, version, encoding, encode }) => {
    const rng = seededRng(seed)
    const text = `a ${rng.below(1e9)}\nb ${rng.below(1e9)}\n`
    const body = encode(text)
    const headers: Header[] = [['content-encoding', encoding]]
    const whole = encodeResponse(version, rng, headers, body)

    it('a split response is read whole', async () => {
      for (let at = 0; at < whole.length; at++)
        expect(await received(version, [whole.subarray(0, at), whole.subarray(at)]), `at ${at}`).toBe(text)
    })

    it('a cut response is an error', async () => {
      for (let at = 0; at < whole.length; at++)
        expect(await received(version, [whole.subarray(0, at)]), `at ${at}`).toBeNull()
    })

    it('a damaged response ends the request, and harms no later one', async () => {
      const damage = seededRng(seed)
      for (let at = 0; at < whole.length; at++)
        await received(version, [Buffer.from(whole.with(at, whole[at]! ^ (1 << damage.below(8))))])
      expect(await received(version, [whole])).toBe(text)
    })

    if (encoding !== 'identity')
      it('cut compressed data in a complete response is an error', async () => {
        for (let at = 1; at < body.length; at++)
          expect(
            await received(version, [encodeResponse(version, seededRng(at), headers, body.subarray(0, at))]),
            `at ${at}`,
          ).toBeNull()
      })
  },
)

describe.each([
  ['together', (frames: Buffer[]) => [Buffer.concat(frames)]],
  ['one by one', (frames: Buffer[]) => frames],
])('HTTP/2 frames that arrive %s', (_, deliver) => {
  const body = Buffer.from('b 12345\n')

  it.each([
    ['RST_STREAM(NO_ERROR)', resetFrame(0)],
    ['RST_STREAM(INTERNAL_ERROR)', resetFrame(2)],
    ['RST_STREAM(CANCEL)', resetFrame(8)],
    ['GOAWAY', frame('goAway', 0, [0, 0, 0, 1, 0, 0, 0, 0])],
  ])('%s is an error before the end of the stream, and none after it', async (_name, last) => {
    for (let at = 0; at <= body.length; at++)
      expect(
        await received(2, deliver([http2Head([]), frame('data', 0, body.subarray(0, at)), last])),
        `at ${at}`,
      ).toBeNull()
    expect(await received(2, deliver([http2Head([]), frame('data', endStream, body), last]))).toBe('b 12345\n')
  })

  it.each([
    ['00000000000000000008', 'b 12345\n'],
    ['9', null],
    ['7', null],
    ['-8', null],
    ['9'.repeat(30), null],
  ])('content-length: %s', async (length, expected) => {
    expect(await received(2, deliver([http2Head([['content-length', length]]), frame('data', endStream, body)]))).toBe(
      expected,
    )
  })
})
