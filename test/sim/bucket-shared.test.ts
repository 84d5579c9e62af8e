// Which blocks of a bucket are a server's own.
import { describe, expect, it } from 'vitest'
import { Cancel } from '../../src/core/base/cancel.ts'
import { purgeBucket } from '../../src/cli/tool/bucket-purge.ts'
import { releaseLabels } from '../../src/cli/tool/bucket-release.ts'
import { renameServer } from '../../src/cli/tool/bucket-rename.ts'
import { isPatch } from '../../src/storage/bucket/blocks/patches.ts'
import { equals } from '../../src/core/model/matcher.ts'
import { hour } from '../support/buckets/history.ts'
import { aged, newStore, Scraped, together } from '../support/buckets/scraped.ts'
import { deleteSeries, reloadLabels } from '../support/buckets/servers.ts'
import { variants } from '../support/long-tests.ts'

describe('rules', () => {
  /** The server `eu` with 16 samples, and the number of those that `us` has uploaded. */
  async function shared(flags) {
    const us = await Scraped.server(Object.assign(newStore(), { labels: { cluster: 'us', job: 'test' } }))
    await us.scrape(3)
    const ofUs = (await us.catalog()).blocks.reduce((sum, { samples }) => sum + samples / 2, 0)
    const eu = await Scraped.server(us.store.sharedWith({ cluster: 'eu', job: 'test' }, flags))
    await eu.scrape(4)
    expect(ofUs).toBeGreaterThan(0)
    expect(await eu.count()).toEqual([16 + ofUs])
    return { eu, ofUs }
  }

  it('read another server only if a selector asks for it, and otherwise do not need the bucket', async () => {
    const { eu, ofUs } = await shared()
    for (const selector of ['a', 'a{job="test"}', 'a{cluster!="test"}', 'a{cluster=~".*"}'])
      expect(await eu.ruleCount(selector), selector).toEqual([16])
    for (const selector of ['a{cluster="us"}', 'a{cluster=~"eu|us"}', 'a{cluster!=""}'])
      expect(await eu.ruleCount(selector), selector).toEqual([ofUs])
    expect(await eu.ruleCount('a{cluster!="eu"}')).toEqual([16 + ofUs])
    eu.store.isAway = true
    await eu.system.crash()
    expect(await eu.ruleCount()).toEqual([16])
    expect(String(await eu.ruleCount('a{cluster="us"}').catch(String))).toContain('the bucket is away')
  })

  it('do not need a bucket that was empty at its last listing', async () => {
    const server = await Scraped.server()
    server.store.isAway = true
    await server.scrape(3)
    await server.system.crash()
    await server.system.world.clock.advance(6 * hour)
    await server.system.crash()
    expect(await server.ruleCount()).toEqual([server.written])
  })

  it('read the blocks from which a compactor has removed the replica label', async () => {
    const pair = await Scraped.server()
    await pair.scrape(3)
    const store = pair.store.sharedWith({ cluster: 'eu', replica: 'a' }, ['--query.replica-label=replica'])
    const server = await Scraped.server(store, {}, pair.nowMs)
    await server.scrape(0.5)
    const [all] = await server.count()
    expect(all).toBeGreaterThan(server.written)
    expect(await server.ruleCount()).toEqual([all])
  })

  it('read all servers with a flag', async () => {
    const { eu, ofUs } = await shared(['--history.rules-read-other-servers'])
    expect(await eu.ruleCount()).toEqual([16 + ofUs])
  })
})

describe('new external labels', () => {
  const from = { cluster: 'eu' }
  const to = { cluster: 'eu', env: 'prod' }
  const question = expect.stringContaining('bucket rename --from=cluster=eu --to=cluster=eu --to=env=prod')
  const doubled = expect.stringContaining('may be counted twice')

  async function restart({ store, system }, labels) {
    store.labels = labels
    await system.crash()
  }
  async function runTool(server, tool, flags) {
    const output = await server.runTool(tool, flags)
    await server.scrape(0.5)
    return output
  }
  const rawBlocks = async (server) => (await server.catalog()).blocks.filter(({ resolutionMs }) => resolutionMs === 0)

  it('keep one history after a reload, its reversal, and the loss of the disk', async () => {
    const server = await aged()
    for (const labels of [to, from]) {
      await reloadLabels(server.system, labels)
      expect(await server.count()).toEqual([server.written])
      await server.scrape(13)
      await server.append(server.nowMs - 7.1 * hour)
      await server.scrape(3)
      expect([await server.count(), await server.ruleCount(), await server.problems()]).toEqual([
        [server.written],
        [server.written],
        [],
      ])
    }
    const blocks = await rawBlocks(server)
    const uploaded = blocks.reduce((sum, { samples }) => sum + samples / 2, 0)
    expect(blocks.filter(({ ulid }) => isPatch(ulid))).toEqual([])
    await server.delete('b')
    await server.system.restore([])
    await server.system.world.clock.advance(2 * server.store.everyMs)
    expect([await server.ruleCount(), await server.count('b')]).toEqual([[uploaded], [0]])
  })

  it.each(['reload', 'start'])(
    'at a %s need no command, and the old blocks are purged a day after the start',
    async (event) => {
      const server = await aged()
      await (event === 'start' ? restart(server, to) : reloadLabels(server.system, to))
      await server.delete('b')
      expect([await server.count(), await server.count('b'), await server.problems()]).toEqual([[24], [0], []])
      expect(await runTool(server, purgeBucket, {})).toContain('purged only a day after')
      expect((await rawBlocks(server))[0]).toMatchObject({ series: 2 })
      await server.scrape(event === 'start' ? 12 : 6)
      expect(await runTool(server, purgeBucket, {})).not.toContain('purged only')
      expect((await rawBlocks(server))[0]).toMatchObject({ series: 1, labels: ['cluster', 'eu'] })
      expect([await server.count(), await server.problems()]).toEqual([[server.written], []])
    },
  )

  it('at the first start after release 0.3 leave the old blocks alone until the operator confirms', async () => {
    const server = await aged()
    server.node.disk.remove('/data/promhive/history/labels.json')
    server.node.disk.syncDirectory('/data/promhive/history')
    server.store.disk.remove('/bucket/promhive/claims')
    await restart(server, to)
    await server.delete('b')
    expect([await server.count(), await server.count('b'), await server.problems()]).toEqual([[24], [0], [question]])
    expect(await runTool(server, purgeBucket, {})).toContain('bucket rename')
    expect((await rawBlocks(server))[0]).toMatchObject({ series: 2 })
    await runTool(server, renameServer, { from, to })
    expect(await runTool(server, purgeBucket, {})).not.toContain('bucket rename')
    expect((await rawBlocks(server))[0]).toMatchObject({ series: 1, labels: ['cluster', 'eu'] })
    expect([await server.count(), await server.problems()]).toEqual([[server.written], []])
  })

  it.each([from, to])(
    'that belong to another server are refused, and the old ones stay in use until %j',
    async (corrected) => {
      const us = await aged(Object.assign(newStore(), { labels: { cluster: 'us' } }))
      const eu = await aged(us.store.sharedWith(from))
      await reloadLabels(eu.system, us.store.labels)
      await eu.delete('b')
      await together([eu, us], 4)
      expect(await eu.problems()).toEqual([
        expect.stringContaining('Meanwhile this server keeps the labels {cluster="eu"}'),
      ])
      await reloadLabels(eu.system, corrected)
      await together([eu, us], 0.25)
      expect([await us.ruleCount('b'), await eu.ruleCount('b'), await eu.problems()]).toEqual([[us.written], [17], []])
      expect([await us.ruleCount(), await eu.ruleCount()]).toEqual([[us.written], [eu.written]])
    },
  )

  it.each([0.25, 3])(
    'of a new server that had those of another for %d windows leave its blocks alone',
    async (windows) => {
      const original = await aged()
      const added = await Scraped.server(original.store.sharedWith(from), {}, original.nowMs)
      await together([added, original], windows)
      await reloadLabels(added.system, to)
      await added.delete('b')
      await added.runTool(purgeBucket, {})
      await together([added, original], 0.25)
      expect([await added.ruleCount(), await added.problems()]).toEqual([[added.written], []])
      expect([await original.ruleCount('b'), await original.problems()]).toEqual([[original.written], []])
    },
  )

  it('are checked by the tool, which changes nothing if they are wrong or in a dry run', async () => {
    const us = await aged(Object.assign(newStore(), { labels: { cluster: 'us' } }))
    const server = await aged(us.store.sharedWith(from))
    await server.delete('b')
    await reloadLabels(server.system, to)
    const wrong = [
      { from, to: { env: 'prod' } },
      { from, to: { env: 'prod' }, copy: true },
      { from: to, to: from },
      { from, to: us.store.labels },
      { from: us.store.labels, to },
      { from: us.store.labels, to: { cluster: 'us', env: 'prod' } },
    ]
    for (const flags of wrong)
      await expect(runTool(server, renameServer, flags)).rejects.toThrow(/no server has .* add --force/)
    await expect(runTool(server, renameServer, wrong[0])).rejects.toThrow(
      '--from=cluster=eu --to=cluster=eu --to=env=prod',
    )
    expect(await runTool(server, renameServer, { from, to, dryRun: true })).toMatch(
      /would apply to the samples of both\n\d+ blocks of .* would belong to/,
    )
    expect([await server.ruleCount(), await server.ruleCount('b'), await server.problems()]).toEqual([
      [server.written],
      [2],
      [],
    ])
    await runTool(server, renameServer, { ...wrong[0], force: true })
    await runTool(server, renameServer, { from, to })
    expect([await server.ruleCount(), await server.ruleCount('b'), await server.problems()]).toEqual([
      [server.written],
      [6],
      [],
    ])
  })

  it('of a hive need no command', async () => {
    const hive = await Scraped.hive()
    await hive.scrape(3)
    expect(await rawBlocks(hive)).not.toEqual([])
    await reloadLabels(hive.system, to)
    await hive.scrape(1)
    for (const node of hive.system.nodes)
      expect([await hive.count('a', node), (await hive.run(node.history.overview([]))).problems]).toEqual([
        [hive.written],
        [],
      ])
  })

  it.each([
    ['release', true],
    ['release', false],
    ['rename', true],
    ['rename', false],
  ])('of a retired server are taken after "bucket %s" (it has made a claim: %s)', async (verb, hasClaim) => {
    const retired = await Scraped.server(Object.assign(newStore(), { labels: to }))
    await retired.scrape(3)
    const ofRetired = (await rawBlocks(retired)).reduce((sum, { samples }) => sum + samples / 2, 0)
    expect(ofRetired).toBeGreaterThan(0)
    if (!hasClaim) retired.store.disk.remove('/bucket/promhive/claims')
    const server = await Scraped.server(retired.store.sharedWith(from), {}, retired.nowMs)
    await server.scrape(3)
    await restart(server, to)
    await server.scrape(0.5)
    expect(await server.problems()).toEqual([
      expect.stringContaining('bucket release --label=cluster=eu --label=env=prod'),
    ])
    expect(await server.ruleCount()).toEqual([server.written])
    await (verb === 'release'
      ? runTool(server, releaseLabels, { label: to })
      : runTool(server, renameServer, { from, to, force: true }))
    expect([await server.ruleCount(), await server.problems()]).toEqual([[server.written + ofRetired], []])
  })

  it('of both servers of a pair keep them partners', async () => {
    const store = newStore()
    const flags = ['--query.replica-label=replica']
    const pair = []
    for (const replica of ['a', 'b']) pair.push(await aged(store.sharedWith({ ...from, replica }, flags)))
    for (const server of pair) {
      await restart(server, { ...server.store.labels, ...to })
      await server.scrape(1)
    }
    expect(await pair[1].count()).toEqual([28])
  })

  it.each(['follows', 'is retired', 'stays apart'])(
    'of one server of a pair are reported until the other one %s',
    async (outcome) => {
      const store = newStore()
      const flags = ['--query.replica-label=replica']
      const pair = []
      for (const replica of ['a', 'b']) pair.push(await aged(store.sharedWith({ ...from, replica }, flags)))
      const [a, b] = pair
      await reloadLabels(a.system, { ...to, replica: 'a' })
      for (const server of pair) {
        await server.scrape(1)
        expect(await server.count()).toEqual([expect.any(Number), doubled])
      }
      expect((await a.problems()).join()).toContain('--from=replica=b --to=cluster=eu --to=env=prod --to=replica=b')
      const copy = outcome === 'stays apart'
      if (outcome === 'follows') await reloadLabels(b.system, { ...to, replica: 'b' }).then(() => b.scrape(0.5))
      else await b.runTool(renameServer, { from: b.store.labels, to: { ...to, replica: 'b' }, copy, force: !copy })
      if (copy) await b.scrape(0.5)
      await a.scrape(0.5)
      for (const server of outcome === 'is retired' ? [a] : pair)
        expect(await server.count()).toEqual([copy ? expect.any(Number) : 30])
    },
  )

  it.each([0, 1])('of node %d alone give exact results or a warning, until the hive follows', async (first) => {
    const hive = await Scraped.hive()
    await hive.scrape(3)
    const { nodes, store, world } = hive.system
    await reloadLabels({ store, world, nodes: [nodes[first]] }, to)
    await hive.delete('b')
    await hive.scrape(3)
    for (const node of nodes) {
      const [count, ...warnings] = await hive.count('a', node)
      expect(warnings, `${count} of ${hive.written}`).toEqual(count === hive.written ? [] : [doubled])
    }
    await reloadLabels(hive.system, to)
    await hive.scrape(1)
    for (const node of nodes)
      expect([await hive.count('a', node), await hive.count('b', node)]).toEqual([[hive.written], [16]])
  })

  it.each(variants([1, 0]))('of node %d alone give rules all samples, or say that they lack some', async (first) => {
    const hive = await Scraped.hive(undefined, { maxBlockMs: 60_000, retentionMs: 120_000 })
    await hive.scrape(5)
    const { nodes, store, world } = hive.system
    await reloadLabels({ store, world, nodes: [nodes[first]] }, to)
    await hive.scrape(7)
    const counts = async (range) => {
      const query = ({ queries }) => queries.ruleQuery(`count_over_time(a[${range}])`, hive.nowMs, new Cancel())
      const results = await hive.run(Promise.all(nodes.map(query)))
      return new Set(
        results.map(({ values, lacks = [] }) => [...values, ...lacks].join().replace(/^partial response.*: /, '')),
      )
    }
    expect(await counts('1d')).toEqual(
      new Set([`${hive.written}`, 'another node of the hive has uploaded them with other external labels']),
    )
    expect(await counts('50s')).toEqual(new Set(['3']))
    await reloadLabels(hive.system, to)
    await hive.scrape(2)
    expect(await counts('1d')).toEqual(new Set([`${hive.written}`]))
  })

  it('of one node keep their history if a node with the old ones gets a deletion', async () => {
    const hive = await Scraped.hive()
    await hive.scrape(3)
    await hive.system.world.clock.advance(180_000)
    // Only the bucket has the samples now
    await hive.system.restore([])
    const { nodes, store, world } = hive.system
    await reloadLabels({ store, world, nodes: [nodes[0]] }, to)
    await world.clock.advance(1_000)
    await deleteSeries(world, nodes[1], [equals('__name__', 'b')], 0, hive.nowMs)
    await world.clock.advance(40_000)
    expect([await hive.ruleCount(), await hive.count(), await hive.count('b')]).toEqual([[12], [12], [0]])
    await world.run(world.restartNode('a', () => {}))
    await world.clock.advance(10_000)
    for (const node of hive.system.nodes) expect(await hive.count('a{cluster=""}', node)).toEqual([12])
  })

  it('that are taken back before any upload keep a deletion that has them', async () => {
    const server = await aged()
    await reloadLabels(server.system, to)
    await server.delete('b')
    await reloadLabels(server.system, from)
    await server.scrape(0.5)
    expect(await server.count('b')).toEqual([2])
    await server.scrape(6)
    await runTool(server, purgeBucket, {})
    expect([(await rawBlocks(server))[0].series, await server.problems()]).toEqual([1, []])
  })

  it.each([true, false])(
    'of a server that brings old blocks are reported only if its neighbour has stopped: %s',
    async (hasStopped) => {
      const us = await aged(Object.assign(newStore(), { labels: { cluster: 'us' } }))
      const eu = await Scraped.server(us.store.sharedWith(from), {}, us.nowMs)
      await eu.system.restore((await us.system.snapshot()).filter(([path]) => !path.includes('origin')))
      for (let window = 0; window < 5; window++) {
        await eu.scrape(1)
        if (!hasStopped) await us.scrape(1).then(async () => expect(await eu.problems()).toEqual([]))
      }
      expect((await eu.count()).slice(1)).toEqual(hasStopped ? [doubled] : [])
    },
  )

  it.each(['server', 'hive'])('of a restored %s keep one history', async (kind) => {
    const restored = await Scraped[kind]()
    await restored.scrape(4)
    const backup = await restored.system.snapshot()
    restored.store.labels = to
    await restored.system.restore(backup)
    for (const windows of [0, 3]) {
      await restored.scrape(windows)
      for (const node of restored.system.nodes) expect(await restored.count('a', node)).toEqual([restored.written])
    }
    expect(await restored.problems()).toEqual([question])
  })

  it('of a backup of release 0.3 double the history with a warning, until the tool mends it', async () => {
    const server = await aged()
    const backup = (await server.system.snapshot()).filter(([path]) => !path.includes('origin'))
    server.store.labels = to
    await server.system.restore(backup)
    await server.scrape(5)
    expect((await server.count())[0]).toBeGreaterThan(server.written)
    expect((await server.count()).slice(1)).toEqual([doubled])
    expect(await server.problems()).toEqual([question])
    expect(server.system.log).toContainEqual(question)
    await expect(runTool(server, renameServer, { from: { cluster: 'ue' }, to })).rejects.toThrow(
      'no block has exactly these labels',
    )
    await runTool(server, renameServer, { from, to })
    expect([await server.count(), await server.problems()]).toEqual([[server.written], []])
  })
})
