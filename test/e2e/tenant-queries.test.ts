// For random queries, a tenant gets the same results as from a server that has only its series, in the head and in a
// bucket.
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { DirectoryBucket } from '../../src/storage/bucket/clients/directory.ts'
import { nodeDisk } from '../../src/core/ports/node/disk.ts'
import { ulidFrom } from '../../src/storage/tsdb/block/ulid.ts'
import { bearer, shapes, startGuarded, tokenLine } from '../support/access/guarded.ts'
import { HistoryWorld, hour } from '../support/buckets/history.ts'
import { temporaryDirectory, until } from '../support/processes.ts'
import { dataStartMs, randomQuery, randomSeries } from '../support/promql/cases.ts'
import { difference } from '../support/query-responses.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { ServerHome } from '../support/server.ts'

const config = 'global: { external_labels: { cluster: eu } }'
const features = '--enable-feature=promql-experimental-functions,promql-binop-fill-modifiers'
const access = {
  scope_label: 'tenant_id',
  tokens: [tokenLine('shop')],
  grants: [{ tokens: ['shop'], may: ['read'], scope: ['shop'] }],
}
const fixed = [
  'info(memory)',
  'info(rate(requests_total[5m]), {owner=~".+"})',
  'absent(only_bank)',
  'absent_over_time(only_bank[5m])',
  'count({job=~".+"})',
]

/** An hour of one tenant's series. The tenant '' has no label. */
function rowsOf(rng, tenant, startMs) {
  const series = randomSeries(rng)
  const like = (labels) => ({ labels, samples: series[0].samples.map(({ timeMs }) => ({ timeMs, value: 1 })) })
  series.push(like({ __name__: 'target_info', job: 'api', instance: 'a', owner: `owner ${tenant}` }))
  if (tenant === 'bank') series.push(like({ __name__: 'only_bank', job: 'api' }))
  return series.map(({ labels, samples }) => ({
    labels: { ...labels, ...(tenant !== '' && { tenant_id: tenant }) },
    samples: samples.filter(({ stale }) => !stale).map(({ timeMs, value }) => [timeMs - dataStartMs + startMs, value]),
  }))
}

describe.each(shapes)('%s', (_, count) => {
  it('answers like a server with only the series of the tenant', { timeout: 600_000 }, async () => {
    const rng = seededRng(count)
    const recentMs = Date.now() - hour
    const [ownMs, receivedMs] = [24, 48].map((hours) => (Math.floor(recentMs / hour / 2) * 2 - hours) * hour)
    const tenants = ['shop', 'bank', '']
    const [recent, own] = [recentMs, ownMs].map((startMs) => tenants.map((tenant) => rowsOf(rng, tenant, startMs)))
    // Thanos Receive writes the tenant into the external labels of a block
    const received = tenants.map(() => rowsOf(rng, '', receivedMs))
    const directory = temporaryDirectory()
    onTestFinished(directory.remove)
    const bucketFlag = async (kept) => {
      const path = join(directory.path, `bucket-${kept}`)
      nodeDisk().makeDirectory(path)
      const world = new HistoryWorld(undefined, new DirectoryBucket(nodeDisk(), path))
      await world.put(own.slice(0, kept).flat(), { cluster: 'eu' }, { minTime: ownMs, maxTime: ownMs + 2 * hour })
      for (const [i, tenant] of tenants.slice(0, kept).entries()) {
        const external = { cluster: 'us', ...(tenant !== '' && { tenant_id: tenant }) }
        await world.put(received[i], external, {
          ulid: ulidFrom(receivedMs, tenant),
          minTime: receivedMs,
          maxTime: receivedMs + 2 * hour,
        })
      }
      return `--objstore.config={ type: FILESYSTEM, config: { directory: ${path} } }`
    }
    const guarded = await startGuarded({ access, nodes: count, config, flags: [features, await bucketFlag(3)] })
    onTestFinished(() => guarded.stop())
    const home = new ServerHome({
      config,
      flags: [features, await bucketFlag(1), '--storage.workers=1', '--web.enable-remote-write-receiver'],
    })
    const alone = await home.start()
    onTestFinished(() => alone.stop('SIGKILL').then(() => home.remove()))
    for (const [url, rows] of [
      [guarded.nodes[0].server, recent.flat()],
      [alone.url, recent[0]],
    ]) {
      const series = rows.map(({ labels, samples }) => ({
        labels: Object.entries(labels),
        samples: samples.map(([time, value]) => [value, time]),
      }))
      const response = await fetch(`${url}/api/v1/write`, {
        method: 'POST',
        headers: bearer('admin'),
        body: compressed(encodeV1(series)),
      })
      expect(await response.text()).toBe('')
    }
    const both = (path, parameters) =>
      Promise.all(
        [alone.url, guarded.nodes.at(-1).server].map(async (url) =>
          (await fetch(`${url}/api/v1/${path}?${new URLSearchParams(parameters)}`, { headers: bearer('shop') })).json(),
        ),
      )
    const hasBucket = async () =>
      (await both('query', { query: 'memory', time: receivedMs / 1000 + 600 })).every(
        ({ data }) => data.result.length > 0,
      )
    await until('both servers read their buckets', async () => (await hasBucket()) || null, 60_000)

    for (const startMs of [recentMs, ownMs, receivedMs]) {
      const range = { start: Math.ceil(startMs / 1000) + 600, end: Math.ceil(startMs / 1000) + 3000 }
      let answered = 0
      for (const query of [...fixed, ...Array.from({ length: 100 }, () => randomQuery(rng, startMs))]) {
        const [wanted, got] = await (rng.chance(0.5)
          ? both('query', { query, time: range.start })
          : both('query_range', { query, ...range, step: 240 }))
        expect(difference(wanted, got), query).toBeNull()
        if (wanted.data?.result.length > 0) answered++
      }
      expect(answered).toBeGreaterThan(50)
      // a client may name any label as that of replicas
      const [wanted, got] = await both('query', {
        query: 'sum(memory)',
        time: range.start,
        'replicaLabels[]': 'tenant_id',
      })
      expect(difference(wanted, got)).toBeNull()
      for (const [path, more] of [
        ['labels'],
        ['label/__name__/values'],
        ['label/tenant_id/values'],
        ['label/owner/values'],
        ['series', { 'match[]': '{job="api"}' }],
      ]) {
        const [wanted, got] = await both(path, { ...range, ...more })
        expect(got.data.map((one) => JSON.stringify(one)).sort(), path).toEqual(
          wanted.data.map((one) => JSON.stringify(one)).sort(),
        )
      }
    }
  })
})
