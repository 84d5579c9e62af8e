// Saved dashboards on simulated disks and NATS: a lone node, and hives through crashes, partitions and concurrent
// saves.
import { describe, expect, it } from 'vitest'
import { DocumentReplication } from '../../src/replication/documents.ts'
import { simulatedNats } from '../../cluster/simulated/nats.ts'
import { utf8Text } from '../../src/core/base/bytes.ts'
import { silentLogger as logger } from '../../src/core/base/logger.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { DashboardLibrary } from '../../src/web/dashboards/library.ts'
import { DocumentFolder } from '../../src/config/saved/folder.ts'
import { hashOf, versionOf, versionsKept } from '../../src/config/saved/history.ts'
import { DashboardStore } from '../../src/web/dashboards/store.ts'
import { promisesOnly, simulatedClock } from '../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { documentKinds } from '../../src/config/saved/kinds.ts'

const textOf = (title) => JSON.stringify({ uid: 'a', title, panels: [] })
const noJobs = { list: async () => [], metrics: async () => ({ names: [], types: new Map() }) }

function startWorld(count, seed = 1) {
  const rng = seededRng(seed)
  const clock = simulatedClock(1e12, promisesOnly())
  const nats = simulatedNats(clock, rng)
  const random = { bytes: (length) => Uint8Array.from({ length }, () => rng.below(256)) }
  const numbers = Array.from({ length: count }, (_, i) => i + 1)
  const table = { nodes: numbers.map((number) => ({ number, state: 'member' })) }
  const nodes = new Map()
  const down = new Set()
  const start = (number, disk = nodes.get(number)?.disk ?? simulatedDisk(rng)) => {
    down.delete(number)
    const folder = new DocumentFolder(documentKinds.sharedDashboards, '/d', { disk, clock, logger })
    const files = {
      name: 'saved',
      list: () =>
        disk
          .list('/d')
          .flatMap((path) =>
            path.endsWith('.json') ? [{ path, sizeBytes: 1, version: hashOf(disk.read(`/d/${path}`)) }] : [],
          ),
      read: (path) => (disk.exists(`/d/${path}`) ? utf8Text(disk.read(`/d/${path}`)) : null),
      whyReadOnly: () => null,
    }
    const library = new DashboardLibrary([files], [], noJobs, clock)
    const connection = nats.connect(`n${number}`)
    const membership = { number, table, isAlive: (other) => !down.has(other), onChange: () => () => {} }
    const sharing =
      count === 1 ? null : new DocumentReplication({ folder, bus: connection.bus, membership, clock, random, logger })
    nodes.set(number, {
      disk,
      folder,
      files,
      connection,
      sharing,
      store: new DashboardStore({ library, saved: { files, folder }, given: null, sharing }),
    })
  }
  const crash = (number) => {
    const { sharing, connection, disk } = nodes.get(number)
    sharing?.stop()
    connection.close()
    disk.crash()
    down.add(number)
  }
  /** Gives 'saved', or the code of the error. `before` is the title that the author saw. */
  const save = (number, before, title, author = `user${number}`, resolves = false) =>
    nodes
      .get(number)
      .store.change({
        uid: 'a',
        text: title === null ? null : textOf(title),
        expected: before === null ? null : versionOf(textOf(before)),
        author,
        resolves,
      })
      .then(
        () => 'saved',
        (thrown) => thrown.code ?? thrown,
      )
  const finish = async (...saves) => {
    let results = null
    void Promise.all(saves).then((all) => (results = all))
    while (results === null) await clock.advance(20)
    return results
  }
  const title = (number) => JSON.parse(nodes.get(number).files.read('a.json') ?? '{}').title ?? null
  for (const number of numbers) start(number)
  return { rng, clock, nats, nodes, start, crash, save, finish, title, titles: () => numbers.map(title) }
}

describe('a lone node', () => {
  it('lets one of two saves win, accepts a repeated one, and keeps the last versions', async () => {
    const { save, finish, nodes } = startWorld(1)
    expect(
      await finish(save(1, null, '0'), save(1, null, 'x'), save(1, '0', '1'), save(1, '0', 'y'), save(1, '0', '1')),
    ).toEqual(['saved', 'CONFLICT', 'saved', 'CONFLICT', 'saved'])
    for (let i = 1; i < 25; i++) await finish(save(1, `${i}`, `${i + 1}`))
    const { store, disk } = nodes.get(1)
    const kept = store.versions('a').map(({ version }) => JSON.parse(store.text('a', version)).title)
    expect([kept.length, kept[0], kept.at(-1), disk.list('/d/.versions/a').length]).toEqual([
      versionsKept,
      '25',
      '6',
      versionsKept + 2,
    ])
    expect(await finish(save(1, '24', null), save(1, '25', null), save(1, '25', 'z'))).toEqual([
      'CONFLICT',
      'saved',
      'CONFLICT',
    ])
  })

  it('has the old or the new text after a crash at any step', async () => {
    for (let step = 0, result = ''; result !== 'saved'; step++) {
      const { save, finish, nodes, crash, start, title } = startWorld(1, step)
      await finish(save(1, null, 'old'))
      const { disk } = nodes.get(1)
      disk.stopAt(disk.operations + step)
      ;[result] = await finish(save(1, 'old', 'new'))
      crash(1)
      start(1)
      expect(result === 'saved' ? ['new'] : ['old', 'new']).toContain(title(1))
      expect(await finish(save(1, title(1), 'next'))).toEqual(['saved'])
    }
  })
})

describe('a hive', () => {
  it('has a save on all nodes when it is confirmed, also a large one, and after all nodes and NATS have crashed', async () => {
    const { save, finish, titles, crash, start, nats } = startWorld(3)
    const large = 'x'.repeat(1_500_000)
    expect(await finish(save(2, null, large))).toEqual(['saved'])
    for (const number of [1, 2, 3]) crash(number)
    nats.loseAll()
    for (const number of [1, 2, 3]) start(number)
    expect(titles().map((title) => title === large)).toEqual([true, true, true])
    expect([await finish(save(3, large, 'b')), titles()]).toEqual([['saved'], ['b', 'b', 'b']])
  })

  it('lets exactly one of three concurrent saves win', async () => {
    for (let seed = 0; seed < 10; seed++) {
      const { save, finish, titles, nats } = startWorld(3, seed)
      nats.busFaults.delayMs = [0, 40]
      await finish(save(1, null, 'first'))
      const results = await finish(...[1, 2, 3].map((number) => save(number, 'first', `by ${number}`)))
      expect(results.toSorted()).toEqual(['CONFLICT', 'CONFLICT', 'saved'])
      expect(titles()).toEqual(Array(3).fill(`by ${results.indexOf('saved') + 1}`))
    }
  })

  it('brings a node up to date that was down or has lost its disk, also with a deletion', async () => {
    const { save, finish, titles, crash, start, clock, rng } = startWorld(3)
    await finish(save(1, null, 'a'))
    crash(1)
    await finish(save(2, 'a', 'b'))
    crash(2)
    start(1)
    // The node is behind when this save begins
    expect(await finish(save(1, 'a', 'stale'))).toEqual(['CONFLICT'])
    start(2, simulatedDisk(rng))
    await clock.advance(1_000)
    expect(titles()).toEqual(['b', 'b', 'b'])
    crash(3)
    await finish(save(1, 'b', null))
    start(3)
    await clock.advance(60_000)
    expect(titles()).toEqual([null, null, null])
  })

  it('restores a deleted dashboard on a node that has missed the deletion, after all nodes have crashed', async () => {
    const { save, finish, titles, crash, start, clock, nodes } = startWorld(3)
    await finish(save(1, null, 'a'), save(1, 'a', 'b'))
    crash(3)
    await finish(save(1, 'b', null, 'kim'))
    for (const number of [1, 2]) crash(number)
    for (const number of [1, 2, 3]) start(number)
    await clock.advance(60_000)

    const deletions = () => finish(...Array.from(nodes.values(), ({ store }) => store.deletions()))
    const version = versionOf(textOf('b'))
    expect(await deletions()).toEqual(Array(3).fill([{ uid: 'a', version, author: 'kim', timeMs: expect.any(Number) }]))
    const { title } = JSON.parse(nodes.get(3).store.text('a', version))
    expect([await finish(save(3, null, title)), titles()]).toEqual([['saved'], ['b', 'b', 'b']])
    expect(await deletions()).toEqual([[], [], []])
  })

  it('refuses a save that only one node could store', async () => {
    const { save, finish, titles, nats } = startWorld(3)
    await finish(save(1, null, 'a'))
    nats.setCutOff('n1', true)
    expect([await finish(save(1, 'a', 'b')), titles()]).toEqual([['UNAVAILABLE'], ['a', 'a', 'a']])
  })

  it('keeps and reports saves of nodes that could not know of each other', async () => {
    const { save, finish, titles, crash, start, clock, nodes } = startWorld(4)
    await finish(save(1, null, 'a'))
    for (const number of [3, 4]) crash(number)
    await finish(save(1, 'a', 'left', 'kim'))
    for (const number of [1, 2]) crash(number)
    for (const number of [3, 4]) start(number)
    await finish(save(3, 'a', 'right', 'lee'))
    for (const number of [1, 2]) start(number)
    await clock.advance(31_000)
    expect(titles()).toEqual(Array(4).fill('right'))
    const conflicts = () => Array.from(nodes.values(), ({ folder }) => folder.conflictOf('a'))
    expect(conflicts()).toEqual(Array(4).fill(expect.stringContaining('shows a save by lee, but not a save by kim')))
    expect(nodes.get(4).store.text('a', versionOf(textOf('left')))).toBe(textOf('left'))
    expect(await finish(save(2, 'right', 'unaware'))).toEqual(['CONFLICT'])
    expect([await finish(save(2, 'right', 'right', 'kim', true)), conflicts()]).toEqual([
      ['saved'],
      Array(4).fill(undefined),
    ])
  })

  it('loses no confirmed save without a report, while messages are lost and nodes crash', async () => {
    let confirmations = 0
    for (let seed = 0; seed < (process.env.LONG ? 300 : 8); seed++) {
      const { save, finish, title, titles, crash, start, clock, nats, nodes, rng } = startWorld(3, seed)
      await finish(save(1, null, '>'))
      Object.assign(nats.busFaults, { lost: 0.05, lostReply: 0.02, duplicated: 0.05, delayMs: [0, 40] })
      const confirmed = []
      for (let round = 0; round < 6; round++) {
        // Each save appends a mark to the title that its node shows
        const saves = [1, 2, 3].map(async (number) => {
          const mark = `${round}.${number} `
          if ((await save(number, title(number), title(number) + mark)) === 'saved') confirmed.push(mark)
        })
        await finish(...saves)
        const victim = 1 + rng.below(3)
        crash(victim)
        start(victim)
      }
      Object.assign(nats.busFaults, { lost: 0, lostReply: 0, duplicated: 0 })
      await clock.advance(100_000)
      const { folder, store } = nodes.get(1)
      // Several heads are reported as a conflict
      const heads = folder.history.heads('a').map(({ hash }) => store.text('a', hash))
      expect([
        seed,
        new Set(titles()).size,
        confirmed.filter((mark) => !heads.some((text) => text.includes(mark))),
      ]).toEqual([seed, 1, []])
      confirmations += confirmed.length
    }
    expect(confirmations).toBeGreaterThan(20)
  })
})
