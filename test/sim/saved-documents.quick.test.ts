// Documents with owners, on simulated disks and NATS. dashboards.test.ts has crashes and partitions of the same
// replication.
import { expect, it } from 'vitest'
import { simulatedNats } from '../../cluster/simulated/nats.ts'
import { utf8Bytes, utf8Text } from '../../src/core/base/bytes.ts'
import { limits } from '../../src/core/base/limits.ts'
import { silentLogger as logger } from '../../src/core/base/logger.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { mergeState } from '../../src/cli/tool/backup-state.ts'
import { nameOf } from '../../src/config/saved/history.ts'
import { joinName, splitName } from '../../src/config/saved/kinds.ts'
import { promisesOnly, simulatedClock } from '../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../src/core/ports/simulated/disk.ts'
import { SavedDocuments } from '../../src/server/prometheus/saved-documents.ts'
import { copyState } from '../../src/server/storage/backup-state.ts'

function world() {
  const rng = seededRng(1)
  const clock = simulatedClock(1e12, promisesOnly())
  const disk = simulatedDisk(rng)
  const random = { bytes: (length) => Uint8Array.from({ length }, () => rng.below(256)) }
  const started = []
  const open = async (directory = '/d', hive = null) => {
    const documents = new SavedDocuments(directory, { disk, clock, random, logger, hive })
    await documents.start()
    started.push(documents)
    return documents.store('rules')
  }
  /** Returns the files that the last server reports as unreadable. */
  const maintain = () => {
    const reported = []
    started.at(-1).maintain({ add: (_, files) => reported.push(...files), remove() {} })
    expect(started.at(-1).metrics()[0].samples[0].value).toBe(reported.length)
    return reported
  }
  return { rng, clock, disk, open, maintain }
}
const save = (store, owner, name, text, expected) =>
  store.change({ owner, name, author: 'ann', expected, edit: () => text })
const texts = (store) => store.list().map(({ text }) => text)

it('keeps documents of any owner and name apart, through a crash', async () => {
  const { disk, open } = world()
  const store = await open()
  const names = ['', '_', 'a', 'A', 'a/a', 'a%2Fa', '..', '.versions', 'магазин']
  for (const owner of names) for (const name of names) await save(store, owner, joinName(name), `${owner} ${name}`)
  disk.crash()
  const found = (await open()).list()
  expect(found).toHaveLength(names.length ** 2)
  for (const { owner, name, text } of found) expect(text).toBe(`${owner} ${splitName(name)[0]}`)
  expect(utf8Text(disk.read('/d/saved/rules/a/a.yml'))).toBe('a a')
  expect(disk.list('/d/saved')).toEqual(['rules'])
})

it('refuses a change of an older version, and adds no version for an unchanged text', async () => {
  const store = await world().open()
  const first = await save(store, 'shop', 'a', '1', null)
  await expect(save(store, 'shop', 'a', '2', null)).rejects.toThrow('there is already one')
  await save(store, 'shop', 'a', '2', first)
  await save(store, 'shop', 'a', '2')
  await expect(save(store, 'shop', 'a', null, first)).rejects.toThrow('ann has changed it')
  expect(store.versions({ owner: 'shop', name: 'a' })).toHaveLength(2)
  expect(() => store.text({ owner: 'bank', name: 'a' }, first)).toThrow('there is no version')
  await expect(save(store, 'shop', 'a', 'x'.repeat(limits.savedYamlBytesMax + 1))).rejects.toThrow('more than')
})

it('reads the file if the history is damaged, and takes over a file that was edited on disk', async () => {
  const { disk, open } = world()
  const version = await save(await open(), 'shop', 'a', 'saved')
  disk.write(
    `/d/saved/rules/.versions/${disk.list('/d/saved/rules/.versions')[0]}/${version}.json`,
    utf8Bytes('damaged'),
  )
  expect(texts(await open())).toEqual(['saved'])
  disk.write('/d/saved/rules/shop/a.yml', utf8Bytes('edited'))
  expect(texts(await open())).toEqual(['edited'])
})

it('a backup has the documents of all nodes', async () => {
  const { disk, open } = world()
  for (const node of ['a', 'b']) {
    await save(await open(`/${node}`), 'shop', node, node)
    copyState({ disk, dataDirectory: `/${node}`, alertmanagerDirectory: '' }, `/parts/${node}`)
  }
  mergeState(disk, ['/parts/a', '/parts/b'], '/backup')
  expect(texts(await open('/backup'))).toEqual(['a', 'b'])
})

it("in a hive, a change sees all earlier changes of its owner's documents, and a late node catches up", async () => {
  const { rng, clock, open } = world()
  const nats = simulatedNats(clock, rng)
  const table = { nodes: [1, 2, 3].map((number) => ({ number, state: 'member' })) }
  const join = (number) =>
    open(`/${number}`, {
      bus: nats.connect(`n${number}`).bus,
      membership: { number, table, isAlive: (other) => other < 3, onChange: () => () => {} },
    })
  const stores = [await join(1), await join(2)]
  const saves = [...stores, ...stores].map((store, i) =>
    store.change({
      owner: 'shop',
      name: `d${i}`,
      author: '',
      expected: null,
      edit: () => String(store.list('shop').length),
    }),
  )
  await clock.advance(5_000)
  await Promise.all(saves)
  stores.push(await join(3))
  await clock.advance(5_000)
  for (const store of stores) expect(texts(store).sort()).toEqual(['0', '1', '2', '3'])
})

const historyOf = (directory) => `${directory}/saved/rules/.versions/${nameOf('shop/a')}`
const monthMs = 30 * 86_400_000

it.each([
  ['is cut off', (text) => text.slice(0, 50)],
  ['names another owner', (text) => text.replace('shop', 'shoq')],
  ['is missing', null],
])('keeps a document whose index %s, and repairs the index', async (_, damage) => {
  const { disk, open, maintain } = world()
  await save(await open(), 'shop', 'a', 'saved')
  const path = `${historyOf('/d')}/index.json`
  const intact = utf8Text(disk.read(path))
  if (damage === null) disk.remove(path)
  else disk.write(path, utf8Bytes(damage(intact)))
  expect((await open()).list()).toMatchObject([{ owner: 'shop', text: 'saved', author: 'ann' }])
  expect(JSON.parse(utf8Text(disk.read(path)))).toEqual(JSON.parse(intact))
  expect(maintain()).toEqual([])
})

it.each(['history', 'text'])('reports a document whose %s is lost, until it is saved again', async (lost) => {
  const { disk, open, maintain } = world()
  const version = await save(await open(), 'shop', 'a', 'saved')
  const file = '/d/saved/rules/shop/a.yml'
  for (const path of lost === 'history' ? [historyOf('/d')] : [file, `${historyOf('/d')}/${version}.json`])
    disk.remove(path)
  const store = await open()
  expect(maintain()).toEqual([file])
  await save(store, 'shop', 'a', 'saved')
  expect([maintain(), texts(store)]).toEqual([[], ['saved']])
})

it('removes the history of a deleted document after 30 days', async () => {
  const { disk, clock, open, maintain } = world()
  const store = await open()
  await save(store, 'shop', 'kept', 'kept')
  for (const text of ['1', null]) await save(store, 'shop', 'a', text)
  for (const [waitMs, exists] of [
    [monthMs, true],
    [1, false],
  ]) {
    await clock.advance(waitMs)
    maintain()
    expect(disk.exists(historyOf('/d'))).toBe(exists)
  }
  expect(texts(await open())).toEqual(['kept'])
})

it("keeps the history of only the newest of an owner's deleted documents", async () => {
  const { clock, open, maintain } = world()
  const store = await open()
  const keys = Array.from({ length: limits.savedDocumentsMax + 2 }, (_, i) => ({
    owner: i === 0 ? 'bank' : 'shop',
    name: `d${i}`,
  }))
  for (const [i, { owner, name }] of keys.entries()) {
    for (const text of ['1', null]) await save(store, owner, name, text)
    if (i < 3) await clock.advance(1)
  }
  maintain()
  expect(keys.filter((key) => store.versions(key).length === 0)).toEqual([keys[1]])
})

it('neither a returning node nor a backup brings back a deleted document whose texts are gone', async () => {
  const { rng, clock, disk, open } = world()
  const nats = simulatedNats(clock, rng)
  const table = { nodes: [1, 2].map((number) => ({ number, state: 'member' })) }
  const join = (number) =>
    open(`/${number}`, {
      bus: nats.connect(`n${number}`).bus,
      membership: { number, table, isAlive: () => true, onChange: () => () => {} },
    })
  const copy = (dataDirectory, to) => copyState({ disk, dataDirectory, alertmanagerDirectory: '' }, to)
  const first = await open('/1')
  await save(first, 'shop', 'a', 'old')
  copy('/1', '/2')
  for (const text of ['new', null]) await save(first, 'shop', 'a', text)
  const stores = [await join(1)]
  stores[0].prune(clock.nowMs() + monthMs + 1)
  expect(disk.list(historyOf('/1'))).toEqual(['index.json', 'spare.json'])

  for (const node of [1, 2]) copy(`/${node}`, `/parts/${node}`)
  mergeState(disk, ['/parts/2', '/parts/1'], '/backup')
  expect(texts(await open('/backup'))).toEqual([])
  stores.push(await join(2))
  await clock.advance(60_000)
  expect(stores.map(texts)).toEqual([[], []])
  await Promise.all([save(stores[0], 'shop', 'a', 'new'), clock.advance(5_000)])
  expect(stores.map(texts)).toEqual([['new'], ['new']])
})

it.each([true, false])('a drained node acknowledges no save; it knows of the drain: %s', async (knows) => {
  const { rng, clock, open } = world()
  const nats = simulatedNats(clock, rng)
  const tableWith = (state) => ({
    nodes: [
      { number: 1, state: 'member' },
      { number: 2, state },
    ],
  })
  // The member seems to be down to the node that knows, which used to save on its own disk alone
  const join = (number, table) =>
    open(`/${number}`, {
      bus: nats.connect(`n${number}`).bus,
      membership: { number, table, isAlive: () => !knows, onChange: () => () => {} },
    })
  const member = await join(1, tableWith('left'))
  const drained = await join(2, tableWith(knows ? 'left' : 'member'))
  await Promise.all([
    expect(save(drained, 'shop', 'a', 'text')).rejects.toThrow(knows ? 'drained' : 'cannot confirm'),
    clock.advance(60_000),
  ])
  expect(texts(member)).toEqual([])
})

it('the last change of a document wins after the clock was set back', async () => {
  const { clock, disk, open } = world()
  const store = await open('/1')
  for (const [i, text] of ['first', 'second', null, 'third'].entries()) {
    await save(store, 'shop', 'a', text)
    copyState({ disk, dataDirectory: '/1', alertmanagerDirectory: '' }, `/parts/${i}`)
    clock.jumpWall(-600_000)
  }
  mergeState(disk, ['/parts/1', '/parts/3', '/parts/0', '/parts/2'], '/backup')
  expect([texts(store), texts(await open('/backup'))]).toEqual([['third'], ['third']])
})
