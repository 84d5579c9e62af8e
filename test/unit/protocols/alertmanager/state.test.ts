// Bytes as an Alertmanager 0.25 wrote them into its files, and round trips.
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { decodeFullState, decodePart, encodeFullState, encodePart } from '../../../../protocols/alertmanager/cluster.ts'
import { splitDelimited } from '../../../../protocols/alertmanager/delimited.ts'
import {
  decodeNotification,
  encodeNotification,
  notificationKey,
} from '../../../../protocols/alertmanager/notification.ts'
import {
  decodeSilence,
  encodeSilence,
  silenceBytes,
  type MeshSilence,
} from '../../../../protocols/alertmanager/silence.ts'
import { msToNs, nsToMs } from '../../../../protocols/alertmanager/timestamp.ts'
import { ProtoWriter } from '../../../../protocols/remote/protobuf.ts'
import { xxhash64 } from '../../../../src/core/base/xxhash64.ts'

const stockSilence = Buffer.from(
  '740a6a0a2463623964613034352d346332302d343362332d393837352d383730313064336332616334120c080312036a6f621a03617c6212071201781a02c3bc1a0c088b8c92d9061080' +
    '84b8d901220608a5b797e1072a0c08a4ed91d90610ca8efbd00142026d654a03776879120608a5e6b1e107',
  'hex',
)
const stockNotification = Buffer.from(
  '4f0a3f0a127b7d3a7b616c6572746e616d653d2241227d120f0a04686f6f6b1207776562686f6f6b2a0c08a4ed91d90610b0ced69a02320afcabede1849ac2d8f701120c08c4a592d906' +
    '10b0ced69a02',
  'hex',
)
const messages = (bytes: Uint8Array): Uint8Array[] => {
  const found: Uint8Array[] = []
  expect(splitDelimited(bytes, ({ message }) => found.push(message))).toBe(bytes.length)
  return found
}

it('reads a silence of an older Alertmanager', () => {
  const mesh = decodeSilence(messages(stockSilence)[0]!)
  expect(mesh.silence).toEqual({
    id: 'cb9da045-4c20-43b3-9875-87010d3c2ac4',
    matcherSets: [
      [
        { name: 'job', kind: '!~', value: 'a|b' },
        { name: 'x', kind: '=', value: 'ü' },
      ],
    ],
    startsAtMs: Date.parse('2026-12-18T01:02:03.456Z'),
    endsAtMs: Date.parse('2036-01-02T03:04:05Z'),
    updatedAtMs: Number(mesh.updatedAtNs / 1_000_000n),
    createdBy: 'me',
    comment: 'why',
    annotations: {},
  })
  expect(mesh.updatedAtNs % 1_000_000n).not.toBe(0n) // to the nanosecond
  expect(nsToMs(mesh.expiresAtNs - mesh.endsAtNs)).toBe(120 * 3600_000)
  // ours has the matchers once more, as a set; an older one passes over it
  const again = encodeSilence(mesh)
  expect(decodeSilence(messages(again)[0]!)).toEqual(mesh)
  expect(Buffer.from(again).includes(stockSilence.subarray(3, 60))).toBe(true)
  expect(silenceBytes(mesh)).toBe(stockSilence.length - 1 + 2) // a set instead of bare matchers: a tag and a length more
})

it('reads a silence from before 0.15, whose comments were a list', () => {
  const old = new ProtoWriter()
  old.message(1, () => {
    old.string(1, 'old')
    for (const text of ['first', 'second']) {
      old.message(7, () => {
        old.string(1, `${text} author`)
        old.string(2, text)
      })
    }
  })
  expect(decodeSilence(old.written()).silence).toMatchObject({
    createdBy: 'first author',
    comment: 'first',
    matcherSets: [],
  })
})

it('keeps what newer peers add to a silence', () => {
  const newer = new ProtoWriter()
  newer.message(1, () => {
    newer.string(1, 'new')
    newer.string(12, 'sets of receivers')
    newer.int64(20, 7)
  })
  const mesh = decodeSilence(newer.written())
  expect(mesh.unknown.length).toBe(22)
  expect(decodeSilence(messages(encodeSilence(mesh))[0]!)).toEqual(mesh)
})

it('reads and writes an entry of the notification log as Alertmanager does', () => {
  const entry = decodeNotification(messages(stockNotification)[0]!)
  expect(entry).toMatchObject({
    groupKey: '{}:{alertname="A"}',
    receiver: { groupName: 'hook', integration: 'webhook', index: 0 },
    firing: BigUint64Array.of(xxhash64(Buffer.from('alertname\xffA\xff', 'latin1'))),
    resolved: new BigUint64Array(0),
    data: {},
  })
  expect(notificationKey(entry.groupKey, entry.receiver)).toBe('{}:{alertname="A"}:hook/webhook/0')
  expect(Buffer.from(encodeNotification(entry)).toString('hex')).toBe(stockNotification.toString('hex'))
})

it('notifications come back as they were written', async () => {
  const text = fc.string({ unit: 'grapheme' })
  const hashes = fc
    .array(fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }), { maxLength: 5 })
    .map((list) => BigUint64Array.from(list))
  const time = fc.bigInt({ min: -(10n ** 18n), max: 4n * 10n ** 18n })
  const value = fc.oneof(text, fc.double({ noNaN: true }), fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }))
  await fc.assert(
    fc.property(
      fc.record({
        groupKey: text,
        receiver: fc.record({ groupName: text, integration: text, index: fc.nat(1000) }),
        firing: hashes,
        resolved: hashes,
        data: fc.dictionary(text, value, { noNullPrototype: true }),
        sentAtNs: time,
        expiresAtNs: time,
      }),
      (entry) => {
        expect(decodeNotification(messages(encodeNotification(entry))[0]!)).toEqual(entry)
      },
    ),
    { seed: 1 },
  )
})

it('silences come back as they were written', async () => {
  const text = fc.string({ unit: 'grapheme' })
  const matcher = fc.record({
    name: text,
    kind: fc.constantFrom('=' as const, '!=' as const, '=~' as const, '!~' as const),
    value: text,
  })
  const ms = fc.integer({ min: 0, max: 4e12 })
  await fc.assert(
    fc.property(
      text.filter((id) => id !== ''),
      fc.array(fc.array(matcher, { minLength: 1, maxLength: 3 }), { minLength: 1, maxLength: 3 }),
      fc.tuple(ms, ms, ms, text, text),
      fc.dictionary(text, text, { noNullPrototype: true }),
      (id, matcherSets, [startsAtMs, endsAtMs, updatedAtMs, createdBy, comment], annotations) => {
        const silence = { id, matcherSets, startsAtMs, endsAtMs, updatedAtMs, createdBy, comment, annotations }
        const [startsAtNs, endsAtNs, updatedAtNs] = [startsAtMs, endsAtMs, updatedAtMs].map(msToNs) as [
          bigint,
          bigint,
          bigint,
        ]
        const mesh: MeshSilence = {
          silence,
          startsAtNs,
          endsAtNs,
          updatedAtNs: updatedAtNs + 5n,
          expiresAtNs: 9n,
          rememberNs: 10n,
          unknown: new Uint8Array(0),
        }
        expect(decodeSilence(messages(encodeSilence(mesh))[0]!)).toEqual(mesh)
      },
    ),
    { seed: 1 },
  )
})

it('a state is cut into messages as far as they are whole', () => {
  const all = Buffer.concat([stockSilence, stockSilence, stockSilence.subarray(0, 20)])
  let seen = 0
  expect(splitDelimited(all, () => seen++)).toBe(2 * stockSilence.length)
  expect(seen).toBe(2)
  expect(splitDelimited(Buffer.from('ffffffffff', 'hex'), () => {})).toBe(0)
})

it('broken messages are errors, never silences', () => {
  const message = messages(stockSilence)[0]!
  for (let end = 0; end < message.length; end++) {
    try {
      expect(decodeSilence(message.subarray(0, end)).silence.id).toHaveLength(36)
    } catch (thrown) {
      expect(thrown).toMatchObject({ code: 'DECODE' })
    }
  }
})

it('parts and full states are read back', () => {
  const parts = [
    { key: 'sil', data: new Uint8Array(stockSilence) },
    { key: 'nfl', data: new Uint8Array(0) },
  ]
  expect(decodeFullState(encodeFullState(parts))).toEqual(parts)
  expect(decodePart(encodePart(parts[0]!))).toEqual(parts[0])
})

it('strings are written as valid UTF-8, and read even if they are not', () => {
  expect(Buffer.from(encodePart({ key: 'a\ud800', data: new Uint8Array(0) })).toString('hex')).toBe('0a0461efbfbd')
  expect(decodePart(Buffer.from('0a0261ff', 'hex')).key).toBe('a\ufffd')
})
