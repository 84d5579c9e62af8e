// Documents with owners, on simulated disks and NATS. dashboards.test.ts has crashes and partitions of the same replication.
import { expect, it } from 'vitest'
import { simulatedNats } from '../../cluster/simulated/nats.ts'
import { utf8Bytes, utf8Text } from '../../src/base/bytes.ts'
import { limits } from '../../src/base/limits.ts'
import { silentLogger as logger } from '../../src/base/logger.ts'
import { seededRng } from '../../src/base/rng.ts'
import { mergeState } from '../../src/cli/tool/backup-state.ts'
import { joinName, splitName } from '../../src/documents/kinds.ts'
import { promisesOnly, simulatedClock } from '../../src/ports/simulated/clock.ts'
import { simulatedDisk } from '../../src/ports/simulated/disk.ts'
import { SavedDocuments } from '../../src/server/prometheus/saved-documents.ts'
import { copyState } from '../../src/server/storage/backup-state.ts'

function world() {
  const rng = seededRng(1)
  const [clock, disk] = [simulatedClock(1e12, promisesOnly()), simulatedDisk(rng)]
  const random = { bytes: (length) => Uint8Array.from({ length }, () => rng.below(256)) }
  const open = async (directory = '/d', hive = null) => {
    const documents = new SavedDocuments(directory, { disk, clock, random, logger, hive })
    await documents.start()
    return documents.store('rules')
  }
  return { rng, clock, disk, open }
}
const save = (store, owner, name, text, expected) => store.change({ owner, name, author: 'ann', expected, edit: () => text })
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
  disk.write(`/d/saved/rules/.versions/${disk.list('/d/saved/rules/.versions')[0]}/${version}.json`, utf8Bytes('damaged'))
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
    store.change({ owner: 'shop', name: `d${i}`, author: '', expected: null, edit: () => String(store.list('shop').length) }),
  )
  await clock.advance(5_000)
  await Promise.all(saves)
  stores.push(await join(3))
  await clock.advance(5_000)
  for (const store of stores) expect(texts(store).sort()).toEqual(['0', '1', '2', '3'])
})
