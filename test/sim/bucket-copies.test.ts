// Copies, backups and servers that move in: each storage's deletions stay its own, and no sample is counted twice
// without a warning.
import { describe, expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { purgeBucket } from '../../src/cli/tool/bucket-purge.ts'
import { releaseLabels } from '../../src/cli/tool/bucket-release.ts'
import { renameServer } from '../../src/cli/tool/bucket-rename.ts'
import { lineageOf } from '../../src/storage/bucket/identity/lineage.ts'
import { hour } from '../support/buckets/history.ts'
import { advanceTogether, aged, newStore, Scraped, together } from '../support/buckets/scraped.ts'
import { reloadLabels } from '../support/buckets/servers.ts'

const eu = { cluster: 'eu' }
const us = { cluster: 'us' }
const staging = { env: 'staging' }
const refused = expect.stringContaining('promhive tool bucket release --label=cluster=eu')
const owners = async (server) => (await server.catalog()).deletions.map(({ owner }) => owner.join('='))
/** Long enough for the samples of the start to be only in the bucket. */
const expiry = 6

const filesOf = (server, source) =>
  source === 'backup' ? server.system.snapshot() : server.node.disk.copy(seededRng(1))

/** Starts a server with other labels, or the same, on a backup of the original or on a copy of its disk. */
async function copyOf(original, source, labels, { hasBucket = true } = {}) {
  const copy = new Scraped(original.system.on(original.store.sharedWith(labels)))
  copy.written = original.written
  copy.system.hasBucket = hasBucket
  return copy.startOn(await filesOf(original, source))
}

async function deleteWhileAway(server) {
  server.store.isAway = true
  await expect(server.delete('b')).rejects.toThrow('the bucket learns of it only when it is back')
}

describe('a server that moves into the bucket of another one', () => {
  async function moveIn(moved, resident, labels, flags = []) {
    moved.store = moved.system.store = resident.store.sharedWith(labels, flags)
    await moved.system.crash()
    await together([moved, resident], 0.5)
  }

  it.each([[[]], [['--history.delete-other-servers']]])('deletes nothing there: %j', async (flags) => {
    const resident = await aged()
    const moved = await aged(newStore(flags))
    await moved.delete('b')
    await moveIn(moved, resident, us, flags)
    expect(await resident.count('b{cluster=""}')).toEqual([resident.written])
    expect([await moved.ruleCount('b'), await owners(moved)]).toEqual([[2], ['cluster=us']])
  })

  it.each([us, eu])('takes none of its deletions, with the labels %j', async (labels) => {
    const resident = await aged()
    const moved = await aged()
    await resident.delete('b')
    await moveIn(moved, resident, labels)
    expect(await moved.localCount('b')).toBe(await moved.localCount('a'))
    expect(await moved.problems()).toEqual(labels === us ? [] : [refused])
  })

  it('does not replace it while it is down', async () => {
    const resident = await aged()
    const moved = await aged()
    await moved.delete('b')
    await moveIn(moved, resident, eu)
    await moved.scrape(2)
    await together([moved, resident], 0.5)
    expect([await resident.count('b'), await resident.problems(), await moved.problems()]).toEqual([
      [resident.written],
      [],
      [refused],
    ])
  })
})

describe.each(['backup', 'disk'])('a copy from a %s', (source) => {
  it('with new labels shares the past, which is counted once, and nothing else', async () => {
    const original = await aged()
    const shared = original.written
    const copy = await copyOf(original, source, staging)
    await together([copy, original], 1)
    await copy.delete('b')
    await copy.runTool(purgeBucket, {})
    await together([copy, original], expiry)
    expect([await original.ruleCount('b'), await copy.ruleCount('b')]).toEqual([[original.written], [4 * expiry]])
    expect(await copy.ruleCount('a')).toEqual([copy.written])
    const past = `a[30d] @ ${original.startMs / 1000 + shared * 1800 - 900}`
    for (const server of [original, copy])
      expect([await server.countOf(past), await server.problems()]).toEqual([[shared], []])
    await original.delete('a')
    await together([copy, original], 0.5)
    expect(await copy.ruleCount('a')).toEqual([copy.written])
  })

  it('with new labels repeats the deletions from before its start, in restored blocks and in the bucket', async () => {
    const original = await aged()
    const files = await filesOf(original, source)
    await original.scrape(0.25)
    await original.delete('b')
    const copy = await new Scraped(original.system.on(original.store.sharedWith(staging))).startOn(files)
    await together([copy, original], 0.5)
    const left = source === 'backup' ? 2 : await copy.localCount('a')
    expect([await copy.ruleCount('b'), await copy.localCount('b')]).toEqual([[left], left])
    expect(copy.store.notices.size).toBe(source === 'backup' ? 0 : 1)
  })

  it.each(['the same labels', 'no bucket'])(
    'that has started with %s does not repeat later deletions',
    async (start) => {
      const original = await aged()
      const copy = await copyOf(original, source, start === 'no bucket' ? staging : eu, {
        hasBucket: start !== 'no bucket',
      })
      await together([copy, original], 0.5)
      await original.delete('b')
      await together([copy, original], 0.25)
      Object.assign(copy.system, { hasBucket: true }).store.labels = staging
      await copy.system.crash()
      await together([copy, original], 0.5)
      expect(await copy.ruleCount('b')).toEqual([copy.written])
    },
  )

  it('with the same labels writes nothing, also while the original is down, until it gets others', async () => {
    const original = await aged()
    const copy = await copyOf(original, source, eu)
    await together([copy, original], 0.5)
    await expect(copy.delete('b')).rejects.toThrow('only when this server holds its labels')
    const { entries } = await original.catalog()
    await copy.system.crash()
    await copy.scrape(2)
    expect([(await original.catalog()).entries, await owners(copy), await copy.problems()]).toEqual([
      entries,
      [],
      [refused],
    ])
    expect(await copy.count()).toEqual([
      copy.written,
      expect.stringContaining('another server has the same external labels'),
    ])
    await reloadLabels(copy.system, staging)
    await together([copy, original], 1)
    expect([await original.ruleCount('b'), await original.problems()]).toEqual([[original.written], []])
    expect([await owners(copy), await copy.problems()]).toEqual([['env=staging'], []])
  })

  it('that has run beside the original replaces it after a command', async () => {
    const original = await aged()
    const copy = await copyOf(original, source, eu)
    await together([copy, original], 0.5)
    await expect(copy.runTool(releaseLabels, { label: eu })).rejects.toThrow(
      'Stop it, and wait three minutes or add --force',
    )
    await expect(copy.runTool(releaseLabels, { label: us })).rejects.toThrow('no server has had exactly these labels')
    original.system.end()
    await copy.scrape(0.25)
    // Without a probe, a crashed server looks like an idle one
    await expect(copy.runTool(releaseLabels, { label: eu, dryRun: true })).rejects.toThrow('may be running')
    expect(await copy.runTool(releaseLabels, { label: eu, dryRun: true, force: true })).toContain('nothing is changed')
    await copy.scrape(0.25)
    expect(await copy.problems()).toEqual([refused])
    for (let i = 0; i < 2; i++) await copy.runTool(releaseLabels, { label: eu, force: true })
    await copy.scrape(expiry)
    expect([await copy.count(), await copy.problems()]).toEqual([[copy.written], []])
  })

  it('deletes nothing of the original after a time without the bucket', async () => {
    const original = await aged()
    const copy = await copyOf(original, source, staging, { hasBucket: false })
    await copy.delete('b')
    copy.system.hasBucket = true
    await copy.system.restore(await copy.system.snapshot())
    await together([copy, original], 0.5)
    expect([await original.ruleCount('b'), await copy.ruleCount('b')]).toEqual([[original.written], [2]])
  })

  it('with new labels asks whether it replaces an original that stays down', async () => {
    const original = await aged()
    const copy = await copyOf(original, source, staging)
    original.system.end()
    await copy.scrape(0.25)
    await copy.delete('b')
    expect(await copy.runTool(purgeBucket, {})).toContain('purged only')
    await copy.runTool(renameServer, { from: eu, to: staging })
    expect(await copy.runTool(purgeBucket, {})).not.toContain('purged only')
    await copy.scrape(expiry)
    expect([await copy.count(), await copy.count('b'), await copy.problems()]).toEqual([
      [copy.written],
      [4 * expiry],
      [],
    ])
  })

  it('that has replaced a stopped original deletes nothing of it when it returns', async () => {
    const original = await aged()
    const files = await filesOf(original, source)
    await original.scrape(0.25)
    original.system.end()
    const copy = await new Scraped(original.system.on(original.store.sharedWith(eu))).startOn(files)
    await copy.delete('b')
    copy.system.end()
    await original.system.start()
    await original.scrape(1)
    const [{ id }] = (await original.catalog()).deletions
    expect(await original.localCount('b')).toBe(await original.localCount('a'))
    expect(await original.problems()).toEqual([
      expect.stringContaining(`unless you remove them: promhive/deletions/${id}.json`),
    ])
    await original.store.bucket.remove(`promhive/deletions/${id}.json`)
    await original.scrape(0.5)
    expect([await original.count('b'), await original.problems()]).toEqual([[original.written], []])
  })
})

it('the original of a disk that was copied while it was stopped keeps its blocks, although the copy starts first', async () => {
  const original = await aged()
  await original.system.stop()
  const copy = await copyOf(original, 'disk', staging)
  await copy.delete('b')
  expect(await copy.runTool(purgeBucket, {})).toContain('a day after the change of labels')
  await copy.scrape(1)
  await original.system.start()
  await together([copy, original], 14)
  await copy.runTool(purgeBucket, {})
  await together([copy, original], 0.25)
  expect([await original.ruleCount('b'), await copy.ruleCount('b')]).toEqual([[original.written], [61]])
})

it('a deletion under labels that the original has for a while reaches its old blocks for all readers, but not its copy', async () => {
  const original = await aged()
  const copy = await copyOf(original, 'backup', staging)
  await together([copy, original], 0.5)
  await reloadLabels(original.system, us)
  await original.delete('b')
  await together([copy, original], 0.5)
  expect(await copy.count('b{cluster!=""}')).toEqual([0])
  await reloadLabels(original.system, eu)
  await together([copy, original], 0.5)
  expect(await copy.ruleCount('b')).toEqual([copy.written])
})

it('a server that returns to its bucket with labels from another one warns until the operator links them', async () => {
  const server = await aged()
  const first = server.store
  const second = Object.assign(newStore(), { labels: us })
  // Both have the same path, so an empty one would count as not mounted
  second.disk.write('/bucket/mounted', new Uint8Array(0))
  for (const store of [second, first.sharedWith(us)]) {
    server.store = server.system.store = store
    await server.system.crash()
    await server.scrape(0.25)
  }
  expect((await server.count()).slice(1)).toEqual([expect.stringContaining('may be counted twice')])
  await server.runTool(renameServer, { from: eu, to: us })
  await server.scrape(0.5)
  expect([await server.count(), await server.problems()]).toEqual([[server.written], []])
})

it('a rename takes no blocks from a server that is running, or from an unrelated one', async () => {
  const original = await aged()
  const copy = await copyOf(original, 'backup', staging)
  const other = await aged(original.store.sharedWith(us))
  await together([copy, original, other], 0.25)
  // Simulated servers renew their claims less often than real ones
  await original.system.crash()
  while ((await original.catalog()).claims.find(({ labels }) => labels[1] === 'eu').renewedMs < original.nowMs - 60_000)
    await original.system.world.clock.advance(30_000)
  await expect(original.runTool(renameServer, { from: eu, to: staging })).rejects.toThrow(
    '{cluster="eu"} was running at',
  )
  await original.delete('b')
  await original.system.stop()
  await expect(other.runTool(renameServer, { from: eu, to: us })).rejects.toThrow('add --force')
})

it('a server that has run without a bucket does not replace a stopped one with its labels', async () => {
  const resident = await aged()
  await resident.delete('a')
  await resident.system.stop()
  const added = new Scraped(Object.assign(resident.system.on(resident.store.sharedWith(eu)), { hasBucket: false }))
  await added.startOn([])
  await added.scrape(1)
  await added.delete('b')
  await Object.assign(added.system, { hasBucket: true }).crash()
  await added.scrape(1)
  expect([await added.localCount('a'), await owners(added), await added.problems()]).toEqual([
    added.written,
    ['cluster=eu'],
    [refused],
  ])
})

it('an original takes its labels back when a new server that had them by mistake gets others', async () => {
  const original = await aged()
  await original.system.stop()
  const added = await new Scraped(original.system.on(original.store.sharedWith(eu))).startOn([])
  expect(await added.problems()).toEqual([expect.stringContaining('may still be running')])
  await added.scrape(0.25)
  await advanceTogether([added.system, original.system], 0)
  await original.system.start()
  await together([added, original], 0.5)
  expect([await added.problems(), await original.problems()]).toEqual([[], [refused]])
  await reloadLabels(added.system, us)
  await added.delete('b')
  await together([added, original], 14)
  await added.runTool(purgeBucket, {})
  await together([added, original], 0.25)
  expect([await original.ruleCount('b'), await original.problems()]).toEqual([[original.written], []])
})

it.each(['a newer backup of a copy', 'a backup from before the bucket'])('%s shares all its past', async (kind) => {
  const original = await Scraped.server(newStore(), { retentionMs: 24 * hour, maxBlockMs: 2 * hour })
  const hasBucket = kind.includes('newer')
  if (!hasBucket) original.store.disk.remove('/bucket/promhive')
  await Object.assign(original.system, { hasBucket }).restore([])
  await original.scrape(2)
  if (hasBucket) await (await copyOf(original, 'backup', staging)).system.stop()
  await original.scrape(4)
  const backup = await original.system.snapshot()
  await Object.assign(original.system, { hasBucket: true }).crash()
  const copy = await new Scraped(original.system.on(original.store.sharedWith(staging))).startOn(backup)
  await together([copy, original], 3)
  for (const server of [copy, original])
    expect([
      await server.countOf(`a[30d] @ ${original.startMs / 1000 + 11.75 * 3600}`),
      await server.problems(),
    ]).toEqual([[24], []])
})

it('a change of labels in a hive becomes final although a node stops instead of following', async () => {
  const hive = await Scraped.hive()
  await hive.scrape(3)
  const { nodes, store, world } = hive.system
  await reloadLabels({ store, world, nodes: nodes.slice(0, 2) }, us)
  await hive.scrape(1)
  world.crash('c')
  await hive.scrape(4)
  expect(lineageOf(await hive.catalog(), Infinity).currentLabelsOf(['cluster', 'eu'])).toEqual(['cluster', 'us'])
  expect([await hive.count('a{cluster=""}'), await hive.problems()]).toEqual([[hive.written], []])
})

it('a copy of a running server stores no deletion, although it has the last token', async () => {
  const original = await aged()
  const copy = await copyOf(original, 'disk', eu)
  const deleted = copy.deleting('b').catch(String)
  await together([copy, original], 0.5)
  expect([await deleted, await owners(copy)]).toEqual([expect.stringContaining('holds its labels'), []])
})

it('a copy of one server of a pair counts the past of the pair once', async () => {
  const store = newStore()
  const flags = ['--query.replica-label=replica']
  const pair = []
  for (const replica of ['a', 'b']) pair.push(await aged(store.sharedWith({ ...eu, replica }, flags)))
  const copy = new Scraped(pair[0].system.on(store.sharedWith({ ...staging, replica: 'a' }, flags)))
  await copy.startOn(await pair[0].system.snapshot())
  await together([copy, ...pair], 3)
  for (const server of [copy, ...pair])
    expect(await server.countOf(`a[30d] @ ${pair[0].startMs / 1000 + 11.75 * 3600}`)).toEqual([24])
})

it.each(['crash', 'stop'])(
  'a backup continues by itself after a %s of the original, with the deletions since',
  async (end) => {
    const server = await aged()
    const backup = await server.system.snapshot()
    await server.delete('b')
    if (end === 'stop') await server.system.stop()
    await server.system.restore(backup)
    expect([await server.count('b'), (await server.problems()).length]).toEqual([[0], end === 'stop' ? 0 : 1])
    await server.scrape(expiry)
    expect([await server.count(), await server.problems()]).toEqual([[server.written], []])
    expect((await server.catalog()).blocks.at(-1).maxTime).toBeGreaterThan(server.nowMs - 5 * hour)
  },
)

it('an old backup with the old labels does not take the blocks of a server that has changed its labels', async () => {
  const server = await aged()
  const backup = await server.system.snapshot()
  await reloadLabels(server.system, us)
  const copy = await new Scraped(server.system.on(server.store.sharedWith(eu))).startOn(backup)
  await together([copy, server], 1)
  expect([await copy.problems(), await server.problems(), await server.count()]).toEqual([
    [refused],
    [],
    [server.written],
  ])
})

it.each(['server', 'hive'])(
  'a %s that is renamed before the bucket has its deletion keeps it, also without its disks',
  async (kind) => {
    const server = await Scraped[kind]()
    await server.scrape(4)
    await deleteWhileAway(server)
    await reloadLabels(server.system, us)
    server.store.isAway = false
    await server.system.world.clock.advance(3 * server.store.everyMs)
    expect([await server.count('b'), await owners(server)]).toEqual([[0], ['cluster=us']])
    await server.system.restore([])
    await server.system.world.clock.advance(3 * server.store.everyMs)
    expect((await server.count())[0]).toBeGreaterThan(0)
    expect(await server.count('b')).toEqual([0])
  },
)

it('a rename does not store a deletion again', async () => {
  const server = await aged()
  await server.delete('b')
  await reloadLabels(server.system, us)
  await server.scrape(0.5)
  await server.system.crash()
  await server.scrape(0.5)
  expect([await server.count('b'), await owners(server)]).toEqual([[4], ['cluster=eu']])
})

it.each(['copy', 'same'])(
  'a restored hive beside its original with %s labels changes nothing of it',
  async (labels) => {
    const original = await Scraped.hive()
    await original.scrape(3)
    const copy = new Scraped(original.system.on(original.store.sharedWith(labels === 'same' ? eu : staging)))
    await copy.startOn(await original.system.snapshot(), original)
    await together([copy, original], 1)
    await copy
      .delete('b')
      .catch(({ message }) => expect([labels, message]).toEqual(['same', expect.stringContaining('holds its labels')]))
    await together([copy, original], 3)
    expect([await original.ruleCount('b'), await original.problems()]).toEqual([[original.written], []])
    expect(await copy.problems()).toEqual(labels === 'same' ? [refused] : [])
    expect(await original.countOf(`a[30d] @ ${original.startMs / 1000 + 170}`)).toEqual([12])
  },
)

it('a start that fails after it has taken the claim gives it up', async () => {
  const server = await Scraped.server()
  const { disk } = server.node
  await server.system.stop()
  const { exists } = server.system.world.disk
  server.system.world.disk.exists = (path) => {
    if (path.endsWith('/history/coverage.json'))
      throw Object.assign(new Error('too many open files'), { code: 'EMFILE' })
    return exists.call(disk, path)
  }
  await expect(server.system.start()).rejects.toThrow('too many open files')
  expect((await server.catalog()).claims.map(({ isStopped }) => isStopped)).toEqual([true])
})
