// The general kind of shared state, with the example of cluster/shared-state/README.md.
import { expect, it } from 'vitest'
import { SharedRecords } from '../../../cluster/shared-state/records.ts'
import { StateRegistry } from '../../../cluster/shared-state/registry.ts'
import { encodeDelimited } from '../../../protocols/alertmanager/delimited.ts'
import { silentLogger as logger } from '../../../src/core/base/logger.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { count, object, text } from '../../../src/core/base/shape.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { memoryHive } from '../../support/hive/state-peers.ts'

const noteKind = {
  key: 'notes',
  shape: object({ id: text, version: count, text }),
  idOf: ({ id }) => id,
  supersedes: (note, known) => (note.version === known.version ? note.text > known.text : note.version > known.version),
  expiresMs: () => Infinity,
}
const note = (version, text, id = 'a') => ({ id, version, text })

async function start(nodeCount, kind = noteKind) {
  const { clock, hives, unreachable } = memoryHive(nodeCount)
  const disks = hives.map(() => simulatedDisk(seededRng(1)))
  const nodes = []
  function restart(index) {
    disks[index].crash()
    const notes = new SharedRecords(kind, { clock, logger, disk: disks[index], path: '/data/notes.json' })
    const registry = new StateRegistry(hives[index], clock)
    registry.register(notes)
    registry.start()
    nodes[index] = { notes, registry }
  }
  async function pass(seconds) {
    for (let i = 0; i < seconds; i++) {
      for (const { registry } of nodes) registry.poll()
      await clock.advance(1_000)
    }
  }

  for (const index of hives.keys()) restart(index)
  await pass(1)
  const texts = () => nodes.map(({ notes }) => notes.get('a')?.text)
  return { clock, disks, nodes, unreachable, restart, pass, texts }
}

it.each([
  ['the higher version', note(3, 'here'), note(2, 'there'), 'here'],
  ['one of two equal versions', note(2, 'here'), note(2, 'there'), 'there'],
  ['a tombstone', note(2, 'here'), note(3, ''), ''],
])('after a partition and restarts, all nodes have %s', async (_, here, there, expected) => {
  const { nodes, unreachable, restart, pass, texts } = await start(3)
  nodes[0].notes.put([note(1, 'first')])
  await pass(1)
  expect(texts()).toEqual(['first', 'first', 'first'])

  unreachable.add(3)
  nodes[0].notes.put([here])
  nodes[2].notes.put([there])
  await pass(1)
  for (const index of nodes.keys()) restart(index)
  await pass(1)
  expect(texts()).toEqual([here.text, here.text, there.text])

  unreachable.clear()
  await pass(1)
  expect(texts()).toEqual([expected, expected, expected])
})

it('skips an invalid record, and keeps the fields of a later release', async () => {
  const { nodes, restart } = await start(1)
  const later = { ...note(1, 'text'), author: 'alice' }
  const messages = ['{', '{"id":"b"}', JSON.stringify(later)]
  nodes[0].notes.merge(Buffer.concat(messages.map((message) => encodeDelimited(Buffer.from(message)))))
  restart(0)
  expect([...nodes[0].notes.values()]).toEqual([later])
})

it('takes a record from another node while the disk is full, and stores it afterwards', async () => {
  const { nodes, disks, unreachable, restart, pass, texts } = await start(2)
  disks[1].failing = () => 'ENOSPC'
  nodes[0].notes.put([note(1, 'text')])
  await pass(1)
  expect(texts()).toEqual(['text', 'text'])

  unreachable.add(2)
  disks[1].failing = null
  await pass(5)
  restart(1)
  expect(texts()).toEqual(['text', 'text'])
})

it('writes nothing for records that it knows, or that have expired', async () => {
  const { clock, nodes, disks, pass } = await start(2, { ...noteKind, expiresMs: ({ version }) => version })
  nodes[0].notes.put([note(clock.nowMs() + 10_000, 'brief'), note(clock.nowMs() + 1e6, 'lasting', 'b')])
  await pass(20)
  // This change makes the first node forget the brief note, which the second one goes on sending
  nodes[0].notes.broadcast = () => {}
  nodes[0].notes.put([note(clock.nowMs() + 1e6, 'new', 'c')])

  const { operations } = disks[0]
  nodes[0].notes.merge(nodes[1].notes.encode())
  expect([nodes[0].notes.get('a'), disks[0].operations]).toEqual([undefined, operations])
})

it('refuses a second kind with the same key, and a kind after the start', async () => {
  const { clock, nodes } = await start(1)
  const registry = new StateRegistry(null, clock)
  registry.register(nodes[0].notes)
  expect(() => registry.register(nodes[0].notes)).toThrow('two states have the key notes')
  expect(() => nodes[0].registry.register({ key: 'late' })).toThrow('after the start')
})
