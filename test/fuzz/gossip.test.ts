// Nonsense sent to the port that peers listen on: packets and streams, drawn at random or made of good ones with bytes
// changed.
import { expect, it } from 'vitest'
import { encodePart } from '../../protocols/alertmanager/cluster.ts'
import { encodeMessage, encodePacket, versions, type Message } from '../../protocols/memberlist/messages.ts'
import { encodePushPull, encodeStreamMessage } from '../../protocols/memberlist/streams.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { roundsOf, seedOf } from '../support/fuzz.ts'
import { GossipWorld, gossipPort } from '../support/alertmanager/gossip-world.ts'
import { draft } from '../support/alertmanager/shared-state.ts'

const runs = roundsOf(1_500)

it('a peer outlives whatever comes to its port', async () => {
  const rng = seededRng(seedOf(5))
  const world = new GossipWorld()
  const a = await world.start('10.0.0.1', ['10.0.0.2'])
  const b = await world.start('10.0.0.2', ['10.0.0.1'])
  await world.clock.advance(2000)
  const stranger = world.wire.sockets('10.0.0.9')
  const datagrams = await stranger.datagrams({ host: '10.0.0.9', port: 1 }, () => {})
  const to = { host: a.host, port: gossipPort }
  const address = { host: '10.0.0.9', port: 9 }
  const source = { source: address, sourceNode: 'x' }
  const id = await a.silences.set(draft(world.clock))
  const state = a.silences.encode()
  const user: Message = { kind: 'user', data: encodePart({ key: 'sil', data: state }) }
  const messages: Message[] = [
    user,
    { kind: 'ping', sequence: 1, node: '', ...source },
    { kind: 'indirectPing', sequence: 1, node: 'y', target: address, nack: true, ...source },
    { kind: 'alive', node: 'y', incarnation: 1, address, meta: new Uint8Array(0), versions },
    { kind: 'ack', sequence: 3 },
  ]
  const spoil = (good: Uint8Array): Uint8Array => {
    const bytes = good.slice(0, rng.chance(0.3) ? rng.below(good.length + 1) : good.length)
    for (let i = rng.below(4); i > 0 && bytes.length > 0; i--) bytes[rng.below(bytes.length)] = rng.below(256)
    return bytes
  }
  const noise = (): Uint8Array =>
    Uint8Array.from({ length: rng.below(60) }, () => rng.below(rng.chance(0.5) ? 16 : 256))
  for (let i = 0; i < runs; i++) {
    const message = encodeMessage(messages[rng.below(messages.length)]!)
    if (rng.chance(0.7)) {
      // without its checksum a packet is read however spoilt it is
      const packet = rng.chance(0.5) ? encodePacket([message, message], '').subarray(5) : message
      datagrams.send(rng.chance(0.2) ? noise() : spoil(packet), to)
    } else {
      const pushPull = encodePushPull({ join: true, nodes: [], state }, '')
      const bytes = rng.chance(0.2) ? noise() : spoil(rng.chance(0.5) ? pushPull : encodeStreamMessage(message, ''))
      void stranger.connect({ ...to, timeoutMs: 1000 }).then(async (stream) => {
        await stream.write(bytes).catch(() => {})
        stream.close()
      })
    }
    if (i % 50 === 0) await world.clock.advance(100)
  }
  await world.clock.advance(30_000)
  // members that are not there may have been added, but the two still see one another and share what they are told
  for (const seen of world.seen(a, b)) expect(seen).toMatch(/^10\.0\.0\.1 10\.0\.0\.2/)
  expect(a.silences.get(id)).not.toBe(null)
  const later = await b.silences.set(draft(world.clock))
  await world.clock.advance(1000)
  expect(a.silences.get(later)?.id).toBe(later)
})
