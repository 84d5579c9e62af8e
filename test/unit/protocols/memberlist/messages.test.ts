import { createHash } from 'node:crypto'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { parseIp, printIp } from '../../../../protocols/memberlist/ip.ts'
import { expandLzw } from '../../../../protocols/memberlist/lzw.ts'
import {
  decodeMessage,
  decodePacket,
  encodeMessage,
  encodePacket,
  versions,
  type Message,
} from '../../../../protocols/memberlist/messages.ts'
import { writeFields } from '../../../../protocols/memberlist/msgpack.ts'
import {
  decodeStreamMessage,
  encodePushPull,
  encodeStreamMessage,
  type StreamMessage,
} from '../../../../protocols/memberlist/streams.ts'
import { ByteWriter } from '../../../../src/core/base/bytes.ts'
import { compressLzw } from '../../../support/alertmanager/lzw.ts'

/** What Go 1.26 makes of 100,000 bytes with repetitions is 62,615 bytes with this digest. */
const goDigest = 'f488ab87376cf914c8b4922613856d265ada3e8ab3a66423b0f7a74489f237bb'

it('expands what Go compressed', () => {
  expect(
    Buffer.from(expandLzw(Buffer.from('AKk8EVLkiRQnT6gIJGhwYcGDCUGEmUixosWLGAMC', 'base64'), 1000)).toString(),
  ).toBe('TOBEORNOTTOBEORTOBEORNOT aaaaaaaaaaaaaaaaaaaaaaaaaaaa')
  expect(expandLzw(Buffer.from('AAMC', 'base64'), 0)).toHaveLength(0)
  let x = 1
  const large = new Uint8Array(100_000)
  for (let i = 0; i < large.length; i++) {
    x = (Math.imul(x, 1664525) + 1013904223) >>> 0
    large[i] = x >>> 28 < 6 && i > 300 ? large[i - ((x >>> 20) & 255) - 1]! : ((x >>> 24) & 15) + 97
  }
  const compressed = compressLzw(large)
  expect([compressed.length, createHash('sha256').update(compressed).digest('hex')]).toEqual([62_615, goDigest])
  expect(Buffer.from(expandLzw(compressed, 100_000)).equals(large)).toBe(true)
  expect(() => expandLzw(compressed, 99_999)).toThrow(expect.objectContaining({ code: 'TOO_LARGE' }))
})

it('expands anything or says that it is broken', async () => {
  const bytes = fc.uint8Array({ maxLength: 300 })
  const check = (input: Uint8Array): void => {
    expect(expandLzw(compressLzw(input), 1 << 20)).toEqual(input)
  }
  await fc.assert(fc.property(bytes, check), { seed: 1 })
  const survive = (input: Uint8Array): void => {
    try {
      expandLzw(input, 1000)
    } catch (thrown) {
      expect((thrown as { code: string }).code).toMatch(/DECODE|TOO_LARGE/)
    }
  }
  await fc.assert(fc.property(bytes, survive), { seed: 1, numRuns: 500 })
})

it('addresses', () => {
  for (const text of ['10.0.0.1', '::1', '::', 'fe80::1:0:0:2', '1:2:3:4:5:6:7:8', '2001:db8::'])
    expect(printIp(parseIp(text))).toBe(text)
  expect(printIp(parseIp('::ffff:10.1.2.3'))).toBe('10.1.2.3')
  expect(parseIp('FE80::1')).toHaveLength(16)
  for (const text of [
    '',
    '1.2.3',
    '1.2.3.256',
    'host',
    '1::2::3',
    ':::',
    '1:2:3:4:5:6:7',
    '1:2:3:4:5:6:7:8:9',
    '12345::',
  ])
    expect(() => parseIp(text), text).toThrow(expect.objectContaining({ code: 'BAD_REQUEST' }))
})

const address = { host: '10.0.0.1', port: 9094 }
const messages: Message[] = [
  { kind: 'ping', sequence: 70_000, node: 'b', source: address, sourceNode: 'a' },
  { kind: 'ping', sequence: 1, node: 'b', source: null, sourceNode: '' },
  {
    kind: 'indirectPing',
    sequence: 7,
    node: 'c',
    target: { host: 'fe80::1', port: 1 },
    nack: true,
    source: address,
    sourceNode: 'a',
  },
  { kind: 'ack', sequence: 7 },
  { kind: 'nack', sequence: 200 },
  { kind: 'alive', node: 'ü'.repeat(100), incarnation: 3, address, meta: Uint8Array.of(1), versions },
  { kind: 'suspect', node: 'b', incarnation: 3, from: 'a' },
  { kind: 'dead', node: 'b', incarnation: 3, from: 'b' },
  { kind: 'user', data: Uint8Array.of(1, 2, 3) },
]

it('messages come back from packets, alone and together, with a label', () => {
  for (const label of ['', 'production']) {
    for (const batch of [...messages.map((message) => [message]), messages]) {
      const seen: Message[] = []
      decodePacket(encodePacket(batch.map(encodeMessage), label), label, (bytes) => seen.push(decodeMessage(bytes)))
      expect(seen).toEqual(batch)
    }
  }
  const packet = encodePacket([encodeMessage(messages[0]!)], 'production')
  expect(() => decodePacket(packet, '', () => {})).toThrow('unacceptable label "production"')
  packet[packet.length - 1]! ^= 1
  expect(() => decodePacket(packet, 'production', () => {})).toThrow('checksum')
})

it('reads a ping as memberlist 0.3 wrote it', () => {
  // the fields of a Go struct in order, texts and bytes raw, numbers as short as they go
  const hex =
    '0085a55365714e6fcd0101a44e6f6465a162aa536f7572636541646472a47f000001aa536f75726365506f7274cd2386aa536f757263654e6f6465a161'
  expect(decodeMessage(Buffer.from(hex, 'hex'))).toEqual({
    kind: 'ping',
    sequence: 257,
    node: 'b',
    source: { host: '127.0.0.1', port: 9094 },
    sourceNode: 'a',
  })
})

const state = new Uint8Array(70_000).fill(7)
const nodes = ['alive', 'left'].map((nodeState, i) => ({
  name: `n${i}`,
  state: nodeState as 'alive',
  incarnation: i,
  address,
  meta: new Uint8Array(0),
  versions,
}))

it('streams are read as soon as they are whole, and never before', () => {
  const compressed = (message: Uint8Array): Uint8Array => {
    const writer = new ByteWriter()
    writer.u8(9)
    writeFields(writer, { Algo: 0, Buf: compressLzw(message) })
    return writer.written()
  }
  const expected: StreamMessage = { kind: 'pushPull', join: true, nodes, state }
  const plain = encodePushPull(expected, '')
  const cases: [Uint8Array, string, StreamMessage][] = [
    [plain, '', expected],
    [encodePushPull(expected, 'blue'), 'blue', expected],
    [compressed(plain), '', expected],
    [encodeStreamMessage(encodeMessage({ kind: 'user', data: state }), 'blue'), 'blue', { kind: 'user', data: state }],
    [encodeStreamMessage(encodeMessage(messages[0]!), ''), '', messages[0] as StreamMessage],
  ]
  for (const [bytes, label, message] of cases) {
    expect(decodeStreamMessage(bytes, label, 1 << 20)).toEqual(message)
    // whoever waits for what it asks for gets there in a few steps
    let steps = 0
    for (let wanted = 0; wanted < bytes.length; steps++) {
      const next = decodeStreamMessage(bytes.subarray(0, wanted), label, 1 << 20) as number
      expect(next).toBeGreaterThan(wanted)
      expect(next).toBeLessThanOrEqual(bytes.length)
      wanted = next
    }
    expect(steps).toBeLessThan(100)
  }
})

it('refuses sizes beyond the limits before they are there', () => {
  const writer = new ByteWriter()
  writer.u8(6)
  writeFields(writer, { Nodes: 0, UserStateLen: 21 << 20, Join: false })
  expect(() => decodeStreamMessage(writer.written(), '', 20 << 20)).toThrow(
    expect.objectContaining({ code: 'TOO_LARGE' }),
  )
  expect(decodeStreamMessage(writer.written(), '', 21 << 20)).toBe(writer.length + (21 << 20))
  expect(() => decodeStreamMessage(Uint8Array.of(99, 0x80), '', 0)).toThrow('message type (99) not supported')
})

it.each([127, 128, 255])('the length of a label of %i bytes takes one byte', (length) => {
  const packet = encodePacket([encodeMessage({ kind: 'ack', sequence: 1 })], 'x'.repeat(length))
  expect([...packet.subarray(0, 3)]).toEqual([244, length, 120])
})
