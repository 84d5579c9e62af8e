// Random deletions on a server that attaches, changes and leaves buckets, each with older samples from a sidecar under
// its labels. A bucket loses exactly the samples that were deleted for it. RUNS=50 runs more seeds, and SEED=7 begins
// with another one.
import { expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { purgeBucket } from '../../src/cli/tool/bucket-purge.ts'
import { equals } from '../../src/core/model/matcher.ts'
import { hour } from '../support/buckets/history.ts'
import { Scraped } from '../support/buckets/scraped.ts'
import { deleteSeries } from '../support/buckets/servers.ts'
import { HiveBucket } from '../support/hive/bucket.ts'

const seeds = Array.from({ length: Number(process.env['RUNS'] ?? 2) }, (_, i) => Number(process.env['SEED'] ?? 1) + i)
const names = ['a', 'b', 'c', 'd', 'e', 'f']

it.each(seeds)('deletions and changing buckets, seed %i', async (seed) => {
  const rng = seededRng(seed)
  const pick = (list) => list[rng.below(list.length)]
  const server = Object.assign(await Scraped.server(), { names })
  const { system } = server
  await Object.assign(system, { hasBucket: false }).restore([])

  // The oracle: the sidecar's samples that each bucket must show, and the local ones
  const archivedUntilMs = server.nowMs - 50 * hour
  const times = Array.from({ length: 10 }, (_, i) => archivedUntilMs - (10 - i) * 60_000)
  const archives = new Map()
  let local = []
  let lastStore = null
  for (const directory of ['/bucket1', '/bucket2', '/bucket3']) {
    const store = new HiveBucket([], hour / 3, directory)
    await store.archive(
      names.map((name) => ({ labels: { __name__: name, job: 'test' }, samples: times.map((ms) => [ms, 1]) })),
    )
    archives.set(
      store,
      names.flatMap((name) => times.map((timeMs) => ({ name, timeMs }))),
    )
  }

  const events = {
    async attach() {
      lastStore = server.store = Object.assign(pick([...archives.keys()]), { isAway: false })
      await Object.assign(system, { store: lastStore, hasBucket: true }).restart()
    },
    detach: () => Object.assign(system, { hasBucket: false }).restart(),
    async delete() {
      const name = pick(names)
      const startMs = pick(times)
      const endMs = rng.chance(0.5) ? server.nowMs - 1 : startMs + 120_000
      await deleteSeries(system.world, server.node, [equals('__name__', name)], startMs, endMs).catch(({ message }) =>
        expect(message).toContain('the samples are deleted here'),
      )
      const stays = (sample) => sample.name !== name || sample.timeMs < startMs || sample.timeMs > endMs
      local = local.filter(stays)
      if (lastStore !== null) archives.set(lastStore, archives.get(lastStore).filter(stays))
    },
    async deleteInOutageAndMove() {
      server.store.isAway = true
      await events.delete()
      await events.attach()
    },
    restore: async () => system.restore(await system.snapshot()),
    purge: () => server.runTool(purgeBucket, {}),
  }

  const drawn = Array.from({ length: 18 }, () => pick([...Object.keys(events), 'attach', 'delete']))
  const story = []
  for (const event of ['delete', ...drawn, 'attach']) {
    const timeMs = server.nowMs
    await server.append(timeMs)
    local.push(...names.map((name) => ({ name, timeMs })))
    await system.world.clock.advance(1_000)
    await events[event]()
    story.push(`${event}, then ${system.hasBucket ? 'with' : 'without'} ${lastStore?.directory}`)
    await system.world.clock.advance(hour / 2)

    for (const name of names) {
      const count = (samples) => samples.filter((sample) => sample.name === name).length
      expect(
        {
          name,
          local: await server.localCount(name),
          archived: await server.countOf(`${name}[1d] @ ${archivedUntilMs / 1000}`),
        },
        story.join('\n'),
      ).toEqual({ name, local: count(local), archived: [system.hasBucket ? count(archives.get(lastStore)) : 0] })
    }
  }
})
